// Runs the README's program, and then every example of the task pages in each language, in the order in which a reader
// meets them and on one cluster. The default run builds them all, but runs most pages in one language, in turn.
// MANUAL_PAGES=flows,topics limits the run to some pages.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { startCluster } from '../../../src/testing/cluster.ts'
import { createTable, drained, jobsIn, startRelay } from '../../integration/outbox/relays.ts'
import { IS_FULL } from '../../support/full.ts'
import { PASSWORD, startPostgres } from '../../support/postgres.ts'
import { POSTGRES } from '../../support/redis-servers.ts'
import { until } from '../../support/until.ts'
import { chosenLanguages } from './languages.ts'
import {
  blocksOf,
  type CtlLine,
  type Example,
  type Fence,
  ROOT,
  readPage,
  stepsOf,
  TASK_PAGES,
} from './manual/pages.ts'
import { BUILDERS } from './manual/programs.ts'
import '../../support/node-exits.ts'

const RUN_MS_MAX = 90_000
const PAGES = process.env.MANUAL_PAGES?.split(',') ?? [...TASK_PAGES, 'libraries', 'streams']
/** The first example of each of these pages prints 49. That of java.md runs in jvm-applications.test.ts. */
const LANGUAGE_PAGES = { js: 'typescript', python: 'python', go: 'go' }

const nameOf = ({ place }: Example): string => place.replaceAll(/\W/g, '_')

/** Builds the examples for a cluster. @returns what starts them, and the languages that are installed */
function prepare(t: TestContext, examples: readonly Example[], seeds: readonly string[]) {
  const scratch = mkdtempSync(join(tmpdir(), 'slotcast-manual-'))
  t.after(() => rmSync(scratch, { recursive: true }))
  const moved = (text: string): string =>
    text.replaceAll(/127\.0\.0\.1:710([123])/g, (_, node) => seeds[node - 1])
  const blocks = blocksOf(readFileSync(join(ROOT, 'README.md'), 'utf8'))
  const readme = blocks.find(block => block.fence === 'js').text
  const builds = new Map(
    chosenLanguages(t).map(({ name }) => {
      const fence = (name === 'typescript' ? 'js' : name) as Fence
      const sources = new Map(examples.map(each => [nameOf(each), moved(each.code[fence])]))
      if (fence === 'js') sources.set('readme', moved(readme))
      if (fence in LANGUAGE_PAGES)
        sources.set('language_page', moved(blocksOf(readPage(LANGUAGE_PAGES[fence]))[0].text))
      mkdirSync(join(scratch, fence))
      return [fence, BUILDERS[fence](join(scratch, fence), sources, seeds[0])]
    }),
  )
  const env = {
    ...process.env,
    NODE_TEST_CONTEXT: undefined,
    PATH: `${join(ROOT, 'bin')}:${process.env.PATH}`,
    SLOTCAST_ADDRESS: seeds.join(),
  }
  const start = ([file, ...args]: readonly string[]) =>
    promisify(execFile)(file, args, {
      cwd: scratch,
      env,
      timeout: RUN_MS_MAX,
      killSignal: 'SIGKILL',
    })
  return {
    env,
    fences: [...builds.keys()],
    run: (fence: Fence, name: string) => start(builds.get(fence)(name)),
    shell: (line: string) => start(['sh', '-c', moved(line)]),
  }
}

type Programs = ReturnType<typeof prepare>

function assertPrints(stdout: string, lines: readonly string[]): void {
  const missing = [...lines]
  for (const line of stdout.split('\n')) if (line === missing[0]) missing.shift()
  assert.deepEqual(missing, [], `"${missing[0]}" is missing or out of order in:\n${stdout}`)
}

async function runSteps(t: TestContext, programs: Programs, steps: readonly (Example | CtlLine)[]) {
  for (const step of steps)
    if ('line' in step)
      await t.test(`${step.place} ${step.line}`, async () => void (await programs.shell(step.line)))
    else
      for (const fence of programs.fences)
        await t.test(`${step.place} in ${fence}`, async () =>
          assertPrints((await programs.run(fence, nameOf(step))).stdout, step.output ?? []),
        )
}

/** Each language commits an order and a row, which a relay must turn into a job. */
async function runOutbox(
  t: TestContext,
  programs: Programs,
  steps: readonly (Example | CtlLine)[],
  cluster: Awaited<ReturnType<typeof startCluster>>,
) {
  const database = await startPostgres()
  t.after(() => database.stop())
  await createTable(database, 'slotcast_outbox')
  await database.sql(/-c '(CREATE TABLE .*)'/.exec(readPage('outbox'))[1])
  using _relay = await startRelay(database.url, cluster.seeds, 'slotcast_outbox')
  Object.assign(programs.env, {
    DATABASE_URL: database.url,
    JDBC_URL: `jdbc:postgresql://127.0.0.1:${database.port}/postgres?user=postgres&password=${PASSWORD}`,
  })
  await runSteps(t, programs, steps)
  await drained(database, 'slotcast_outbox')
  const jobs = await jobsIn(await cluster.connect(), 'mail')
  assert.deepEqual(
    jobs.map(job => JSON.parse(job.data)),
    programs.fences.map(() => ({ to: 'ann@example.com' })),
  )
  assert.equal((await database.sql('SELECT * FROM orders')).length, jobs.length)
}

/** The first worker runs until it is stopped. It gets its job from the producer of another language. */
async function runFirstWorker({ fences, run }: Programs, [worker, producer]: readonly Example[]) {
  for (const [i, fence] of fences.entries()) {
    const other = fences[(i + 1) % fences.length]
    const [mail] = /\w+@example\.com/.exec(producer.code[other])
    await run(other, nameOf(producer))
    const running = run(fence, nameOf(worker))
    const ended = running.then(
      () => 0,
      error => error.code,
    )
    let output = ''
    for (const stream of [running.child.stdout, running.child.stderr])
      stream.on('data', text => {
        output += text
      })
    await until(() => output.includes(mail), `${fence} sends the mail`, RUN_MS_MAX)
    running.child.kill('SIGTERM')
    // A JVM reports SIGTERM in its status, even after its shutdown hooks.
    assert.equal(await ended, fence === 'java' ? 143 : 0, output)
  }
}

test('a page is refused unless its examples are in all four languages', () => {
  const block = (fence: string, text: string): string => `\`\`\`${fence}\n${text}\n\`\`\`\n`
  const fences = ['js', 'python', 'go', 'java']
  const programs = fences.map(fence => block(fence, '// a.mjs'))
  assert.equal(stepsOf('a', programs.join('\n')).length, 1)
  assert.throws(() => stepsOf('a', 'Only prose.'), /does not begin/)
  assert.throws(() => stepsOf('a', fences.map(each => block(each, 'f()')).join('')), /not begin/)
  assert.throws(() => stepsOf('a', programs.slice(1).join('\n')), /four adjacent/)
  assert.throws(() => stepsOf('a', programs.join('Prose.\n')), /four adjacent/)
})

test('typescript.md begins with an import of the package that it says to install', () => {
  const [{ proseBefore, text }] = blocksOf(readPage('typescript'))
  const [, installed] = /\[Install\]\S+ the package `(.+?)`/.exec(proseBefore)
  assert.equal(/^import .* from '(.+)'$/m.exec(text)[1], installed)
})

test('the examples of the manual run', { timeout: 1_200_000 }, async t => {
  const pages = PAGES.map(page => ({ page, steps: stepsOf(page, readPage(page)) }))
  const examples = pages.flatMap(({ steps }) => steps.filter(step => 'code' in step))
  await using cluster = await startCluster()
  const programs = prepare(t, examples, cluster.seeds)
  if (programs.fences.includes('js'))
    await t.test('README.md', async () =>
      assert.match((await programs.run('js', 'readme')).stdout, /^Hello, Ann$/m),
    )
  for (const fence of programs.fences.filter(each => each in LANGUAGE_PAGES))
    await t.test(`${LANGUAGE_PAGES[fence]}.md`, async () =>
      assertPrints((await programs.run(fence, 'language_page')).stdout, ['49']),
    )
  for (const [i, { page, steps }] of pages.entries())
    await t.test(`${page}.md`, { skip: page === 'outbox' && POSTGRES.missing }, async t => {
      if (page === 'outbox') return await runOutbox(t, programs, steps, cluster)
      if (page === 'first-worker') {
        await runFirstWorker(programs, steps.splice(0, 2) as Example[])
        assert.equal(await (await cluster.connect()).streams.length('mail'), 0)
      }
      const fences = programs.fences.filter((_, n, all) => IS_FULL || n === i % all.length)
      await runSteps(t, { ...programs, fences }, steps)
    })
})
