// The gRPC server over loopback, with a broker that answers by a script: what only a
// real client and a real HTTP/2 connection show.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { after, before, test } from 'node:test'
import {
  Client,
  type ClientDuplexStream,
  status as codes,
  credentials,
  Metadata,
  type ServiceError,
} from '@grpc/grpc-js'
import { ClusterServiceClient } from '../../src/gen/slotcast/v1/cluster_service.ts'
import {
  CommandServiceClient,
  type SessionRequest,
  type SessionResponse,
} from '../../src/gen/slotcast/v1/command_service.ts'
import {
  StreamServiceClient,
  StreamServiceReadRequest,
  StreamServiceService,
} from '../../src/gen/slotcast/v1/stream_service.ts'
import { StringServiceClient } from '../../src/gen/slotcast/v1/string_service.ts'
import { array, bulk, fail, integer } from '../../src/machine/replies/reply.ts'
import { GrpcServer } from '../../src/server/grpc/server.ts'
import { quiet } from '../support/logger.ts'
import { FakeBroker } from '../unit/server/grpc/fake-broker.ts'

const broker = new FakeBroker()
const server = new GrpcServer(broker, { host: '127.0.0.1', port: 0, nodeName: 'n1', logger: quiet })
const clients: Client[] = []
let address = ''

function dial<C extends Client>(make: new (...args: ConstructorParameters<typeof Client>) => C): C {
  const client = new make(address, credentials.createInsecure())
  clients.push(client)
  return client
}

const b = (text: string): Buffer => Buffer.from(text)
const fields = [{ name: b('item'), value: b('7') }]
const append = {
  key: b('orders'),
  id: '',
  fields,
  noCreate: false,
  trim: undefined,
  producer: undefined,
  idempotence: undefined,
  ttl: undefined,
  schedule: undefined,
  acks: [],
}
const blocked = StreamServiceReadRequest.create({
  streams: [{ key: b('orders'), after: '$' }],
  block: { seconds: 0n, nanos: 0 },
})

type Unary<Q> = (request: Q, done: (error: ServiceError | null, answer: object) => void) => unknown

/** The answer of a unary call, or the error that it ended with. */
function ask<Q>(client: Client, rpc: Unary<Q>, request: Q): Promise<object> {
  return new Promise(resolve => {
    rpc.call(client, request, (error, answer) => resolve(error ?? answer))
  })
}

function failure(answer: object): ServiceError {
  assert.ok(answer instanceof Error && 'code' in answer, 'the call failed')
  return answer as ServiceError
}

before(async () => {
  const port = await new Promise<number>((resolve, reject) => {
    server.listen((error, bound) => (error === null ? resolve(bound) : reject(error)))
  })
  address = `127.0.0.1:${port}`
})

after(() => {
  for (const client of clients) client.close()
  server.kill()
})

test('a typed call is a command, with its producer mark, and its reply a message', async () => {
  const streams = dial(StreamServiceClient)
  broker.script = () => ({ kind: 'id', id: { ms: 5, seq: 1 } })
  const producer = { producerId: 'p1', epoch: 2, sequence: 3n }
  const answer = await ask(streams, streams.append, { ...append, producer })
  assert.deepEqual(answer, { id: '5-1', waitingKey: b(''), notPending: false })
  const asked = broker.asked.at(-1)
  assert.deepEqual(asked?.args, ['XADD', 'orders', '*', 'item', '7'])
  assert.deepEqual(asked?.producer, { id: 'p1', epoch: 2, sequence: 3 })
})

test('many typed calls share few sessions, and each call gets its own answer', async () => {
  const streams = dial(StreamServiceClient)
  let n = 0
  broker.script = () => {
    n += 1
    return integer(n)
  }
  const before = broker.sessions.length
  for (let round = 0; round < 5; round += 1) {
    const answers = await Promise.all(
      Array.from({ length: 20 }, () => ask(streams, streams.length, { key: b('k') })),
    )
    const lengths = answers.map(answer => ('length' in answer ? Number(answer.length) : -1))
    assert.equal(new Set(lengths).size, 20)
  }
  assert.ok(broker.sessions.length - before <= 20)
})

test('a request that is wrong in itself is INVALID_ARGUMENT and never reaches the broker', async () => {
  const streams = dial(StreamServiceClient)
  const commands = dial(CommandServiceClient)
  const before = broker.asked.length
  const cases = [
    [await ask(streams, streams.append, { ...append, key: b('') }), /key is required/],
    [await ask(streams, streams.append, { ...append, fields: [] }), /fields is empty/],
    [await ask(streams, streams.append, { ...append, key: Buffer.alloc(65_537) }), /key is over/],
    [
      await ask(streams, streams.append, {
        ...append,
        producer: { producerId: '', epoch: 0, sequence: 1n },
      }),
      /producer_id/,
    ],
    [await ask(commands, commands.execute, { argv: [], producer: undefined }), /argv is empty/],
    [
      await ask(commands, commands.execute, {
        argv: [b('client'), b('reply'), b('off')],
        producer: undefined,
      }),
      /CLIENT REPLY/,
    ],
  ] as const
  for (const [answer, text] of cases) {
    const error = failure(answer)
    assert.equal(error.code, codes.INVALID_ARGUMENT)
    assert.match(error.details, text)
  }
  assert.equal(broker.asked.length, before)
})

test('bytes that are no message, and a message over the limit, leave the server standing', async () => {
  const raw = dial(Client)
  const same = (bytes: Buffer): Buffer => bytes
  const send = (path: string, bytes: Buffer): Promise<ServiceError | null> =>
    new Promise(resolve => {
      raw.makeUnaryRequest(path, same, same, bytes, error => resolve(error))
    })
  const { path } = StreamServiceService.append
  assert.equal((await send(path, b('\xff\xff\xff')))?.code, codes.INTERNAL)
  assert.equal((await send(path, Buffer.alloc(34 * 1024 * 1024)))?.code, codes.RESOURCE_EXHAUSTED)
  assert.equal((await send('/slotcast.v1.None/Such', b('')))?.code, codes.UNIMPLEMENTED)
  broker.script = () => integer(1)
  const streams = dial(StreamServiceClient)
  assert.deepEqual(await ask(streams, streams.length, { key: b('k') }), { length: 1n })
})

test('Execute answers any command, and an error of it is the status of the call', async () => {
  const commands = dial(CommandServiceClient)
  broker.script = args => (args[0] === 'PING' ? { kind: 'simple', text: 'PONG' } : fail('ERR no'))
  const pong = await ask(commands, commands.execute, { argv: [b('PING')], producer: undefined })
  assert.deepEqual(pong, { reply: { kind: { $case: 'simple', value: 'PONG' } } })
  const no = await ask(commands, commands.execute, { argv: [b('NO')], producer: undefined })
  assert.equal(failure(no).code, codes.INVALID_ARGUMENT)
  assert.deepEqual(failure(no).metadata.get('slotcast-code'), ['ERR no'])
  const own = broker.sessions.slice(-2)
  assert.deepEqual(
    own.map(session => session.ended),
    [true, true],
    'each had a session of its own, which ended with it',
  )
})

test('a blocked read ends with its deadline or its cancellation, and the wait is forgotten', async () => {
  const streams = dial(StreamServiceClient)
  broker.script = () => integer(1)
  await ask(streams, streams.length, { key: b('k') })
  broker.script = () => null
  const deadline = await new Promise<ServiceError | null>(resolve => {
    const options = { deadline: Date.now() + 500 }
    streams.read(blocked, new Metadata(), options, error => resolve(error))
  })
  assert.equal(deadline?.code, codes.DEADLINE_EXCEEDED)
  const first = broker.asked.at(-1)
  assert.deepEqual(first?.args.slice(0, 3), ['XREAD', 'BLOCK', '0'])
  const cancelled = await new Promise<ServiceError | null>(resolve => {
    const call = streams.read(blocked, error => resolve(error))
    const seen = broker.asked.length
    const wait = setInterval(() => {
      if (broker.asked.length === seen) return
      clearInterval(wait)
      call.cancel()
    }, 1)
  })
  assert.equal(cancelled?.code, codes.CANCELLED)
  const second = broker.asked.at(-1)
  assert.notEqual(second, first)
  // The server hears of it a moment after the client.
  while (first?.session.ended !== true || second?.session.ended !== true) {
    await new Promise(resolve => setImmediate(resolve))
  }
})

/** Waits until the server has ended the session of what was asked last. */
async function lastEnded(): Promise<void> {
  const session = broker.asked.at(-1)?.session
  while (session?.ended !== true) await new Promise(resolve => setImmediate(resolve))
}

test('a large answer for a call that is over by then leaves no session behind', async () => {
  const strings = dial(StringServiceClient)
  broker.script = () => null
  const before = broker.asked.length
  const call = strings.get({ key: b('large') }, () => {})
  while (broker.asked.length === before) await new Promise(resolve => setImmediate(resolve))
  call.cancel()
  // One connection: when another call is answered, the server has heard of the end of this one.
  const asked = broker.asked.at(-1)
  broker.script = () => integer(1)
  for (let i = 0; i < 3; i += 1) await ask(strings, strings.length, { key: b('large') })
  asked?.session.client.answer(asked.tag, bulk(Buffer.alloc(100_000)))
  broker.turn()
  while (asked?.session.ended !== true) await new Promise(resolve => setImmediate(resolve))
})

test('CLIENT KILL ends a call that waits, and its wait', async () => {
  const streams = dial(StreamServiceClient)
  broker.script = () => null
  const before = broker.asked.length
  const answer = ask(streams, streams.read as Unary<typeof blocked>, blocked)
  while (broker.asked.length === before) await new Promise(resolve => setImmediate(resolve))
  broker.asked.at(-1)?.session.client.close('killed')
  assert.match(failure(await answer).details, /killed/)
  await lastEnded()
})

test('a call whose message comes after its deadline is never executed', async () => {
  const client = connect(`http://${address}`)
  broker.script = () => null
  const before = broker.asked.length
  const { path } = StreamServiceService.read
  const head = {
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    'grpc-timeout': '20m',
  }
  const stream = client.request(head, { endStream: false })
  const [answer] = await once(stream, 'response')
  assert.equal(answer['grpc-status'], String(codes.DEADLINE_EXCEEDED))
  const message = Buffer.from(StreamServiceReadRequest.encode(blocked).finish())
  const frame = Buffer.alloc(5 + message.length)
  frame.writeUInt32BE(message.length, 1)
  message.copy(frame, 5)
  stream.end(frame)
  stream.resume()
  await once(stream, 'close')
  client.close()
  // Another call says that the server has seen the first to its end.
  const commands = dial(CommandServiceClient)
  broker.script = () => integer(1)
  await ask(commands, commands.execute, { argv: [b('PING')], producer: undefined })
  assert.equal(broker.asked.length, before + 1)
})

type Session = ClientDuplexStream<SessionRequest, SessionResponse>

/** Reads frames until `count` results came. */
async function results(stream: Session, count: number) {
  const found: SessionResponse['results'] = []
  while (found.length < count) {
    const [frame] = (await once(stream, 'data')) as [SessionResponse]
    found.push(...frame.results)
  }
  return found
}

test('a session answers frames of 64 calls by their tags and ends when its caller does', async () => {
  const commands = dial(CommandServiceClient)
  broker.script = args => array(args.map(word => bulk(b(word))))
  const stream = commands.session()
  const frame = (from: number) => ({
    calls: Array.from({ length: 64 }, (_, i) => ({
      tag: BigInt(from + i),
      argv: [b('ECHO'), b(String(from + i))],
      producer: undefined,
    })),
  })
  for (let i = 0; i < 16; i += 1) stream.write(frame(i * 64))
  const found = await results(stream, 16 * 64)
  const tags = new Set<bigint>()
  for (const { tag, outcome } of found) {
    tags.add(tag)
    assert.ok(outcome?.$case === 'reply' && outcome.value.kind?.$case === 'array')
    const [, word] = outcome.value.kind.value.items
    assert.deepEqual(word?.kind, { $case: 'bulk', value: b(String(tag)) })
  }
  assert.equal(tags.size, 16 * 64)
  stream.end()
  stream.resume()
  await once(stream, 'end')
})

test('a malformed frame ends its session alone, with INVALID_ARGUMENT', async () => {
  const raw = dial(Client)
  const same = (bytes: Buffer): Buffer => bytes
  const stream = raw.makeBidiStreamRequest('/slotcast.v1.CommandService/Session', same, same)
  stream.write(b('\x0a\x7f'))
  stream.resume()
  const [error] = (await once(stream, 'error')) as [ServiceError]
  assert.equal(error.code, codes.INVALID_ARGUMENT)
  assert.match(error.details, /malformed SessionRequest/)
})

test('WatchTopology tells the map at once and after each change, and unwatches with its caller', async () => {
  const cluster = dial(ClusterServiceClient)
  const before = broker.watchers
  const stream = cluster.watchTopology({})
  const [first] = await once(stream, 'data')
  assert.equal(first.topology.configEpoch, 7n)
  assert.equal(first.topology.nodeId, 'n1')
  assert.equal(first.topology.nodes.length, 3)
  assert.equal(first.topology.shards[0].leaderNodeId, 'n2')
  broker.leader = 3
  broker.view = { ...broker.view, epoch: 8 }
  broker.topologyChanged()
  const [second] = await once(stream, 'data')
  assert.equal(second.topology.configEpoch, 8n)
  assert.equal(second.topology.shards[0].leaderNodeId, 'n3')
  stream.on('error', () => {})
  stream.cancel()
  while (broker.watchers > before) await new Promise(resolve => setImmediate(resolve))
  const whole = await ask(cluster, cluster.getTopology, {})
  assert.deepEqual(whole, { topology: second.topology })
})
