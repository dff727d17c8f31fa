// Steps, signals and children in `slotcast ctl` and the JSON API, on a real node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { HOSTILE, parkFamily } from '../support/parked-family.ts'
import { until } from '../support/until.ts'
import { ApiClient } from './api/api-client.ts'
import { run, SLOTCAST } from './ctl-process.ts'

function ctlOf(cluster: LocalCluster) {
  return async (line: string, code = 0): Promise<string> => {
    const environment = { SLOTCAST_ADDRESS: cluster.grpcAddress(1) }
    const words = [SLOTCAST, 'ctl', ...line.split(' ')]
    const { stdout, stderr, ...ended } = await run(words, environment)
    assert.equal(ended.code, code, `${line}: ${stdout}${stderr}`)
    assert.ok(!`${stdout}${stderr}`.includes('\u001b'), `${line} has printed an escape`)
    return stdout + stderr
  }
}

/** The command that `ctl job` offers after the label `what`. */
const offered = (text: string, what: string): string =>
  new RegExp(`^${what}: slotcast ctl (.*)$`, 'm').exec(text)?.[1] ?? assert.fail(text)

async function checkParkedFilter(api: ApiClient, ctl: ReturnType<typeof ctlOf>): Promise<void> {
  const params = { key: 'imports' }
  const isParked = async (parked: boolean) =>
    (await api.ask('listJobs', { params, query: { state: 'delayed', parked } })).jobs.length
  assert.deepEqual([await isParked(true), await isParked(false)], [1, 0])
  const removal = { params, body: { state: 'delayed', filter: {} } } as const
  assert.equal((await api.ask('removeMatchingJobs', removal)).removed, 0)
  const [parked, others, removed] = await Promise.all([
    ctl('jobs imports delayed --parked'),
    ctl('jobs imports delayed --no-parked'),
    ctl('remove-jobs imports delayed --yes'),
  ])
  assert.deepEqual([parked.includes('i-7'), others.includes('i-7')], [true, false])
  assert.equal(removed, 'Removed 0 jobs.\n')
}

test('operators follow a family both ways, and signal its parent', { timeout: 120_000 }, () =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    const api = new ApiClient(cluster.httpPort(1), null)
    const ctl = ctlOf(cluster)
    const params = { key: 'imports' }
    const parent = { params: { ...params, job: 'i-7' }, query: { tenant: 'acme' } }
    await api.ask('addJobs', { params, body: { jobs: [{ id: 'i-7', tenant: 'acme', data: '1' }] } })
    await parkFamily(cluster.grpcAddress(1))
    const progress = async () => (await api.ask('getJob', parent)).cells[2]?.children
    await until(async () => {
      const children = await progress()
      return children?.done === 1 && children.failed === 1
    }, 'the outcomes of two children')

    const job = await api.ask('getJob', parent)
    assert.deepEqual([job.state, job.waitsFor, job.parent], ['delayed', 'approval', null])
    assert.deepEqual(
      job.cells.map(({ name, kind, state, value }) => [name, kind, state, value]),
      [
        [HOSTILE, 'step', 'done', '"<b>3 parts</b>"'],
        ['approval', 'signal', 'waiting', null],
        ['split', 'children', 'waiting', null],
      ],
    )
    const query = { state: 'dead', tenant: 'acme', idPrefix: (await progress())?.idPrefix } as const
    const [child] = (await api.ask('listJobs', { params: { key: 'parts' }, query })).jobs
    assert.deepEqual(child?.parent, { queue: 'imports', id: 'i-7' })
    const { queues } = await api.ask('listQueues', { query: { type: 'stream', sort: 'name' } })
    assert.deepEqual(
      queues.map(({ key }) => key),
      ['imports', 'parts', '{parts}:dead:workers', '{parts}:later'],
    )

    const [shown, listed, json] = await Promise.all([
      ctl('job imports i-7 --tenant acme'),
      ctl('jobs imports delayed'),
      ctl('job imports i-7 --tenant acme --json'),
    ])
    assert.match(shown, /^waits for +approval$/m)
    assert.match(shown, /^ +split +children +waiting .* 1 of 3 done, 1 failed in parts$/m)
    assert.match(listed, /WAITS-FOR.*\n.* approval /)
    assert.deepEqual(JSON.parse(json).cells, job.cells)
    const [dead, childShown] = await Promise.all([
      ctl(offered(shown, 'Dead children of split')),
      ctl(`job parts ${child?.id} --tenant acme`),
    ])
    assert.match(dead, /^[^\n]*\n.*:1 .* i-7 in imports .*bad row.*\n$/)
    assert.equal(offered(childShown, 'Its parent'), 'job imports i-7 --tenant acme')

    await checkParkedFilter(api, ctl)

    const send = offered(shown, 'To send approval')
    assert.equal(await ctl(send), 'The job has the signal.\n')
    const refusals = await Promise.all([
      ctl(`${send} false`, 1),
      ctl(`${send} {`, 1),
      ctl('signal-job imports i-7 approval', 1),
    ])
    for (const [i, text] of [/another value/, /is not JSON/, /no such job/].entries())
      assert.match(refusals[i] ?? '', text)
    const signal = (name: string, value?: string) => ({ ...parent, body: { name, value } })
    assert.deepEqual(await api.ask('signalJob', signal('approval')), { outcome: 'accepted' })
    assert.deepEqual(await api.ask('signalJob', signal('approval', '2')), { outcome: 'duplicate' })
    assert.deepEqual(await api.ask('signalJob', signal('early', '[2]')), { outcome: 'accepted' })
    assert.match(await api.refusal('signalJob', signal('other', '{')), /^400 /)
    assert.match(await api.refusal('signalJob', signal('split')), /^400 /)
    assert.match(await api.refusal('signalJob', { ...signal('other'), query: {} }), /^404 /)
    const { state, cells } = await api.ask('getJob', parent)
    assert.deepEqual([state, cells[1]?.value, cells[3]?.value], ['waiting', 'true', '[2]'])
  }),
)

test('a set of children may be larger than other messages', { timeout: 60_000 }, () =>
  LocalCluster.run(
    { nodes: 1, settings: { grpc: { message_bytes_max: '2mb' } } },
    async cluster => {
      const client = await connect(cluster.grpcAddress(1))
      await using _ = { [Symbol.asyncDispose]: () => client.close({ flushMs: 0 }) }
      const [imports, parts] = [client.queue('imports'), client.queue('parts')]
      const items = Array(6).fill('x'.repeat(500_000))
      parts.work(job => job.data.length)
      imports.work(job => job.children('parts', parts, items))
      assert.deepEqual(await imports.run(null, { waitMs: 20_000 }), Array(6).fill(500_000))
    },
  ),
)
