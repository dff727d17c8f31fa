// The parts of a release that their own ecosystem's tool packs. Each function fills the folder `out`.

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { copyLicence, copySources, HELM, PYTHON, ROOT, run, withTemporaryFolder } from './tools.ts'

export function writeNpmPackages(out: string): void {
  // Packing the main package runs its script `prepare`, which also builds dist/package.
  for (const folder of ['.', './dist/package'])
    run(ROOT, 'npm', 'pack', '--ignore-scripts=false', '--pack-destination', out, folder)
}

export function writeWheel(out: string): void {
  withTemporaryFolder(sources => {
    copySources('clients/python', sources)
    copyLicence(sources)
    run(sources, PYTHON, '-m', 'pip', 'wheel', '--no-deps', '--wheel-dir', out, '.')
  })
}

export function writeMavenRepository(out: string): void {
  withTemporaryFolder(sources => {
    copySources('.', sources, 'clients/java', 'proto')
    run(
      join(sources, 'clients/java'),
      'mvn',
      '--batch-mode',
      '--quiet',
      '--activate-profiles=release',
      `-DaltDeploymentRepository=release::${pathToFileURL(out)}`,
      'deploy',
    )
  })
}

/** The protocol between nodes is left out, since it is no API. */
export function writeProtos(out: string): void {
  copySources('proto', out, 'google', 'grpc', 'slotcast/v1')
  copyLicence(out)
}

export function writeChart(out: string): void {
  withTemporaryFolder(sources => {
    copySources('cluster/chart', sources)
    copyLicence(sources)
    run(sources, HELM, 'package', '--destination', out, '.')
  })
}
