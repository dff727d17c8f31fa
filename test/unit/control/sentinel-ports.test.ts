import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UNDO_LEVEL } from '../../../src/base/level.ts'
import { encodeNodeInfo } from '../../../src/control/reconciler.ts'
import { SentinelPorts } from '../../../src/control/sentinel-ports.ts'

const AT = { host: 'a', port: 7001 }
const NODE = {
  id: 1,
  name: 'n1',
  incarnation: '',
  hostLabel: '',
  resp: AT,
  grpc: AT,
  peer: AT,
  admin: AT,
}
const FACTS = encodeNodeInfo(NODE)

test('a node tells its Sentinel port once no earlier build can hear it', () => {
  const [teller, hearer] = [new SentinelPorts(NODE, 400), new SentinelPorts({ ...NODE, id: 2 }, 0)]
  assert.equal(teller.takeNodeInfo(UNDO_LEVEL - 1), null)
  assert.equal(hearer.takeNodeInfo(UNDO_LEVEL), null)
  const told = teller.takeNodeInfo(UNDO_LEVEL)
  assert.ok(told !== null)
  assert.equal(teller.takeNodeInfo(UNDO_LEVEL), null)
  assert.deepEqual(hearer.onNodeInfo(1, told), FACTS)
  assert.deepEqual([hearer.of(1), hearer.of(2)], [7401, undefined])
  // It was started again without the port.
  assert.deepEqual(hearer.onNodeInfo(1, FACTS), FACTS)
  assert.equal(hearer.of(1), undefined)
})
