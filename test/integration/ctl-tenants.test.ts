// Tenants and filters in `slotcast ctl`, on a real node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../chaos/cluster.ts'
import { askAt, type Plain } from '../chaos/connection.ts'
import { run, SLOTCAST } from './ctl-process.ts'

const HOSTILE = 'a:"b"@1\n\u001b[2J'
const WINDOW = 1_000

function toolsOf(cluster: LocalCluster) {
  /** `NAME` stands for the hostile name, and `''` for the empty one. */
  const ctl = async (line: string, code = 0): Promise<string> => {
    const words = line.split(' ').map(word => ({ NAME: HOSTILE, "''": '' })[word] ?? word)
    const environment = { SLOTCAST_ADDRESS: cluster.grpcAddress(1) }
    const { stdout, stderr, ...ended } = await run([SLOTCAST, 'ctl', ...words], environment)
    assert.equal(ended.code, code, `${line}: ${stdout}${stderr}`)
    assert.ok(!`${stdout}${stderr}`.includes('\u001b'), `${line} has printed an escape`)
    return stdout + stderr
  }
  const json = async (line: string) => JSON.parse(await ctl(`${line} --json`))
  const ask = (...words: string[]): Promise<Plain> => askAt(cluster.respPort(1), words)
  const flood = (): Promise<Plain> =>
    ask(
      'EVAL',
      `for i = 1, ${WINDOW} do redis.call('XADD', KEYS[1], 'TENANTS', '*', 'data', i, '@tenant', ARGV[1]) end`,
      ...['1', 'mail', HOSTILE],
    )

  return { ctl, json, ask, flood }
}

test('ctl adds, finds, limits and removes the jobs of tenants', { timeout: 120_000 }, () =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    const { ctl, json, ask, flood } = toolsOf(cluster)
    assert.match(
      await ctl('configure-queue mail --max-running 9 --tenant-concurrency 5 --tenant-rate 10/s'),
      /max running +9\nEach tenant\n +concurrency +5\n +rate +10 per 1s\n/,
    )
    await ctl('configure-tenant mail NAME --weight 3 --concurrency off --pause')
    await flood()
    const entry = (await ctl('add-job mail 1 --tenant NAME --id x-1')).trim()
    assert.match(entry, /^b64=/)
    const job = await json(`job mail ${entry} --by entry`)
    assert.deepEqual([job.id, job.tenant, job.state], ['x-1', HOSTILE, 'waiting'])
    assert.match(await ctl('wait-job mail x-1 --tenant NAME --timeout 10ms', 10), /^tenant +"a:/m)
    assert.match(await ctl('job mail x-1 --tenant acme', 1), /no job .* x-1 of the tenant acme/)

    for (const id of ['x-1', 'x-2', 'y-1']) await ctl(`add-job mail 2 --tenant acme --id ${id}`)
    const read = await ask(...'XREADGROUP GROUP workers w STREAMS mail >'.split(' '))
    for (const [i, id] of [...(JSON.stringify(read).match(/\d{13}-\d+/g) ?? [])].entries())
      await ask(...`XNACK mail workers FATAL IDS 1 ${id} REASON error-${i % 2}`.split(' '))
    assert.match(
      await ctl('tenants mail'),
      /^TENANT .*\n"a:.*" +1001 +0 +0 +\d+s +- +10\/1s +3 +yes\nacme +0 +0 +3 +- +5 +10\/1s +1 +no\n$/,
    )
    const first = await json('tenants mail --count 1')
    const second = await json(`tenants mail --after ${first.next}`)
    assert.deepEqual([first.tenants[0].name, second.tenants[0].name], [HOSTILE, 'acme'])
    assert.match(await ctl('queues'), /^NAME.*\nmail +1001 [^\n]*\n$/)

    const ids = async (line: string): Promise<string[]> =>
      (await json(`jobs mail ${line}`)).jobs.map(({ id }: { id: string }) => id)
    assert.deepEqual(await ids('dead --tenant acme --error error-0'), ['y-1', 'x-1'])
    assert.deepEqual(await ids('waiting --id-prefix x-'), ['x-1'])
    assert.deepEqual(await json('retry-jobs mail dead --id-prefix x- --error r-0'), { retried: 1 })
    await ctl('retry-job mail x-2 --tenant acme')
    await ctl('remove-job mail y-1 --tenant acme')
    assert.match(await ctl('remove-jobs mail waiting --tenant acme', 1), /tenant is acme .*--yes/)
    assert.equal(await ctl('remove-jobs mail waiting --tenant NAME --yes'), 'Removed 1,001 jobs.\n')
    assert.deepEqual(await ids('waiting'), ['x-1', 'x-2'])

    for (const [line, error] of [
      ["remove-jobs mail dead --id-prefix '' --yes", /--id-prefix must not be empty/],
      ['retry-jobs mail waiting', /not one of dead, delayed/],
      ['jobs mail --tenant acme', /a filter needs a state/],
      ['configure-tenant mail acme --pause --resume', /only one of/],
      ['configure-tenant mail acme --weight 1001', /weight .* from 1 to 1000/],
      [`add-job mail 1 --tenant ${'x'.repeat(65)}`, /at most 64 bytes/],
    ] as const)
      assert.match(await ctl(line, 1), error)

    await flood()
    await flood()
    await ask('DEL', 'mail')
    assert.match(
      await ctl('health'),
      /^Warning: .* mail: The queue is gone.* in 1 backlog\n.*\n.* configure-queue mail --resume$/m,
    )
    await ctl('configure-queue mail --resume')
    assert.doesNotMatch(await ctl('health'), /is gone/)
  }),
)
