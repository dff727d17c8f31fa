// The relay gives its jobs up together by closing its client, so that close must not let some of them go on.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SessionResponse } from '../../../src/gen/slotcast/v1/command_service.ts'
import { JobSender } from '../../../src/outbox/job-sender.ts'
import { PlayedCluster } from '../client/played-nodes.ts'

test('a sender that closes waits for no answer', () =>
  PlayedCluster.run(1, async cluster => {
    const sender = new JobSender(() => cluster.client({ silenceMs: 60_000 }), null)
    const rowOf = id => ({ bytes: 1, job: { queue: 'q', json: '1', id, order: 'k', at: null } })
    const heard = new Promise(resolve => {
      cluster.node(1).onCalls = (stream, calls) => resolve([stream, calls[0].tag])
    })
    const sent = sender.send(['a', 'b'].map(rowOf))
    const [stream, tag] = await heard
    const closed = sender.close()
    const kind = { $case: 'bulk', value: Buffer.from('1-0') }
    const results = [{ tag, outcome: { $case: 'reply', value: { kind } } }]
    stream.write(SessionResponse.fromPartial({ results }))
    await closed
    const { stored, rejected, failure } = await sent
    assert.deepEqual([stored, rejected, failure?.cause.code], [[], [], 'INDOUBT'])
  }))
