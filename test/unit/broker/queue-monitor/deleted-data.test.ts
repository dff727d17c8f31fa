// The monitor keeps no deleted data alive, since a full node needs that memory at once.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { LEVELS } from '../../../../src/base/level.ts'
import { prometheusText } from '../../../../src/base/prometheus.ts'
import { collect } from '../../../support/collect.ts'
import { until } from '../../../support/until.ts'
import { QueueRig } from './rig.ts'

const KEYS = ['list', 'stream', 'queue']

for (const deletion of [`DEL ${KEYS.join(' ')}`, 'FLUSHALL'])
  test(`after metrics and reports, ${deletion} frees the values`, async () => {
    const rig = new QueueRig(LEVELS.max)
    rig.broker.queues.start()
    rig.run('RPUSH list a', 'XADD stream * a 1', 'XADD queue * data 1')
    rig.run('XGROUP CREATE queue workers 0', 'XREADGROUP GROUP workers w STREAMS queue >')
    rig.pass(40)
    assert.equal(rig.findings().findings.length, 1)
    assert.equal(rig.queues().total, KEYS.length)
    rig.overview()
    assert.match(prometheusText(rig.metrics), /^slotcast_group_pending\{stream="queue".* 1$/m)
    const values = KEYS.map(key => new WeakRef(rig.shard().machine.keyspace.inspect(key) as object))
    rig.run(deletion)
    const areFreed = (): boolean => {
      collect()
      return values.every(value => value.deref() === undefined)
    }
    // A weak reference holds its value until the end of the turn. The rig's own clock stands still meanwhile.
    await turn()
    await until(areFreed, 'the values are freed', 30_000)
    assert.doesNotMatch(prometheusText(rig.metrics), /stream="queue"/)
  })
