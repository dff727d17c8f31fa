// A simulated client: sends operations, follows redirects, tries again where that is safe,
// and says of each operation how it ended.
//
// The three outcomes are the point (history.ts). An error that promises "not
// done" is tried again until `retryTimeout` ends; an answer that never came makes
// the outcome `info`, unless the operation reads only or carries a producer
// session, in which case it is sent again. Clients live outside the cluster:
// their time is the world's, and they never crash by themselves.

import { clientErrorOf } from '../../src/base/errors.ts'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { ProducerMark } from '../../src/broker/ports.ts'
import type { Outcome } from '../support/checkers/history.ts'
import { type ArgvBuilder, Connection, type Front } from './connection.ts'
import { Counts } from './findings.ts'
import type { Links } from './links.ts'
import { formatPlain, type Plain, Refused } from './plain.ts'
import type { Prng } from './prng.ts'
import type { Scheduler, Us } from './scheduler.ts'

/** Clients' machines are numbered from here. */
export const CLIENTS_FROM = 1_000

/** What a client needs of the cluster. */
export interface World {
  readonly scheduler: Scheduler
  readonly links: Links
  readonly knobs: {
    readonly noSlots?: 'refuse' | 'forward'
    readonly faults: ReadonlyMap<string, unknown>
  }
  /** The nodes that a client may ask first. */
  readonly advertised: readonly NodeId[]
  /** Null: nobody listens there. */
  front(node: NodeId): Front | null
  /** An answer that no client should ever see. */
  unexpected(args: ArgvBuilder, reply: Plain): void
}

export type Task = {
  readonly args: ArgvBuilder
  readonly key: string
  readonly producer: ProducerMark | null
  /** Whether it may be sent again although it may have been done: it reads only, or twice is fine. */
  readonly repeatable: boolean
  /** How long the server may hold the answer back, in ms; 0 does not block. */
  readonly block: number
  /** Error words that are a legal answer, or any. */
  readonly expects?: readonly string[] | 'any'
  /** Errors, by their whole text, after which it is tried again too. */
  readonly passing?: readonly string[]
  /** The words of the next attempt, in place of `args`. Null: it must wait. */
  readonly nextAttempt?: () => ArgvBuilder | null
  /** The commands between MULTI and the EXEC that `args` says. */
  readonly transaction?: readonly ArgvBuilder[]
  /** Sent here or not at all: what the connection watches counts. */
  readonly pinned?: Connection | null
}

export type Ending = {
  readonly outcome: Outcome
  readonly t0: number
  readonly t1: number
  readonly reply: Plain
  /** How often it may have taken effect. */
  readonly attempts: number
  /** Where it was answered. */
  readonly connection: Connection | null
}

/** Errors that promise that nothing was done. */
const NOT_DONE = new Set([
  'CLUSTERDOWN',
  'EXECABORT',
  'LOADING',
  'MASTERDOWN',
  'MISCONF',
  'OOM',
  'READONLY',
  'TRYAGAIN',
  'UNBLOCKED',
])
const RETRIED = new Set([...NOT_DONE, 'MOVED', 'INDOUBT'])
/** An impatient client goes elsewhere while the leader it spoke to still believes in itself. */
const ANSWER_WITHIN: readonly [Us, Us] = [200_000, 3_000_000]
const WORDS_TOLD = 30
const RETRY_MEAN: Us = 60_000
/** The part of a node's time that the retries of one client take in the end. */
const RETRY_CPU_SHARE = 1 / 100

type Flight = {
  readonly task: Task
  readonly begun: Us
  readonly done: (ending: Ending) => void
  /** The attempt that is under way; answers to older ones are ignored. */
  tag: number
  connection: Connection | null
  sent: boolean
  unknown: number
  /** Nodes that were asked by chance: the next is another, since some may know nothing for long. */
  readonly tried: Set<NodeId>
}

function nameOf({ word, text }: Refused): string {
  return word === 'TRYAGAIN' ? clientErrorOf(text).reason : word
}

export class Client {
  readonly id: number
  readonly #world: World
  readonly #prng: Prng
  readonly #leaders = new Map<number, NodeId>()
  /** Connections by node. Negative keys: for producer sessions, where RESP has no redirects and forwards no marks. */
  readonly #connections = new Map<number, Connection>()
  readonly #flights = new Map<number, Flight>()
  /** How long it waits for an answer before it asks another node. */
  answerWithin: Us
  #tag = 0
  /** Null: the default user. */
  #user: string | null = null
  /** How long an operation is tried before it is given up. Infinity: until it is answered. */
  retryTimeout: Us = 8_000_000
  /** The key of the last operation that it sent. */
  lastKey = 'none'
  /** Replies that made it try again, by their first word, and TRYAGAIN by its reason. */
  readonly errors = new Counts()

  constructor(world: World, prng: Prng, id: number) {
    this.#world = world
    this.#prng = prng
    this.id = id
    this.answerWithin = prng.logBetween(...ANSWER_WITHIN)
  }

  /** Operations without an outcome. */
  get open(): number {
    return this.#flights.size
  }

  /** What waits for an answer, for people. */
  describeOpen(): string {
    const lines = [...this.#flights.values()].map(({ task, begun, sent, connection }) => {
      const where = sent ? `at n${connection?.node}` : 'not sent'
      return `${this.id} ${task.args.join(' ')} since ${begun / 1000}, ${where}`
    })
    return lines.join('; ')
  }

  begin(task: Task, done: (ending: Ending) => void): void {
    const begun = this.#world.scheduler.now
    const tried = new Set<NodeId>()
    const flight = {
      task,
      begun,
      done,
      tag: 0,
      connection: null,
      sent: false,
      unknown: 0,
      tried,
    }
    this.#attempt(flight)
  }

  /** Asks `node` first for `key`. */
  prefer(key: string, node: NodeId): void {
    this.#leaders.set(slotOf(Buffer.from(key, 'latin1')), node)
  }

  /** Goes on as `user`, on new connections. */
  logIn(user: string): void {
    this.die()
    this.#user = user
  }

  /** The client's process dies: its operations have no outcome. */
  die(): void {
    for (const connection of this.#connections.values()) connection.hangUp()
    this.#connections.clear()
    for (const flight of [...this.#flights.values()]) {
      if (flight.sent) flight.unknown += 1
      this.#end(flight, flight.unknown > 0 ? 'info' : 'fail', null)
    }
  }

  /** A node's process died. */
  lost(node: NodeId): void {
    this.#connections.get(node)?.broken()
    this.#connections.get(-node)?.broken()
  }

  #attempt(flight: Flight): void {
    if (flight.tag !== 0) this.#flights.delete(flight.tag)
    this.#tag += 1
    const tag = this.#tag
    flight.tag = tag
    flight.sent = false
    this.#flights.set(tag, flight)
    const { task } = flight
    const args = task.nextAttempt === undefined ? task.args : task.nextAttempt()
    const connection =
      args && (task.pinned ?? this.#connect(this.#target(task.key, flight.tried), task))
    if (args === null || connection === null || !connection.open) {
      this.#later(flight)
      return
    }
    flight.connection = connection
    flight.sent = true
    if (task.transaction === undefined) connection.send(args, tag, task.producer)
    else connection.sendTransaction(task.transaction, tag, task.producer)
    const limit = this.answerWithin + task.block * 1000
    this.#world.scheduler.after(limit, this.id, 'client-timeout', () => {
      if (this.#flights.get(tag) !== flight || !flight.sent) return
      // The next attempt takes another connection, because this one may be stuck.
      this.#drop(connection)
    })
  }

  #target(key: string, tried: Set<NodeId>): NodeId {
    const slot = slotOf(Buffer.from(key, 'latin1'))
    this.lastKey = key
    const leader = this.#leaders.get(slot)
    if (leader !== undefined) return leader
    const nodes = this.#world.advertised
    if (nodes.every(each => tried.has(each))) tried.clear()
    const node = this.#prng.pick(nodes.filter(each => !tried.has(each)))
    tried.add(node)
    return node
  }

  #connect(node: NodeId, { producer }: Task): Connection | null {
    const server = producer !== null && this.#world.knobs.noSlots !== undefined ? 'grpc' : 'resp'
    const place = server === 'resp' ? node : -node
    const known = this.#connections.get(place)
    if (known?.open) return known
    const front = this.#world.front(node)
    if (front === null) {
      this.#forget(node)
      return null
    }
    const connection: Connection = new Connection(
      this.#world.scheduler,
      this.#world.links,
      this.id,
      front,
      {
        reply: (tag, reply) => this.#reply(tag, reply),
        closed: () => this.#drop(connection),
      },
      server,
      this.#user,
    )
    this.#connections.set(place, connection)
    return connection
  }

  #forget(node: NodeId): void {
    for (const [slot, leader] of this.#leaders) if (leader === node) this.#leaders.delete(slot)
  }

  #drop(connection: Connection): void {
    connection.hangUp()
    for (const [place, each] of this.#connections)
      if (each === connection) this.#connections.delete(place)
    this.#forget(connection.node)
    for (const flight of [...this.#flights.values()]) {
      if (flight.connection === connection && flight.sent) this.#lostAnswer(flight)
    }
  }

  #lostAnswer(flight: Flight): void {
    flight.sent = false
    flight.unknown += 1
    if (flight.task.repeatable || flight.task.producer !== null) this.#later(flight)
    else this.#end(flight, 'info', null)
  }

  #reply(tag: number, reply: Plain): void {
    const flight = this.#flights.get(tag)
    if (flight === undefined) return
    const { task } = flight
    flight.sent = false
    if (reply instanceof Refused && RETRIED.has(reply.word)) this.errors.add(nameOf(reply))
    if (!(reply instanceof Refused)) {
      // Nothing else tells a client without slots where writes are taken. Else it would try all nodes for each.
      const node = flight.connection?.node
      if (this.#world.knobs.noSlots === 'refuse' && node !== undefined && !task.repeatable)
        this.prefer(task.key, node)
      this.#end(flight, 'ok', reply)
    } else if (reply.word === 'MOVED') {
      this.#leaders.set(slotOf(Buffer.from(task.key, 'latin1')), reply.leader)
      this.#later(flight, 200)
    } else if (NOT_DONE.has(reply.word) || task.passing?.includes(reply.text)) {
      this.#leaders.delete(slotOf(Buffer.from(task.key, 'latin1')))
      this.#later(flight)
    } else if (reply.word === 'INDOUBT') {
      // A clock that jumps ahead makes a shard forget its replies. Asking again would never help.
      const isForgotten =
        clientErrorOf(reply.text).reason === 'REPLY_FORGOTTEN' &&
        this.#world.knobs.faults.has('clock-jump')
      if (isForgotten) this.#end(flight, 'info', null)
      else this.#lostAnswer(flight)
    } else if (task.expects === 'any' || task.expects?.includes(reply.word)) {
      this.#end(flight, 'ok', reply)
    } else {
      this.#world.unexpected(task.args, reply)
      this.#end(flight, 'info', reply)
    }
  }

  /** Without a backoff, the retries of a long refusal would take all the time of a node with a slow CPU. */
  #backoff({ begun }: Flight): Us {
    const { scheduler, knobs } = this.#world
    const most = (this.#flights.size * knobs.eventCost) / RETRY_CPU_SHARE
    return Math.max(RETRY_MEAN, Math.min((scheduler.now - begun) / 2, most))
  }

  #later(flight: Flight, mean: Us = this.#backoff(flight)): void {
    const { scheduler } = this.#world
    flight.connection = null
    const isPinned = flight.task.pinned !== undefined
    if (isPinned || scheduler.now - flight.begun > this.retryTimeout) {
      this.#end(flight, flight.unknown > 0 ? 'info' : 'fail', null)
      return
    }
    const { tag } = flight
    scheduler.after(200 + this.#prng.exponential(mean), this.id, 'client-retry', () => {
      if (this.#flights.get(tag) === flight) this.#attempt(flight)
    })
  }

  #end(flight: Flight, outcome: Outcome, reply: Plain): void {
    const { scheduler } = this.#world
    this.#flights.delete(flight.tag)
    const t1 = outcome === 'info' ? Infinity : scheduler.now / 1000
    scheduler.tell(
      this.id,
      `${flight.task.args.slice(0, WORDS_TOLD).join(' ')} -> ${outcome} ${formatPlain(reply)}`,
    )
    const attempts =
      flight.task.producer === null ? flight.unknown + (outcome === 'fail' ? 0 : 1) : 1
    const { begun, connection } = flight
    const ending = { outcome, t0: begun / 1000, t1, reply, connection }
    flight.done({ ...ending, attempts: Math.max(1, attempts) })
  }
}
