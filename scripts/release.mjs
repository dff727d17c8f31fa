// `npm run release [-- --address HOST/PATH]`: puts everything that a user depends on into dist/release.
// It publishes nothing. docs/install.md describes the folder.

import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { writeChecksums } from './release/checksums.ts'
import { goModulePath, writeGoModule, writeGoProxy } from './release/go-module.ts'
import {
  writeChart,
  writeMavenRepository,
  writeNpmPackages,
  writeProtos,
  writeWheel,
} from './release/packages.ts'
import { HELM, PYTHON, ROOT, requireTools } from './release/tools.ts'

const RELEASE = join(ROOT, 'dist/release')
const PARTS = {
  npm: writeNpmPackages,
  python: writeWheel,
  go: writeGoModule,
  maven: writeMavenRepository,
  proto: writeProtos,
  helm: writeChart,
}

function release(address) {
  const modulePath = address === undefined ? null : goModulePath(address)
  requireTools(['git', 'npm', PYTHON, 'mvn', HELM, ...(modulePath ? ['gofmt', 'zip'] : [])])
  rmSync(RELEASE, { recursive: true, force: true })
  // The folder gets its name only when it is complete, so that nobody ships half a release.
  const partial = mkdtempSync(`${RELEASE}-`)
  try {
    const folder = join(partial, 'release')
    for (const [name, write] of Object.entries(PARTS)) {
      console.log(`release: making ${name}/`)
      mkdirSync(join(folder, name), { recursive: true })
      write(join(folder, name))
    }
    if (modulePath) writeGoProxy(join(folder, 'go'), modulePath)
    writeChecksums(folder)
    renameSync(folder, RELEASE)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
  console.log(`release: ${RELEASE} is complete`)
}

try {
  mkdirSync(join(ROOT, 'dist'), { recursive: true })
  release(parseArgs({ options: { address: { type: 'string' } } }).values.address)
} catch (error) {
  console.error(`release: ${error.message}`)
  process.exitCode = 1
}
