// The gRPC calls of each release still exist, and so do the functions, classes and arguments of its clients.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  RELEASE_0_3,
  RELEASES,
  releasesFrom,
} from '../../support/earlier-build.ts'
import { variants } from '../../support/full.ts'
import { go, RUN_MS_MAX, runIn } from './languages/go.ts'
import { CLIENT_PYTHON, python } from './languages/python.ts'

const HERE = import.meta.dirname
const ROOT = join(HERE, '../../..')
const skip = RELEASES.some(release => earlierBuild(release) === null) && NO_EARLIER_BUILD
const BUF = join(ROOT, 'node_modules/.bin/buf')
const TSC = join(ROOT, 'node_modules/.bin/tsc')
/** Today's compiler refuses the type `Exact` that ts-proto wrote for 0.1 and 0.2, and a release cannot be corrected. */
const IN_RELEASED_STUBS = /^\.tmp\/builds\/(e8b5b7b|3a69e18f)\/src\/gen\/\S+ error TS(2344|2536):/

test('gRPC', { skip }, () => {
  // Without slotcast/peer, which only nodes use, and which changed after 0.1.
  const config = JSON.stringify({ version: 'v2', breaking: { use: ['FILE'] } })
  const imageOf = (root: string, name: string): string => {
    const image = join(ROOT, '.tmp/builds', `${name}.binpb`)
    runIn(join(root, 'proto'), [
      BUF,
      'build',
      '--config',
      config,
      '--path',
      'slotcast/v1',
      '--output',
      image,
    ])
    return image
  }
  const present = imageOf(ROOT, 'present')
  for (const release of RELEASES)
    runIn(ROOT, [
      BUF,
      'breaking',
      present,
      '--config',
      config,
      '--against',
      imageOf(earlierBuild(release) ?? '', release.name),
    ])
})

test('TypeScript', { skip }, () => {
  const lines = [`import type { Lost, None } from ${JSON.stringify(join(HERE, 'lost.ts'))}`]
  for (const release of variants(RELEASES.toReversed())) {
    const [old, present] = [earlierBuild(release) ?? '', ROOT].map(root =>
      join(root, 'src/client/index.ts'),
    )
    const [before, now] = [old, present].map(path => `import(${JSON.stringify(path)})`)
    lines.push(`export type Of${release.commit} = None<Lost<typeof ${before}, typeof ${now}>>`)
    // Types are no members of a module's value.
    const exported =
      readFileSync(old ?? '', 'utf8').match(/(?<=^export (?:type )?\{)[^}]+/gm) ?? assert.fail(old)
    const names = exported.join().match(/\w+(?=\s*(,|$))/g) ?? []
    lines.push(
      `export type { ${names.map(name => `${name} as ${name}_${release.commit}`)} } from ${JSON.stringify(present)}`,
    )
  }
  const folder = join(ROOT, '.tmp/builds')
  writeFileSync(join(folder, 'names.ts'), lines.join('\n'))
  const config = {
    extends: join(ROOT, 'tsconfig.json'),
    compilerOptions: {
      noEmit: true,
      rewriteRelativeImportExtensions: false,
      incremental: false,
      tsBuildInfoFile: null,
      noErrorTruncation: true,
    },
    files: ['names.ts', join(ROOT, 'src/base/argv.ts')],
    include: [],
  }
  writeFileSync(join(folder, 'names.json'), JSON.stringify(config))
  const args = [TSC, '--singleThreaded', '--project', join(folder, 'names.json')]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: ROOT,
    encoding: 'utf8',
    timeout: RUN_MS_MAX,
  })
  const errors = stdout.match(/^\S.*(\n .*)*/gm) ?? []
  assert.ok(
    status === 0 || (status !== null && errors.length > 0),
    `exit code ${status}: ${stderr}`,
  )
  assert.deepEqual(
    errors.filter(error => !IN_RELEASED_STUBS.test(error)),
    [],
  )
})

/** @param lister the command that prints the public names of the client in a checkout, one in a line */
function assertKept(lister: (root: string) => string[]): void {
  const namesIn = (root: string): string[] => runIn(HERE, lister(root)).trim().split('\n')
  const present = new Set(namesIn(ROOT))
  for (const release of variants(releasesFrom(RELEASE_0_3).toReversed())) {
    const names = namesIn(earlierBuild(release) ?? '')
    assert.ok(names.length > 100, names.join('\n'))
    assert.deepEqual(
      names.filter(name => !present.has(name)),
      [],
    )
  }
}

test('Python', { skip: skip || python.missing() }, () => {
  python.build()
  assertKept(root => [CLIENT_PYTHON, '-B', 'python/names.py', join(root, 'clients/python/src')])
})

test('Go', { skip: skip || go.missing() }, () => {
  assertKept(root => ['go', 'run', 'go/names/main.go', join(root, 'clients/go')])
})
