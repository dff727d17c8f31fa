// What one XADD costs at the RESP server and the broker, without sockets and without Raft.
//
//   bin/node bench/resp.ts [--cpu-prof]     nanoseconds a command, best of a few rounds
//
// The replica here only takes the words and answers with an ID, as the turn would;
// what is left is the decoder, the road of the broker, the session and the encoder.

import { Argv } from '../src/base/argv.ts'
import { Metrics } from '../src/base/metrics.ts'
import { Broker } from '../src/broker/broker.ts'
import type { ReplicaPort } from '../src/broker/ports.ts'
import { ByteBudget } from '../src/broker/sessions/byte-budget.ts'
import { Machine } from '../src/machine/machine.ts'
import type { Reply } from '../src/machine/replies/reply.ts'
import type { Requester } from '../src/replica/ports.ts'
import { COMMAND, Decoder } from '../src/server/resp/decoder.ts'
import { Encoder } from '../src/server/resp/encoder.ts'
import { luaPort } from '../src/system/lua.ts'
import { sha256 } from '../src/system/sha256.ts'
import { SlotMap } from '../src/topology/slot-map.ts'
import { idleProcess } from '../test/support/idle-process.ts'
import { MemoryUsers } from '../test/support/memory-users.ts'

const PIPELINE = 64
const CONNECTIONS = 50
const TURNS = 400
const ROUNDS = 6
const VALUE_BYTES = 128

const command = Argv.of('XADD', 'mystream', '*', 'field', Buffer.alloc(VALUE_BYTES, 'x'))
const chunk = Buffer.concat(
  Array.from({ length: PIPELINE }, () => command.buffer.subarray(command.start, command.end)),
)

/** Keeps who asked, and answers all at the end of the turn. */
class AnswersLater implements ReplicaPort {
  readonly shard = 1
  readonly leader = 1
  readonly term = 1
  readonly isLeader = true
  readonly isDamaged = false
  readonly isCutOff = false
  readonly hearsLeader = true
  readonly author = null
  isVoter = true
  readonly applied = 0
  readonly commit = 0
  readonly #requesters: Requester<Reply>[] = []
  readonly #tags: number[] = []
  #sequence = 0

  propose(requester: Requester<Reply>, tag: number): null {
    this.#requesters.push(requester)
    this.#tags.push(tag)
    return null
  }

  settle(ms: number): void {
    for (let i = 0; i < this.#requesters.length; i += 1) {
      this.#sequence += 1
      const reply: Reply = { kind: 'id', id: { ms, seq: this.#sequence % 1000 } }
      this.#requesters[i]?.answer(this.#tags[i] as number, reply)
    }
    this.#requesters.length = 0
    this.#tags.length = 0
  }

  read(): null {
    return null
  }
  readStale(): null {
    return null
  }
  get requests(): this {
    return this
  }
  followersAt(): number {
    return 0
  }
  waitOf(): null {
    return null
  }

  blockingKeys(): { all: number; onNoKey: number } {
    return { all: 0, onNoKey: 0 }
  }
  forget(): void {}
  unblock(): boolean {
    return false
  }
}

function makeBroker(): { broker: Broker; replica: AnswersLater } {
  const replica = new AnswersLater()
  const node = { id: 1, name: 'n1', incarnation: '1'.repeat(32), hostLabel: 'h' }
  const address = { host: '127.0.0.1', port: 7001 }
  const facts = { ...node, resp: address, grpc: address, peer: address, admin: address }
  const map = new SlotMap(
    1,
    'c',
    [facts],
    [{ id: 1, voters: [1], ranges: [{ first: 0, last: 16_383 }] }],
  )
  const shard = { replica, machine: new Machine() }
  const quiet = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet }
  const broker = new Broker({
    clock: {
      now: () => 0,
      monotonic: () => 0,
      after: () => ({ cancel() {} }),
      soon() {},
    },
    random: { below: () => 0, bytes: count => new Uint8Array(count) },
    logger: quiet,
    metrics: new Metrics(),
    self: 1,
    directory: { map: () => map, leaderOf: () => 1 },
    options: {
      mode: 'cluster',
      replicaPortOffset: 0,
      version: '0',
      sessionInFlightMax: 10_000,
      nodeInFlightMax: 1_000_000,
    },
    shard: () => shard,
    health: () => null,
    memoryFull: () => false,
    process: idleProcess,
    users: new MemoryUsers(),
    sha256,
    lua: luaPort,
  })
  return { broker, replica }
}

/** Best of the rounds, in nanoseconds a command. */
function measure(name: string, commands: number, round: () => void): void {
  let best = Number.POSITIVE_INFINITY
  for (let i = 0; i < ROUNDS; i += 1) {
    const start = process.hrtime.bigint()
    round()
    best = Math.min(best, Number(process.hrtime.bigint() - start) / commands)
  }
  process.stdout.write(`${name.padEnd(34)} ${best.toFixed(0).padStart(6)} ns a command\n`)
}

function benchDecoder(): void {
  const decoder = new Decoder(new ByteBudget('input', 1 << 30).open(() => {}))
  measure('decode', TURNS * CONNECTIONS * PIPELINE, () => {
    for (let i = 0; i < TURNS * CONNECTIONS; i += 1) {
      decoder.feed(chunk)
      while (decoder.next() === COMMAND);
    }
  })
}

function benchEncoder(): void {
  const encoder = new Encoder()
  measure('encode an ID', TURNS * CONNECTIONS * PIPELINE, () => {
    for (let turn = 0; turn < TURNS * CONNECTIONS; turn += 1) {
      for (let i = 0; i < PIPELINE; i += 1)
        encoder.encode({ kind: 'id', id: { ms: 1_700_000_000_000 + turn, seq: i } }, 2)
      encoder.clear()
    }
  })
}

function benchWhole(): void {
  const { broker, replica } = makeBroker()
  const connections = Array.from({ length: CONNECTIONS }, () => {
    const encoder = new Encoder()
    const decoder = new Decoder(new ByteBudget('input', 1 << 30).open(() => {}))
    const client = {
      answer: (_tag: number, reply: Reply) => encoder.encode(reply, session.protocol),
      resume() {},
      close() {},
    }
    const session = broker.connect(client, {
      server: 'resp',
      ordered: true,
      address: '127.0.0.1:1',
      localAddress: '127.0.0.1:2',
    })
    return { encoder, decoder, session }
  })
  measure('decode, broker, answer, encode', TURNS * CONNECTIONS * PIPELINE, () => {
    for (let turn = 0; turn < TURNS; turn += 1) {
      for (const { decoder, session } of connections) {
        let tag = 0
        decoder.feed(chunk)
        while (decoder.next() === COMMAND) broker.execute(session, decoder.argv, tag++, null)
      }
      replica.settle(1_700_000_000_000 + turn)
      for (const { encoder } of connections) encoder.clear()
    }
  })
}

benchDecoder()
benchEncoder()
benchWhole()
