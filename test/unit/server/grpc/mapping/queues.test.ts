import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AdminServiceService } from '../../../../../src/gen/slotcast/v1/admin_service.ts'
import { adminMappings } from '../../../../../src/server/grpc/mapping/admin.ts'
import { QueueRig } from '../../../broker/queue-monitor/rig.ts'
import { answer, goldenOf } from './golden.ts'

const admin = goldenOf(adminMappings, AdminServiceService)
const b = (value: string): Buffer => Buffer.from(value, 'latin1')

test('queues are asked for with SLOTCAST', () => {
  const page = {
    match: b('a*'),
    type: 'list',
    sort: 'lag',
    count: 5,
    after: 'x',
    keys: [b('k'), b('l')],
  }
  admin('listQueues', {}, 'SLOTCAST QUEUES')
  admin(
    'listQueues',
    page,
    'SLOTCAST QUEUES MATCH a* TYPE list SORT lag COUNT 5 AFTER x KEYS 2 k l',
  )
  admin('listGroups', { key: b('s'), group: b('g'), count: 2 }, 'SLOTCAST GROUPS s GROUP g COUNT 2')
  admin('listGroups', {}, 'fault: key is required')
  admin('listFindings', { count: 3 }, 'SLOTCAST FINDINGS COUNT 3')
  admin(
    'getHistory',
    { since: 9n, key: b('s'), group: b('g') },
    'SLOTCAST HISTORY SINCE 9 KEY s GROUP g',
  )
})

test('the reports of a broker become messages, with bytes, durations and unknown values', () => {
  const rig = new QueueRig()
  rig.broker.queues.start()
  rig.run('XADD s\xff 1700000000000-1 n 1', 'XGROUP CREATE s\xff g 0')
  rig.run('XREADGROUP GROUP g w\xfe STREAMS s\xff >')
  rig.pass(31)
  const ask = <
    N extends 'listQueues' | 'listGroups' | 'listFindings' | 'getOverview' | 'getHistory',
  >(
    name: N,
    line: string,
  ) => {
    const message = answer<never, unknown>(adminMappings[name], rig.reply(`SLOTCAST ${line}`))
    const { responseSerialize, responseDeserialize } = AdminServiceService[name]
    type Response = ReturnType<(typeof AdminServiceService)[N]['responseDeserialize']>
    return responseDeserialize(responseSerialize(message as never)) as Response
  }
  const [queue] = ask('listQueues', 'QUEUES').queues
  assert.deepEqual(
    [queue?.key, queue?.length, queue?.oldestAt, queue?.lastId, queue?.state],
    [b('s\xff'), 1n, { seconds: 1_700_000_000n, nanos: 0 }, '1700000000000-1', 'stuck'],
  )
  const { findings, stuck } = ask('listFindings', 'FINDINGS')
  assert.deepEqual([stuck, findings[0]?.consumer], [1n, b('w\xfe')])
  const [group] = ask('listGroups', 'GROUPS s\xff').groups
  assert.deepEqual([group?.findings, group?.oldestPending], [findings, { seconds: 31n, nanos: 0 }])
  const { totals, nodes } = ask('getOverview', 'OVERVIEW')
  assert.deepEqual(
    [totals?.pending, totals?.writeP99Ms, nodes[0]?.uptime?.seconds],
    [1n, undefined, 31n],
  )
  const series = new Map(
    ask('getHistory', 'HISTORY').series.map(({ name, values }) => [name, values]),
  )
  assert.deepEqual(series.get('write_rate'), [0.1, 0, 0])
  assert.deepEqual(series.get('write_p99_ms')?.map(Number.isNaN), [false, true, true])
})
