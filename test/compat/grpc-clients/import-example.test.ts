// examples/import, with the commands of its README.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startCluster } from '../../../src/testing/cluster.ts'
import { startPostgres } from '../../support/postgres.ts'
import { PROGRAM } from '../../support/program.ts'
import { until } from '../../support/until.ts'
import { directory } from './languages/language.ts'
import { frameworks, python } from './languages/python.ts'
import { Application, WAIT_MS } from './python-applications.ts'

const FOLDER = directory('import')
const NODE = [process.execPath, '--conditions=slotcast-source']
const amounts = (count: number) => Array.from({ length: count }, (_, i) => `${i + 1}`)

/** Starts a database and a cluster, and returns the means to run the example's programs on them. */
async function startSite(t: TestContext) {
  const [database, cluster] = await Promise.all([
    startPostgres(),
    startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
  ])
  const files = mkdtempSync(join(tmpdir(), 'slotcast-import-'))
  t.after(() => Promise.all([database.stop(), cluster.stop(), rmSync(files, { recursive: true })]))
  await database.sql(`${execFileSync(process.execPath, [PROGRAM, 'outbox', 'schema'])}`)
  await database.sql(readFileSync(`${FOLDER}schema.sql`, 'utf8'))
  const client = await cluster.connect()

  const variables = { DATABASE_URL: database.url, SLOTCAST_ADDRESS: cluster.seeds.join() }
  const start = (...command: string[]) => new Application(t, command, FOLDER, variables)
  const run = async (command: string[], code = 0) => {
    const program = start(...NODE, ...command)
    assert.equal(await program.exitCode(), code, program.output)
  }
  const upload = (tenant: string, id: string, lines: string[]) => {
    writeFileSync(join(files, tenant + id), lines.join('\n'))
    return run(['app.ts', 'upload', tenant, id, join(files, tenant + id)])
  }
  const reportOf = async (tenant: string, id: string, state: string) => {
    const find = () =>
      database.sql(
        `SELECT report FROM imports WHERE (tenant, id, state) = ('${tenant}', '${id}', '${state}')`,
      )
    await until(async () => (await find()).length > 0, `${id} is ${state}`, WAIT_MS, 50)
    return (await find())[0]?.['report']
  }
  return { database, client, start, run, upload, reportOf }
}

test('imports are approved, cancelled, and retried after a part has died', {
  skip: python.missing(),
  timeout: 480_000,
}, async t => {
  frameworks.build()
  const { database, client, start, run, upload, reportOf } = await startSite(t)
  const [imports, parts] = [client.queue('imports'), client.queue('import-parts')]
  const partsWait = (count: number) =>
    until(
      async () => (await parts.describe()).counts.waiting === count,
      `${count} parts wait`,
      WAIT_MS,
      50,
    )

  // The relay does not run yet, so this cancellation finds its job in the outbox.
  await upload('acme', 'early', amounts(30))
  await Promise.all([
    run(['app.ts', 'cancel', 'acme', 'early']),
    upload('acme', 'march', amounts(2_000)),
    upload('bolt', 'march', amounts(30).with(14, 'fifteen')),
    upload('bolt', 'late', amounts(50)),
  ])
  const services = [start(...NODE, PROGRAM, 'outbox', 'run'), start(...NODE, 'worker.ts')]
  await run(['app.ts', 'approve', 'acme', 'march', 'ann'])
  await partsWait(208)
  await run(['app.ts', 'cancel', 'bolt', 'late'])
  await partsWait(203)

  services.push(start(frameworks.python, 'parts.py'))
  const report = await reportOf('acme', 'march', 'done')
  assert.equal(report, '200 parts, total 2001000, approved by ann')
  assert.ok(readFileSync(`${FOLDER}README.md`, 'utf8').includes(report))

  assert.match(await reportOf('bolt', 'march', 'failed'), /a line is no amount.*fifteen/)
  await assert.rejects(imports.wait('march', { tenant: 'bolt' }), /fifteen/)
  // The first line would change the total if its part ran again.
  await database.sql(`UPDATE imports SET lines[15] = '15', lines[1] = '0' WHERE state = 'failed'`)
  await run([PROGRAM, 'ctl', 'retry-job', 'imports', 'march', '--tenant', 'bolt'])
  await reportOf('bolt', 'march', 'open')
  await Promise.all([
    run(['app.ts', 'approve', 'bolt', 'march', 'bob']),
    run(['app.ts', 'approve', 'bolt', 'late', 'bob'], 1),
  ])
  assert.equal(await reportOf('bolt', 'march', 'done'), '3 parts, total 465, approved by bob')

  for (const service of services) service.terminate()
  for (const service of services) assert.equal(await service.exitCode(), 0, service.output)
  for (const [tenant, id] of Object.entries({ acme: 'early', bolt: 'late' })) {
    assert.equal(await reportOf(tenant, id, 'cancelled'), null)
    assert.equal(await imports.get(id, { tenant }), undefined)
  }
  assert.deepEqual(await database.sql('SELECT id, error FROM slotcast_outbox'), [])
})
