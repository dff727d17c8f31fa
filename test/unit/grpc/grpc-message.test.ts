// Messages of a gRPC stream, however their bytes are split.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { status } from '@grpc/grpc-js'
import {
  type GrpcFailure,
  MessageReader,
  PREFIX_BYTES,
  prefixed,
  writePrefix,
} from '../../../src/grpc/grpc-message.ts'

const MAX = 1000

/** Adds `bytes` in pieces of `size`. @returns the messages */
function read(reader: MessageReader, bytes: Buffer, size = bytes.length): Buffer[] {
  const got: Buffer[] = []
  for (let at = 0; at < bytes.length; at += size) {
    reader.add(bytes.subarray(at, at + size))
    for (let next = reader.next(); next !== null; next = reader.next()) got.push(next)
  }
  return got
}

/** Why a stream that begins with `bytes` must end. */
function refusal(bytes: Buffer, encoding?: string, inflates = false): GrpcFailure | null {
  const reader = new MessageReader(MAX, encoding, inflates)
  read(reader, bytes)
  return reader.refusal
}

test('messages come whole and in order, wherever the bytes are cut', () => {
  const sent = [0, 1, 300, 0, MAX, 7].map((length, i) => Buffer.alloc(length, i))
  const bytes = Buffer.concat(sent.map(prefixed))
  for (const size of [1, 2, 3, 5, 6, 64, 305, bytes.length])
    assert.deepEqual(read(new MessageReader(MAX), bytes, size), sent, `pieces of ${size}`)
})

test('a message in one piece is not copied', () => {
  const bytes = prefixed(Buffer.from('whole'))
  assert.equal(read(new MessageReader(MAX), bytes)[0]?.buffer, bytes.buffer)
})

test('a message over the limit is refused by its length alone', () => {
  const prefix = Buffer.alloc(PREFIX_BYTES)
  writePrefix(prefix, 0, 0xffff_ffff)
  assert.deepEqual(refusal(prefix), {
    code: status.RESOURCE_EXHAUSTED,
    details: `received message larger than max (4294967295 vs. ${MAX})`,
  })
  writePrefix(prefix, 0, MAX)
  assert.equal(refusal(prefix), null)
})

test('a long message gets its memory as its bytes arrive', () => {
  const MiB = 1024 * 1024
  const bytes = prefixed(Buffer.alloc(30 * MiB, 7))
  const reader = new MessageReader(32 * MiB)
  read(reader, bytes.subarray(0, PREFIX_BYTES + 1))
  assert.equal(reader.heldBytes, MiB)
  read(reader, bytes.subarray(PREFIX_BYTES + 1, 4 * MiB), 16_384)
  assert.equal(reader.heldBytes, 4 * MiB)
  const [message] = read(reader, bytes.subarray(4 * MiB), 1_000_000)
  assert.ok(message?.equals(bytes.subarray(PREFIX_BYTES)))
  assert.equal(reader.heldBytes, 0)
})

test('a compressed message is refused with the status that gRPC has for it', () => {
  const bytes = prefixed(Buffer.from('x'))
  bytes[0] = 1
  assert.equal(refusal(bytes, 'gzip')?.code, status.UNIMPLEMENTED)
  assert.equal(refusal(bytes, 'gzip', true), null)
  assert.equal(refusal(bytes, 'identity')?.code, status.INTERNAL)
  assert.equal(refusal(bytes)?.code, status.INTERNAL)
  bytes[0] = 2
  assert.equal(refusal(bytes, 'gzip', true)?.code, status.INTERNAL)
})
