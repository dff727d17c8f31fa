import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { limits } from '../../../../src/base/limits.ts'
import { ProtobufError } from '../../../../src/base/protobuf-reader.ts'
import { SessionRequest } from '../../../../src/gen/slotcast/v1/command_service.ts'
import { ArgvBuilder } from '../../../../src/server/grpc/argv-builder.ts'
import { SessionReader } from '../../../../src/server/grpc/session-reader.ts'

type Read = { tag: number; argv: string[]; producer: unknown; fault: string | null }

function readAll(frame: Buffer): Read[] {
  const args = new ArgvBuilder()
  const reader = new SessionReader(args)
  const found: Read[] = []
  reader.begin(frame)
  while (reader.next()) {
    const argv: string[] = []
    for (let i = 0; i < args.count; i += 1) argv.push(args.argv.latin1(i))
    found.push({ tag: reader.tag, argv, producer: reader.producer, fault: reader.fault })
  }
  return found
}

const encode = (frame: Parameters<typeof SessionRequest.encode>[0]): Buffer =>
  Buffer.from(SessionRequest.encode(frame).finish())

const callOf = fc.record({
  tag: fc.maxSafeNat().map(BigInt),
  argv: fc.array(
    fc.uint8Array({ maxLength: 100 }).map(bytes => Buffer.from(bytes)),
    { minLength: 1, maxLength: 20 },
  ),
  producer: fc.option(
    fc.record({
      producerId: fc.constantFrom('p', 'producer-1', 'q'.repeat(238)),
      epoch: fc.nat(0xffff_ffff),
      sequence: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }).map(BigInt),
    }),
    { nil: undefined },
  ),
})

test('frames are read as the generated code writes them', async () => {
  await fc.assert(
    fc.property(fc.array(callOf, { maxLength: 64 }), calls => {
      const expected = calls.map(({ tag, argv, producer }) => ({
        tag: Number(tag),
        argv: argv.map(word => word.toString('latin1')),
        producer:
          producer === undefined
            ? null
            : {
                id: producer.producerId,
                epoch: producer.epoch,
                sequence: Number(producer.sequence),
              },
        fault: null,
      }))
      assert.deepEqual(readAll(encode({ calls })), expected)
    }),
    { seed: 3, numRuns: 200 },
  )
})

test('a frame that is cut or changed anywhere is read or refused with a ProtobufError', () => {
  const argv = ['XADD', 'k', '*', 'f', 'v'.repeat(40)].map(word => Buffer.from(word))
  const producer = { producerId: 'p1', epoch: 3, sequence: 9n }
  const whole = encode({ calls: [1n, 300n].map(tag => ({ tag, argv, producer })) })
  let refused = 0
  const attempt = (frame: Buffer): void => {
    try {
      readAll(frame)
    } catch (fault) {
      assert.ok(fault instanceof ProtobufError, String(fault))
      refused += 1
    }
  }
  for (let cut = 0; cut < whole.length; cut += 1) attempt(whole.subarray(0, cut))
  for (let at = 0; at < whole.length; at += 1) {
    for (const byte of [0x00, 0x07, 0x0a, 0x7f, 0x80, 0xff]) {
      const changed = Buffer.from(whole)
      changed[at] = byte
      attempt(changed)
    }
  }
  assert.ok(refused > 100, `only ${refused} were refused`)
})

test('fields of later versions are skipped', () => {
  const call = Buffer.from([0x08, 0x05, 0x12, 0x04, ...Buffer.from('PING'), 0x78, 0x01])
  const frame = Buffer.from([
    ...[0x50, 0x96, 0x01], // field 10, varint
    ...[0x59, 1, 2, 3, 4, 5, 6, 7, 8], // field 11, 64 bits
    ...[0x0a, call.length, ...call],
    ...[0x65, 1, 2, 3, 4], // field 12, 32 bits
    ...[0x6a, 0x02, 9, 9], // field 13, bytes
  ])
  assert.deepEqual(readAll(frame), [{ tag: 5, argv: ['PING'], producer: null, fault: null }])
})

test('a call without arguments, with a too large one or an invalid producer does not affect other calls', () => {
  const ping = { tag: 4n, argv: [Buffer.from('PING')], producer: undefined }
  const bad = (producerId: string, sequence: bigint) => ({
    ...ping,
    producer: { producerId, epoch: 0, sequence },
  })
  const frame = encode({
    calls: [
      { ...ping, tag: 1n, argv: [] },
      { ...ping, tag: 2n, argv: [Buffer.alloc(limits.valueBytesMax + 1)] },
      bad('', 1n),
      bad('with space', 1n),
      bad('x'.repeat(239), 1n),
      bad('p', 0n),
      ping,
    ],
  })
  const faults = readAll(frame).map(call => call.fault)
  assert.equal(faults[0], 'argv is empty')
  assert.match(faults[1] ?? '', /an argument is over/)
  for (const fault of faults.slice(2, 5)) assert.match(fault ?? '', /producer_id must be/)
  assert.match(faults[5] ?? '', /sequence must be/)
  assert.equal(faults[6], null)
})

test('a frame with millions of arguments or fields is refused early', () => {
  const args = (count: number): Buffer => Buffer.alloc(count * 2, Buffer.from([0x12, 0]))
  const frame = (call: Buffer): Buffer => {
    const head = Buffer.from([0x0a, 0x80, 0x80, 0x80, 0x80, 0x00])
    for (let i = 0, rest = call.length; i < 4; i += 1, rest >>>= 7)
      head[i + 1] = (rest & 0x7f) | 0x80
    return Buffer.concat([head, call])
  }
  const some = Buffer.concat([args(limits.argsMax + 10), Buffer.from([0x08, 7])])
  const [call] = readAll(frame(some))
  assert.equal(call?.tag, 7, 'the tag is found behind them')
  assert.match(call?.fault ?? '', /has over 1048576 args/)
  for (const many of [frame(args(3_000_000)), Buffer.alloc(4_000_000, Buffer.from([0x78, 0]))])
    assert.throws(() => readAll(many), { name: 'ProtobufError' })
})

test('a tag above 2^53 - 1 cannot be echoed, so the frame is refused', () => {
  const argv = [Buffer.from('PING')]
  assert.throws(() => readAll(encode({ calls: [{ tag: 2n ** 53n, argv, producer: undefined }] })), {
    name: 'ProtobufError',
  })
})
