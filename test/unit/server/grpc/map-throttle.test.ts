// How often a watcher gets the map.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MapThrottle } from '../../../../src/server/grpc/map-throttle.ts'

test('a thousand versions in a second are sent as five and the last; a new leader is sent at once', t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  let epoch = 0
  const sent: number[] = []
  const pace = new MapThrottle(
    () => epoch,
    () => sent.push(epoch),
  )
  while (epoch < 1000) {
    epoch += 1
    pace.changed()
    t.mock.timers.tick(1)
  }
  assert.deepEqual(sent.splice(0), [1, 200, 400, 600, 800, 1000])
  pace.changed()
  assert.deepEqual(sent.splice(0), [1000])
  epoch += 1
  pace.changed()
  pace.stop()
  t.mock.timers.tick(1000)
  assert.deepEqual(sent, [])
})
