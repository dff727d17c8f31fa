// What the hot paths gain by doing without a package: the CPU time of our code and of the package for the same work.
//
// The generated code gets its messages ready-made and returns them as they are, while a node would have to convert
// them. So the comparison favours the packages.

import assert from 'node:assert/strict'
import calculateSlot from 'cluster-key-slot'
import { ProtobufWriter } from '../src/base/protobuf-writer.ts'
import { slotOf } from '../src/base/slot.ts'
import { Call, NO_SLOT } from '../src/client/session/call.ts'
import { FrameReader } from '../src/client/session/frame-reader.ts'
import { FrameWriter } from '../src/client/session/frame-writer.ts'
import { EntryKind, Frame, MessageType } from '../src/gen/slotcast/peer/v1/peer.ts'
import { SessionRequest, SessionResponse } from '../src/gen/slotcast/v1/command_service.ts'
import { SubscribeResponse } from '../src/gen/slotcast/v1/pubsub.ts'
import { bulk } from '../src/machine/replies/reply.ts'
import { ArgvBuilder } from '../src/server/grpc/argv-builder.ts'
import { encodePublication } from '../src/server/grpc/pubsub/publications.ts'
import { writeReply } from '../src/server/grpc/reply-writer.ts'
import { SessionReader } from '../src/server/grpc/session-reader.ts'
import {
  decodeEnvelopeFrame,
  envelopeBytesMax,
  writeEnvelopeFrame,
} from '../src/transport/codec.ts'
import { type Context, VALUE_BYTES } from './bench-context.ts'
import { echoServers } from './echo-servers.ts'
import { least, makeRow } from './report.ts'
import { ratios } from './statistics.ts'

const CALLS = 64
const ROUND_MS = 50
const WARM_UP_ROUNDS = 2
/** A smaller gain would not pay for code of our own. */
const AT_LEAST = 1.1
const VALUE = Buffer.alloc(VALUE_BYTES, 'x')

/** @returns CPU microseconds for doing the work once */
type Measure = () => number | Promise<number>
type Pair = readonly [what: string, ours: () => unknown, theirs: () => unknown]

export async function packagesPhase(context: Context): Promise<void> {
  const compare = async (what: string, ours: Measure, theirs: Measure): Promise<void> => {
    const own: number[] = []
    const other: number[] = []
    for (let i = -WARM_UP_ROUNDS; i < context.plan.rounds; i += 1) {
      const [a, b] = [await ours(), await theirs()]
      if (i < 0) continue
      own.push(a)
      other.push(b)
    }
    const figures = { ours: own, peer: other, judged: ratios(other, own), bound: least(AT_LEAST) }
    context.row(makeRow({ phase: 'packages', what, unit: 'us', ...figures }))
  }
  for (const [what, ours, theirs] of [slots(), ...session(), publication(), ...envelope()])
    await compare(
      what,
      () => cpuOf(ours),
      () => cpuOf(theirs),
    )
  const servers = await echoServers(VALUE)
  try {
    await compare('serve a unary call : grpc-js', servers.ours, servers.theirs)
  } finally {
    servers.stop()
  }
}

function cpuOf(work: () => unknown): number {
  const before = process.cpuUsage()
  const end = performance.now() + ROUND_MS
  let count = 0
  for (; performance.now() < end; count += 32)
    for (let i = 0; i < 32; i += 1) assert.notEqual(work(), undefined)
  const { user, system } = process.cpuUsage(before)
  return (user + system) / count
}

/** A node has its keys inside the bytes of commands, so the package needs a view of each. */
function slots(): Pair {
  const size = 16
  const keys = Array.from({ length: CALLS }, (_, i) => `orders:${i}`.padEnd(size, '0'))
  const bytes = Buffer.from(keys.join(''))
  const ours = (): number => {
    let sum = 0
    for (let at = 0; at < bytes.length; at += size) sum += slotOf(bytes, at, at + size)
    return sum
  }
  const theirs = (): number => {
    let sum = 0
    for (let at = 0; at < bytes.length; at += size)
      sum += calculateSlot(bytes.subarray(at, at + size))
    return sum
  }
  assert.equal(ours(), theirs())
  return [`hash ${CALLS} keys : cluster-key-slot`, ours, theirs]
}

function session(): Pair[] {
  const call = new Call(['XADD', 'orders', '*', 'item', VALUE], 'bytes', NO_SLOT, false, false)
  call.sequence = 1_000
  const frames = new FrameWriter()
  const writeRequest = (): Buffer => {
    for (let tag = 1; tag <= CALLS; tag += 1) frames.add(call, tag, 'producer', 1)
    return frames.take()
  }
  const calls = new SessionReader(new ArgvBuilder())
  const readRequest = (): number => {
    let count = 0
    for (calls.begin(requestBytes); calls.next();) count += 1
    return count
  }
  const id = bulk(Buffer.from('1700000000000-0'))
  const results = new ProtobufWriter()
  const writeResponse = (): Buffer => {
    for (let tag = 1; tag <= CALLS; tag += 1) {
      results.reserve(32)
      const at = results.open(1)
      results.uint(1, tag)
      writeReply(results, 2, id)
      results.close(at)
    }
    return results.take()
  }
  const answers = new FrameReader()
  const listener = { formOf: () => 'bytes' as const, answered() {}, redirected() {}, failed() {} }
  const requestBytes = writeRequest()
  const responseBytes = writeResponse()
  const request = SessionRequest.decode(requestBytes)
  const response = SessionResponse.decode(responseBytes)
  assert.deepEqual(
    [readRequest(), request.calls.length, response.results.length],
    [CALLS, CALLS, CALLS],
  )
  const of = `${CALLS} Session`
  return [
    [`encode ${of} calls : ts-proto`, writeRequest, () => SessionRequest.encode(request).finish()],
    [`decode ${of} calls : ts-proto`, readRequest, () => SessionRequest.decode(requestBytes)],
    [
      `encode ${of} results : ts-proto`,
      writeResponse,
      () => SessionResponse.encode(response).finish(),
    ],
    [
      `decode ${of} results : ts-proto`,
      () => answers.read(responseBytes, listener),
      () => SessionResponse.decode(responseBytes),
    ],
  ]
}

function publication(): Pair {
  const source = Buffer.concat([Buffer.from('news'), VALUE])
  const published = {
    ...{ kind: 'message', pattern: Buffer.alloc(0), sequence: 1_000, source },
    ...{ channelFrom: 0, channelTo: 4, payloadFrom: 4, payloadTo: source.length },
  } as unknown as Parameters<typeof encodePublication>[0]
  const ours = (): Buffer => encodePublication(published, 'n1')
  const message = SubscribeResponse.decode(ours())
  return [
    'encode a Subscribe message : ts-proto',
    ours,
    () => SubscribeResponse.encode(message).finish(),
  ]
}

/** An append of one entry with 16 commands, for each of four shards. */
function envelope(): Pair[] {
  const data = Buffer.alloc(16 * VALUE_BYTES)
  const entries = [{ term: 3n, index: 100_001n, kind: EntryKind.ENTRY_KIND_NORMAL, data }]
  const messages = [1, 2, 3, 4].map(shard => ({
    ...{ shard, type: MessageType.MESSAGE_TYPE_APPEND, from: 1, to: 2, entries },
    ...{ term: 3n, logTerm: 3n, index: 100_000n, commit: 100_000n },
  }))
  const value = { messages, wall: BigInt(Date.now()) }
  const frame = Frame.fromPartial({ content: { $case: 'envelope', value } })
  const bytes = Buffer.from(Frame.encode(frame).finish())
  const decoded = decodeEnvelopeFrame(bytes)
  const write = (): number => {
    const buffer = Buffer.allocUnsafe(envelopeBytesMax(decoded))
    return writeEnvelopeFrame(decoded, buffer, 0, buffer.length)
  }
  assert.equal(decoded.messages.length, messages.length)
  return [
    ['encode a peer envelope : ts-proto', write, () => Frame.encode(frame).finish()],
    [
      'decode a peer envelope : ts-proto',
      () => decodeEnvelopeFrame(bytes),
      () => Frame.decode(bytes),
    ],
  ]
}
