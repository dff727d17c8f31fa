import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TableQueue } from '../../../../support/delivery/table-queue.ts'

test('an ack that takes a tenant below its limit sets the alarm for its next retry', () => {
  const q = new TableQueue()
  for (const data of [1, 2]) q.run(`XADD q TENANTS * data ${data} @tenant acme`)
  q.run('XJOB TENANT q acme {"concurrency":1}')
  const dueAt = q.now + 5_000
  assert.equal(q.run(`XNACK q workers SILENT IDS 1 ${q.take()} DELAY 5000`), 1)
  const running = q.take()
  // A look at the queue drops the alarm, since the tenant is at its limit.
  q.machine.keyspace.alarms.set('q', q.now)
  q.pass(100)
  assert.ok(q.machine.nextAlarm > dueAt)
  assert.equal(q.run(`XACK q workers ${running}`), 1)
  assert.equal(q.machine.nextAlarm, dueAt)
})
