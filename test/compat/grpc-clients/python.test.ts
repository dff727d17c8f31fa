// The package in clients/python: its linters, and its own tests, which cover what the contracts leave out.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, test } from 'node:test'
import { LocalCluster } from '../../chaos/cluster.ts'
import { variants } from '../../support/full.ts'
import { startPostgres } from '../../support/postgres.ts'
import { directory } from './languages/language.ts'
import { PACKAGE, python, tools } from './languages/python.ts'
import { writeDocstringExamples } from './python-examples.ts'

const RUN_MS_MAX = 120_000
const SOURCES = [PACKAGE, directory('python'), join(import.meta.dirname, 'python')]
const APPLICATIONS = [directory('fastapi'), directory('django')]
const WITH_PROCESSES = ['forks', 'guest', 'outbox', 'process', 'testing'].map(
  name => `tests/test_${name}.py`,
)
const OF_STEPS = ['tests/test_branches.py', 'tests/test_steps.py']
const options = { timeout: 360_000, skip: python.missing() }

async function run(args: readonly string[], variables: object = {}): Promise<void> {
  tools.build()
  const how = { cwd: PACKAGE, env: { ...process.env, ...variables }, timeout: RUN_MS_MAX }
  const failure = await new Promise<string | null>(resolve => {
    execFile(tools.python, args, how, (error, stdout) => resolve(error && error.message + stdout))
  })
  if (failure !== null) assert.fail(failure)
}

// The tests mostly wait, so the linters run beside them.
describe('the Python client', { concurrency: true }, () => {
  test('has generated files that match their sources', options, () =>
    run(['generate.py', '--check']),
  )

  test('passes ruff and mypy, also in the examples of its docstrings', options, async t => {
    const examples = mkdtempSync(join(tmpdir(), 'slotcast-docstrings-'))
    t.after(() => rmSync(examples, { recursive: true }))
    const files = writeDocstringExamples(examples)
    assert.ok(files.length >= 30, `found only ${files.length} examples`)
    const ruff = ['--no-cache', '--config', 'ruff.toml', ...SOURCES, ...APPLICATIONS]
    await run(['-m', 'ruff', 'check', ...ruff])
    await run(['-m', 'ruff', 'format', '--diff', ...ruff])
    await run([
      '-m',
      'mypy',
      '--cache-dir',
      join(dirname(tools.python), '../mypy-cache'),
      ...SOURCES,
      ...files,
    ])
  })

  test('passes its own tests', options, async t => {
    tools.build()
    const database = await startPostgres()
    t.after(() => database.stop())
    await LocalCluster.run({}, async cluster => {
      const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
      // Each part has a time limit of its own.
      const pytest = (part: readonly string[]) =>
        run(['-m', 'pytest', '--quiet', '-p', 'no:cacheprovider', ...part], {
          CLUSTER_ADDRESSES: addresses,
          DATABASE_URL: database.url,
          SLOTCAST_BIN: join(PACKAGE, '../../bin/slotcast'),
        })
      const rest = [...WITH_PROCESSES, ...OF_STEPS].map(file => `--ignore=${file}`)
      for (const parts of variants([[rest, OF_STEPS], [WITH_PROCESSES]]))
        await Promise.all(parts.map(pytest))
    })
  })
})
