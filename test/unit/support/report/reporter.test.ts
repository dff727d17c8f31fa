// The end of a test run must name whatever went wrong, also what went wrong outside of a test.

import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'

const REPORTER = join(import.meta.dirname, '../../../support/report/reporter.ts')
const folder = mkdtempSync(join(tmpdir(), 'slotcast report-'))
after(() => rmSync(folder, { recursive: true, force: true }))

// CI sets them for the run of this file.
delete process.env['ALLOWED_SKIPS']
delete process.env['SLOTCAST_TEST_FULL']

/** Runs a file for each source and returns what is printed, and the exit code. */
function run(sources: Record<string, string>, ...options: string[]) {
  const files = Object.entries(sources).map(([name, source]) => {
    writeFileSync(join(folder, name), `import { test } from 'node:test'\n${source}\n`)
    return name
  })
  // The runner takes a process with this variable for one of its own.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    ['--test', `--test-reporter=${REPORTER}`, ...options, ...files],
    { cwd: folder, encoding: 'utf8', env, timeout: 60_000, killSignal: 'SIGKILL' },
  )
  return { text: stdout + stderr, status }
}

/** What is printed of the failure with this name. */
function failure(text: string, name: string): string {
  const found = text.match(/^\d+\) [\s\S]*?^ {3}run it alone: .*$/gm) ?? []
  const own = found.filter(each => each.split('\n')[0]?.endsWith(`) ${name}`))
  assert.equal(own.length, 1, `${own.length} failures named ${name} in:\n${text}`)
  return own[0] ?? ''
}

test('a failed test is told with its place, its message and how to run it', () => {
  const { text, status } = run({
    'a.test.mjs': `test('sound', () => {})
test("it's (not) well", async t => {
  await t.test('within', () => { throw new Error('broken here', { cause: new Error('by this') }) })
})`,
  })
  assert.equal(status, 1)
  const told = failure(text, "it's (not) well > within")
  assert.match(told, /^ {3}a\.test\.mjs:4$/m)
  assert.match(told, /broken here\s+caused by: by this/)
  assert.match(told, /--test-name-pattern='\^it'\\''s \\\(not\\\) well\$' a\.test\.mjs$/)
  // The command runs that test, and no other.
  const command = told.split('run it alone: bin/node ')[1]
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  const alone = spawnSync(`"${process.execPath}" --test-reporter=tap ${command}`, {
    shell: true,
    cwd: folder,
    encoding: 'utf8',
    env,
  })
  assert.match(alone.stdout, /broken here/)
  assert.doesNotMatch(alone.stdout, /sound/)
  assert.match(text, /^# tests 3$[\s\S]*^# pass 1$[\s\S]*^# fail 2$/m)
})

test('a failure in a file that ran as a suite is told with the command for that file', () => {
  const { text } = run({
    'all.test.mjs': `test.describe('unit/b.test.ts', () => { test('wrong', () => { throw 1 }) })`,
  })
  assert.match(failure(text, 'unit/b.test.ts > wrong'), /pattern='\^wrong\$' unit\/b\.test\.ts$/)
})

test('failures outside of tests are reported too', () => {
  const { text, status } = run({
    'syntax.test.mjs': 'let x = = 3',
    'top.test.mjs': `test('sound', () => {})\nthrow new Error('at the top')`,
    'later.test.mjs': `test('sound', () => {})\nsetTimeout(() => { throw new Error('too late') }, 20)`,
    'abort.test.mjs': `test('dies', () => process.abort())`,
    'exit.test.mjs': `test('leaves', () => process.exit(0))\ntest('wrong', () => { throw 1 })`,
  })
  assert.equal(status, 1)
  assert.match(failure(text, 'syntax.test.mjs'), /^ {3}syntax\.test\.mjs:2$[\s\S]*SyntaxError/m)
  assert.match(failure(text, 'top.test.mjs'), /^ {3}top\.test\.mjs:3$[\s\S]*at the top/m)
  assert.match(failure(text, 'later.test.mjs'), /too late/)
  assert.match(failure(text, 'abort.test.mjs'), /ended with SIGABRT before all of its tests/)
  assert.match(failure(text, 'exit.test.mjs'), /ended with exit code 0 before all of its tests/)
  assert.match(text, /^# fail 5$/m)
})

test('a file that ends too early by itself fails the run', () => {
  const { text, status } = run({ 'exit.test.mjs': `test('leaves', () => process.exit(0))` })
  assert.equal(status, 1, text)
})

test('a test that never ends is stopped and reported @long', () => {
  const { text, status } = run(
    {
      'waits.test.mjs': `test('waits', () => new Promise(() => {}))`,
      'loops.test.mjs': `test('loops', () => { for (;;); })`,
      'open.test.mjs': `test('sound', () => {})\nsetInterval(() => {}, 1000)`,
    },
    '--test-timeout=1000',
    '--test-concurrency=3',
  )
  assert.equal(status, 1)
  assert.match(failure(text, 'waits'), /timed out after 1000ms/)
  assert.match(failure(text, 'loops.test.mjs'), /did not end/)
  assert.match(failure(text, 'open.test.mjs'), /did not end/)
})

test('a run that is interrupted tells what was running', async () => {
  writeFileSync(
    join(folder, 'long.test.mjs'),
    'await new Promise(done => setTimeout(done, 60_000))',
  )
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  const args = ['--test', `--test-reporter=${REPORTER}`, 'long.test.mjs']
  const runner = spawn(process.execPath, args, { cwd: folder, env })
  let text = ''
  runner.stdout.on('data', bytes => {
    text += bytes
  })
  // Its first process tells that the runner listens to signals.
  const children = `/proc/${runner.pid}/task/${runner.pid}/children`
  while (existsSync('/proc') && readFileSync(children, 'utf8') === '') await setTimeout(20)
  await setTimeout(500)
  runner.kill('SIGINT')
  await once(runner, 'close')
  assert.match(text, /Interrupted\. These were running:\n {2}long\.test\.mjs/)
})

test('a run without failures ends with the counts', () => {
  const { text, status } = run({
    'good.test.mjs': `test('sound', () => {})\ntest('left out', { skip: 'no engine' }, () => {})`,
  })
  assert.equal(status, 0)
  assert.match(text, /^ok +good\.test\.mjs/m)
  assert.match(
    text,
    /1 {2}no engine \[good\.test\.mjs: left out\][\s\S]*All tests passed\.\n\n# tests 2\n/,
  )
})

test('with a list of allowed skips, any other skip fails the run', t => {
  const list = join(folder, 'allowed.txt')
  writeFileSync(list, '# Why.\n\nlisted\n')
  process.env['ALLOWED_SKIPS'] = list
  t.after(() => {
    delete process.env['ALLOWED_SKIPS']
    delete process.env['SLOTCAST_TEST_FULL']
  })
  const allowed = `test('a', { skip: 'listed' })
test('full', { skip: 'it needs SLOTCAST_TEST_FULL=1' })`
  assert.equal(run({ 'allowed.test.mjs': allowed }).status, 0)

  process.env['SLOTCAST_TEST_FULL'] = '1'
  const { text, status } = run({
    'skips.test.mjs': `${allowed}
test.suite('suite', { skip: 'no Redis' }, () => {})
test('late', t => t.skip('no disk'))
test('bare', { skip: true })
test('to do', { todo: 'later' }, () => { throw new Error() })`,
  })
  assert.equal(status, 1)
  assert.match(text, /^FAILED skips/m)
  assert.match(failure(text, 'suite'), /lacks the reason: no Redis/)
  for (const name of ['full', 'late', 'bare', 'to do']) assert.match(failure(text, name), /skipped/)
})

test('a file that registers no test fails', () => {
  assert.equal(run({ 'empty.test.mjs': '' }).status, 1)
})

test('files that run side by side are reported like others', () => {
  const sources = Object.fromEntries(
    [1, 2, 3, 4].map(i => [`side-${i}.test.mjs`, `test('sound', () => {})`]),
  )
  const { text, status } = run(sources, '--test-concurrency=4')
  assert.equal(status, 0, text)
  assert.equal(text.match(/^ok +side-\d\.test\.mjs {2}\(1 passed/gm)?.length, 4, text)
})
