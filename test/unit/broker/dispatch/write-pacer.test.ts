// Writers that wait for the disk, beside the other reasons for which a command waits.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { Metrics } from '../../../../src/base/metrics.ts'
import { Request } from '../../../../src/broker/dispatch/request.ts'
import { WritePacer } from '../../../../src/broker/dispatch/write-pacer.ts'
import { Rig } from '../rig.ts'

test('a paced write that a slot move has set aside does not displace the next one', () => {
  const rig = new Rig()
  const ports = { ...rig.ports, metrics: new Metrics(), writeBytesPerMs: () => 0 }
  const pacer = new WritePacer(ports, () => {})
  const { session } = rig.client(false, 'grpc')
  const paced = (position: number): Request => {
    const request = new Request(() => {})
    request.begin(session, Argv.of('XADD', `s${position}`, '*', 'f', 'v'), position, null)
    assert.equal(pacer.holds(request, 1, 100), true)
    return request
  }
  const first = paced(0)
  // An earlier reply makes the session try again, and by then the slot is moving.
  session.held = null
  first.setAside()
  const second = paced(1)
  assert.equal(pacer.holds(first, 1, 100), false)
  assert.ok(session.held === second)
})
