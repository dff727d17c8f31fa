// Runs one suite of tests: `scripts/test.mjs SUITE [--full] [flags of node --test]`.
// docs/internals/testing.md describes them.

import { existsSync, globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'

const MINUTE_MS = 60_000
const CORES = availableParallelism()
const within = (...folders) => folders.map(folder => `test/${folder}/**/*.test.ts`)
const withLongTests = () =>
  globSync(within('.')).filter(path => readFileSync(path, 'utf8').includes('@long'))

/** Whether a file reads the switch of the full run, or imports a file of test/ that does. */
function hasFullForm(path, seen = new Set()) {
  const isTest = path.startsWith(resolve('test')) && !path.includes('/support/report/')
  if (!isTest || seen.has(path) || !existsSync(path)) return false
  seen.add(path)
  const text = readFileSync(path, 'utf8')
  const imports = [...text.matchAll(/(?:from|import) '(\.[^']+)'/g)]
  return (
    text.includes('SLOTCAST_TEST_FULL') ||
    imports.some(([, name]) => hasFullForm(resolve(path, '..', name), seen))
  )
}

/**
 * `minutes` limits each test. `jobs` files run at once, one by default. Where `files` has some of support/together,
 * `singly` has the same tests file by file.
 */
const SUITES = {
  quick: {
    // support/together runs the folders that are left out here, in a few processes.
    files: [
      ...within('support/together', 'golden/!(formats)', 'smoke'),
      ...within('unit/!(base|broker|control|machine|raft|replica|sim|storage|topology)'),
      'test/tidy.test.ts',
    ],
    singly: within('unit', 'golden', 'smoke'),
    minutes: 5,
    jobs: CORES,
    flags: ['--test-skip-pattern=@long'],
  },
  long: { files: withLongTests, minutes: 5, jobs: CORES, flags: ['--test-name-pattern=@long'] },
  unit: { files: within('unit'), minutes: 5, jobs: Math.max(1, CORES - 1) },
  simulated: {
    files: ['test/support/together/{models,simulated}.ts', 'test/fuzz/released-logs.test.ts'],
    singly: within('fuzz', 'sim'),
    minutes: 5,
    jobs: 2,
    flags: [`--import=${new URL('../test/support/turns.ts', import.meta.url)}`],
  },
  // The full run has 5,000 clients in turn, which take over 20 minutes beside other files.
  integration: {
    files: within('integration'),
    // With more files than cores, nodes stall for so long that they lose their leaders.
    jobs: Math.min(3, CORES),
    minutes: process.argv.includes('--full') ? 45 : 20,
  },
  chaos: { files: ['test/chaos/**/!(soak|outbox-failover).test.ts'], jobs: 3 },
  // These two limit the time of a write and of a recovery, so they need CPU time that other clusters would take.
  soak: { files: ['test/chaos/soak.test.ts'] },
  'outbox-failover': { files: ['test/chaos/outbox-failover.test.ts'] },
  compose: { files: within('compose'), jobs: 2 },
  kubernetes: { files: within('kubernetes'), minutes: 30 },
  package: { files: within('package'), jobs: 2 },
  release: { files: within('release') },
  site: { files: within('site') },
  console: { files: within('console'), jobs: 3 },
  conformance: {
    files: ['test/support/together/oracles.ts', 'test/compat/conformance/!(oracle*).test.ts'],
    singly: within('compat/conformance'),
    minutes: 60,
    jobs: 3,
  },
  migrate: { files: within('compat/migrate'), jobs: 2 },
  contract: { files: within('compat/grpc-clients') },
  clients: { files: within('compat/redis-clients') },
  frameworks: {
    files: [
      'test/compat/frameworks/frameworks.test.ts',
      'test/compat/frameworks/spring-failover.test.ts',
      'test/compat/frameworks/campaign/verdict.test.ts',
    ],
    minutes: 60,
  },
  campaign: { files: within('compat/frameworks/campaign') },
}

const [name = '', ...given] = process.argv.slice(2)
if (!Object.hasOwn(SUITES, name)) {
  console.error(`there is no suite '${name}'; there are ${Object.keys(SUITES).join(', ')}`)
  process.exit(2)
}
const { files, singly, minutes = 20, jobs = 1, flags = [] } = SUITES[name]

process.chdir(resolve(import.meta.dirname, '..'))
// Thousands of processes load the same TypeScript, and only the first must compile it. `npm ci` empties the cache.
process.env.NODE_COMPILE_CACHE ??= resolve('node_modules/.cache/compiled')
let paths = typeof files === 'function' ? files() : files
if (given.includes('--full')) {
  process.env.SLOTCAST_TEST_FULL = '1'
  paths = globSync(singly ?? paths).filter(path => hasFullForm(resolve(path)))
  // Without files, the runner would take all that it finds.
  if (paths.length === 0) {
    console.log(`the full run adds nothing to '${name}'`)
    process.exit(0)
  }
}
// This process becomes the test runner, so signals reach it.
process.execve(
  process.execPath,
  [
    process.execPath,
    '--test',
    `--import=${new URL('../test/support/node-exits.ts', import.meta.url)}`,
    '--test-reporter=./test/support/report/reporter.ts',
    `--test-timeout=${minutes * MINUTE_MS}`,
    `--test-concurrency=${jobs}`,
    ...flags,
    ...given.filter(flag => flag !== '--full'),
    ...paths,
  ],
  process.env,
)
