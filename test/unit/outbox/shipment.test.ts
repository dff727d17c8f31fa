// The relay gives the jobs of a shipment up together, so none of them may go on without the earlier ones.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { SessionResponse } from '../../../src/gen/slotcast/v1/command_service.ts'
import { JobSender } from '../../../src/outbox/job-sender.ts'
import { isRejection } from '../../../src/outbox/refusals.ts'
import { PlayedCluster } from '../client/played-nodes.ts'

const rowOf = id => ({
  position: id,
  bytes: 1,
  columns: { queue: 'q', json: '1', id, order: 'k', at: null, options: null },
})

/** Ships two jobs of one key. The played node tells no version, so the second one waits for the first. */
async function shipTwo(cluster) {
  const sender = new JobSender(() => cluster.client({ silenceMs: 60_000 }), null)
  await sender.connect()
  const calls = []
  const heard = new Promise(resolve => {
    cluster.node(1).onCalls = (stream, more) => {
      calls.push(...more)
      resolve(outcome =>
        stream.write(SessionResponse.fromPartial({ results: [{ tag: more[0].tag, outcome }] })),
      )
    }
  })
  const shipment = sender.ship(['1', '2'].map(id => sender.jobOf(rowOf(id))))
  return { shipment, calls, answer: await heard }
}

test('a shipment that is given up waits for no answer, and sends no more', () =>
  PlayedCluster.run(1, async cluster => {
    const { shipment, calls, answer } = await shipTwo(cluster)
    shipment.giveUp()
    const { verdicts, stop } = await shipment.sent
    assert.deepEqual([verdicts, stop.job.row.position, stop.cause.code], [[], '1', 'INDOUBT'])
    answer({ $case: 'reply', value: { kind: { $case: 'bulk', value: Buffer.from('1-0') } } })
    await sleep(100)
    assert.equal(calls.length, 1)
  }))

test('no job is sent after an earlier one has failed for now', () =>
  PlayedCluster.run(1, async cluster => {
    const { shipment, calls, answer } = await shipTwo(cluster)
    const text = 'ERR the queue is being deleted'
    answer({ $case: 'error', value: { code: 'ERR', text, reason: 'QUEUE_BEING_DELETED' } })
    const { verdicts, stop } = await shipment.sent
    assert.deepEqual([verdicts, stop.job.row.position, stop.cause.message], [[], '1', text])
    await sleep(100)
    assert.equal(calls.length, 1)
  }))

for (const [option, value] of Object.entries({ replace: true, tenant: 'acme' }))
  test(`a row with ${option} waits while the cluster is too old for it, and so does the next row`, () =>
    PlayedCluster.run(1, async cluster => {
      const sender = new JobSender(() => cluster.client({ silenceMs: 60_000 }), null)
      await sender.connect()
      const commands = []
      cluster.node(1).onCalls = (stream, calls) => {
        commands.push(...calls.map(({ argv }) => String(argv[0])))
        const value = { kind: { $case: 'bulk', value: Buffer.from('PONG') } }
        const results = calls.map(({ tag }) => ({ tag, outcome: { $case: 'reply', value } }))
        stream.write(SessionResponse.fromPartial({ results, clusterVersion: 15 }))
      }
      const rows = ['1', '2'].map(rowOf)
      rows[0].columns.options = JSON.stringify({ [option]: value })
      const { verdicts, stop } = await sender.ship(rows.map(row => sender.jobOf(row))).sent
      assert.deepEqual([verdicts, stop.job.row.position, commands], [[], '1', ['PING']])
      assert.match(stop.cause.message, new RegExp(`${option} needs cluster version 16`))
    }))

for (const options of [{ signal: 'go' }, { remove: true, tenant: 'acme' }])
  test(`a row with ${JSON.stringify(options)} waits while the cluster is too old for it`, () =>
    PlayedCluster.run(1, async cluster => {
      const sender = new JobSender(() => cluster.client({ silenceMs: 60_000 }), null)
      await sender.connect()
      cluster.node(1).onCalls = (stream, calls) => {
        const value = { kind: { $case: 'bulk', value: Buffer.from('PONG') } }
        const results = calls.map(({ tag }) => ({ tag, outcome: { $case: 'reply', value } }))
        stream.write(SessionResponse.fromPartial({ results, clusterVersion: 15 }))
      }
      const row = rowOf('1')
      row.columns.options = JSON.stringify(options)
      const outcome = await sender.change(sender.jobOf(row), new AbortController().signal)
      assert.deepEqual([outcome.reason, isRejection(outcome)], ['NOT_UPGRADED', false])
    }))
