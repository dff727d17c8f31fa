import assert from 'node:assert/strict'
import { test } from 'node:test'
import { status as codes } from '@grpc/grpc-js'
import * as fc from 'fast-check'
import { clientErrorOf, ERROR_TABLE } from '../../../../src/base/errors.ts'
import { ErrorInfo, RetryInfo } from '../../../../src/gen/google/rpc/error_details.ts'
import { Status } from '../../../../src/gen/google/rpc/status.ts'
import { SlotMoved } from '../../../../src/gen/slotcast/v1/topology.ts'
import { type GrpcFailure, statusHeaders } from '../../../../src/grpc/grpc-message.ts'
import { noSuchKey, type Redirect } from '../../../../src/machine/replies/reply.ts'
import { invalid, statusOf } from '../../../../src/server/grpc/status.ts'
import { slotMoved } from '../../../../src/server/grpc/topology.ts'
import { FakeBroker } from './fake-broker.ts'

function details({ trailers = {} }: GrpcFailure): { status: Status; byType: Map<string, Buffer> } {
  const status = Status.decode(Buffer.from(trailers['grpc-status-details-bin'] ?? '', 'base64'))
  const byType = new Map(
    status.details.map(detail => [detail.typeUrl.split('/')[1] ?? '', detail.value]),
  )
  return { status, byType }
}

const part = (byType: Map<string, Buffer>, type: string): Buffer => {
  const found = byType.get(type)
  assert.ok(found !== undefined, `no ${type} among ${[...byType.keys()]}`)
  return found
}

test('a redirect has its target in the message, in a trailer and in typed details', () => {
  const redirect: Redirect = { kind: 'MOVED', slot: 3999, epoch: 7, shard: 1, leader: 2 }
  const text = 'MOVED 3999 127.0.0.1:7102'
  const status = statusOf(
    { kind: 'error', text, redirect },
    slotMoved(new FakeBroker(), undefined, redirect),
  )
  assert.equal(status.code, codes.FAILED_PRECONDITION)
  assert.equal(status.details, text)
  assert.equal(status.trailers?.['slotcast-redirect'], text)
  assert.equal(status.trailers?.['slotcast-code'], text)
  const { status: packed, byType } = details(status)
  assert.equal(packed.code, codes.FAILED_PRECONDITION)
  assert.equal(packed.message, text)
  const info = ErrorInfo.decode(part(byType, 'google.rpc.ErrorInfo'))
  assert.deepEqual(info, { reason: 'MOVED', domain: 'slotcast', metadata: {} })
  const moved = SlotMoved.decode(part(byType, 'slotcast.v1.SlotMoved'))
  assert.deepEqual(moved, {
    slot: 3999,
    configEpoch: 7n,
    shardId: 1,
    leader: { nodeId: 'n2', host: '127.0.0.1', port: 7102 },
    replicas: [
      { nodeId: 'n1', host: '127.0.0.1', port: 7101 },
      { nodeId: 'n3', host: '127.0.0.1', port: 7103 },
    ],
    range: { first: 0, last: 8191 },
  })
  assert.equal(byType.has('google.rpc.RetryInfo'), false)
})

test('a redirect to a shard or a leader that the map does not know is still a redirect', () => {
  const redirect: Redirect = { kind: 'MOVED', slot: 1, epoch: 9, shard: 40, leader: 50 }
  const moved = slotMoved(new FakeBroker(), undefined, redirect)
  assert.equal(moved.leader, undefined)
  assert.deepEqual(moved.replicas, [])
  assert.equal(moved.range, undefined)
})

test('only errors that may pass by waiting have RetryInfo', () => {
  for (const [text, code, retry] of [
    ['CLUSTERDOWN The cluster is down', codes.UNAVAILABLE, true],
    ['LOADING the node replays its log', codes.UNAVAILABLE, true],
    ['UNBLOCKED force unblock from blocking operation', codes.UNAVAILABLE, true],
    ['TRYAGAIN too much under way', codes.RESOURCE_EXHAUSTED, true],
    ['OOM command not allowed', codes.RESOURCE_EXHAUSTED, true],
    ['ERR Background save already in progress', codes.ABORTED, true],
    ['ERR index out of range', codes.OUT_OF_RANGE, false],
    ['DATALOSS entries are damaged', codes.DATA_LOSS, false],
    ["ERR unknown command 'NO', with args beginning with: ", codes.UNIMPLEMENTED, false],
    ['INDOUBT leadership went', codes.UNKNOWN, false],
    ['WRONGTYPE Operation against a key', codes.FAILED_PRECONDITION, false],
    ['NOGROUP No such key', codes.NOT_FOUND, false],
    ['BUSYGROUP Consumer Group name already exists', codes.ALREADY_EXISTS, false],
    ['CROSSSLOT Keys in request', codes.INVALID_ARGUMENT, false],
    ['ERR syntax error', codes.INVALID_ARGUMENT, false],
    ['NEVERHEARD of it', codes.INVALID_ARGUMENT, false],
    [noSuchKey.text, codes.NOT_FOUND, false],
  ] as const) {
    const status = statusOf({ kind: 'error', text }, null)
    assert.equal(status.code, code, text)
    assert.equal(status.trailers?.['slotcast-code'], text)
    assert.equal(status.trailers?.['slotcast-redirect'], undefined)
    const { byType } = details(status)
    const info = ErrorInfo.decode(part(byType, 'google.rpc.ErrorInfo'))
    assert.equal(info.reason, clientErrorOf(text).reason)
    assert.equal(byType.has('google.rpc.RetryInfo'), retry, text)
    if (!retry) continue
    const { retryDelay } = RetryInfo.decode(part(byType, 'google.rpc.RetryInfo'))
    assert.ok(retryDelay !== undefined && retryDelay.nanos > 0)
  }
})

test('what a quota refuses says when to try again', () => {
  const text = "TRYAGAIN the quota of user 'shop' on this node is 5 commands a second"
  const status = statusOf({ kind: 'error', text, retryMs: 2_150 }, null)
  assert.equal(status.code, codes.RESOURCE_EXHAUSTED)
  const { byType } = details(status)
  assert.equal(ErrorInfo.decode(part(byType, 'google.rpc.ErrorInfo')).reason, 'QUOTA')
  const { retryDelay } = RetryInfo.decode(part(byType, 'google.rpc.RetryInfo'))
  assert.deepEqual(retryDelay, { seconds: 2n, nanos: 150_000_000 })
})

test('every error of the table has a status', () => {
  for (const row of Object.values(ERROR_TABLE)) assert.ok(codes[row.grpc] > 0, row.word)
})

test('a text that does not fit into a header is shortened or escaped', () => {
  const status = invalid(`bad word '\u0000\r\n é \ud800' ${'x'.repeat(100_000)}`)
  const trailer = status.trailers?.['slotcast-code']
  assert.match(String(trailer), /^ERR bad word '\?\?\? \? \?' x+$/)
  assert.ok(status.details.length <= 1024)
  assert.doesNotThrow(() => encodeURI(status.details))
})

test('any error has room for all of its forms, and a redirect keeps its target beside any details', async () => {
  const redirect: Redirect = { kind: 'MOVED', slot: 1, epoch: 7, shard: 1, leader: 2 }
  const moved = slotMoved(new FakeBroker(), undefined, redirect)
  const sizeOf = (headers: object): number =>
    Object.entries(headers).reduce((sum, [name, value]) => sum + name.length + value.length + 32, 0)
  const run = fc.tuple(fc.constantFrom('x', ' ', 'é', '订', '😀', '\ud800'), fc.nat(1_100))
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 4 }), runs => {
      const text = `TRYAGAIN ${runs.map(([character, count]) => character.repeat(count)).join('')}`
      const status = statusOf({ kind: 'error', text, redirect }, moved)
      const headers = statusHeaders(status)
      assert.equal(Object.keys(headers).length, 5)
      assert.ok(sizeOf(headers) < 7_900)
      assert.ok(text.toWellFormed().startsWith(status.details))
      assert.equal(details(status).status.message, decodeURI(String(headers['grpc-message'])))
      for (const value of Object.values(headers)) assert.equal(value, value.trim())
    }),
    { seed: 7, numRuns: 200 },
  )
  const replicas = Array(40).fill({ nodeId: 'n', host: 'h'.repeat(253), port: 1 })
  const text = 'MOVED 1 127.0.0.1:7102'
  const headers = statusHeaders(statusOf({ kind: 'error', text, redirect }, { ...moved, replicas }))
  assert.ok(sizeOf(headers) < 7_900)
  assert.equal(headers['slotcast-redirect'], text)
})
