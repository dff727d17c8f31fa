// Proposals and reads: who asked is answered for the entry that was theirs, and for no other.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { PAYLOAD_HEADER_BYTES, payloadCount, payloadNow } from '../../../src/base/payload.ts'
import { Wait } from '../../../src/base/wait.ts'
import { ProposalBatch } from '../../../src/replica/batch.ts'
import { failBatch, Proposals } from '../../../src/replica/proposals.ts'
import { Reads } from '../../../src/replica/reads.ts'
import { Client } from './client.ts'

function sealed(client: Client, tag: number) {
  const batch = new ProposalBatch<string>()
  batch.add(client, tag, Argv.of('XLEN', 'k'), null)
  return batch.seal(7)
}

test('a batch has the commands in order, with the time at which it was sealed', () => {
  const batch = new ProposalBatch<string>()
  const client = new Client()
  const big = 'v'.repeat(100_000)
  batch.add(client, 1, Argv.of('XADD', 'k', '*', 'f', 'v'), null)
  batch.add(client, 2, Argv.of('XADD', 'k', '*', 'f', big), { id: 'p', epoch: 3, sequence: 9 })
  const { payload, starts, tags } = batch.seal(1234.5)
  assert.equal(payloadCount(payload), 2)
  assert.equal(payloadNow(payload), 1234.5)
  assert.deepEqual(tags, [1, 2])
  assert.equal(starts[0], PAYLOAD_HEADER_BYTES)
  const second = payload.subarray(starts[1])
  assert.ok(second.equals(Argv.of('XADD', 'k', '*', 'f', big).buffer))
  assert.equal(batch.count, 0)
})

test('a proposal fails when an entry of another term is applied at its index', () => {
  const proposals = new Proposals<string>()
  const client = new Client()
  proposals.add(5, 2, sealed(client, 1))
  assert.equal(proposals.take(5, 3), null)
  assert.deepEqual(client.heard, ['1!moved'])
  assert.equal(proposals.bytes, 0)
})

test('a proposal of a later term at the same index fails the earlier one', () => {
  const proposals = new Proposals<string>()
  const client = new Client()
  proposals.add(5, 2, sealed(client, 1))
  proposals.add(5, 4, sealed(client, 2))
  assert.deepEqual(client.heard, ['1!moved'])
  assert.deepEqual(proposals.take(5, 4)?.tags, [2])
})

test('a deposed leader answers in-doubt for earlier terms, not for what it proposed since', () => {
  const proposals = new Proposals<string>()
  const client = new Client()
  proposals.add(5, 2, sealed(client, 1))
  proposals.add(6, 4, sealed(client, 2))
  proposals.failBefore(3)
  assert.deepEqual(client.heard, ['1!in-doubt'])
  assert.equal(proposals.size, 1)
})

test('proposals are in the order of the log, and each is answered once', () => {
  const proposals = new Proposals<string>()
  const client = new Client()
  const batch = sealed(client, 1)
  proposals.add(5, 2, batch)
  assert.throws(() => proposals.add(5, 2, sealed(client, 2)), /proposed twice/)
  assert.throws(() => proposals.add(6, 1, sealed(client, 3)), /of term 1 is proposed after 2/)
  proposals.skip(7)
  assert.deepEqual(client.heard, ['1!in-doubt'])
  assert.throws(() => proposals.add(7, 2, sealed(client, 4)), /7 is applied/)
  assert.throws(() => proposals.take(7, 2), /applied after 7/)
  assert.throws(() => failBatch(batch, 'moved'), /answered once/)
})

test('a read is served when its round is confirmed and the index applied, never before', () => {
  const reads = new Reads<string>()
  const client = new Client()
  const query = { run: () => new Wait([], 0) }
  reads.add({ requester: client, tag: 1, query }, false)
  const first = reads.begin(10, false)
  reads.add({ requester: client, tag: 2, query }, true)
  const second = reads.begin(12, false)
  assert.equal(reads.takeServable(100), null)
  reads.confirm(first, 8)
  assert.equal(reads.takeServable(7), null)
  assert.deepEqual(
    reads.takeServable(9)?.map(each => each.tag),
    [1],
  )
  reads.confirm(second, 8)
  // It follows the session's own writes, up to 12.
  assert.equal(reads.takeServable(11), null)
  assert.equal(reads.takeServable(12)?.length, 1)
})

test('a confirmation serves its round and those before it, never a later one', () => {
  const reads = new Reads<string>()
  const client = new Client()
  const query = { run: () => new Wait([], 0) }
  reads.add({ requester: client, tag: 1, query }, false)
  const first = reads.begin(0, false)
  reads.add({ requester: client, tag: 2, query }, false)
  const second = reads.begin(0, false)
  reads.confirm(first, 5)
  assert.equal(reads.takeServable(5)?.length, 1)
  assert.equal(reads.takeServable(5), null)
  reads.confirm(second, 5)
  assert.equal(reads.takeServable(5)?.length, 1)
})
