// Answers a report: asks the other nodes for their parts, makes its own, and merges them.
//
// Another node gets the same command with `LOCAL 1,4,7`: the shards that it leads by the asked node's knowledge. So no
// shard counts twice while two nodes believe that they lead it.

import { Argv } from '../../base/argv.ts'
import type { Timer } from '../../base/clock.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { canHavePartitions } from '../../base/partitions.ts'
import { slotOfKey } from '../../base/slot.ts'
import { type Ms, NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { globBytes } from '../../machine/glob.ts'
import { fail, type Reply, syntaxError } from '../../machine/replies/reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { Cancel } from '../forwarding/port.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import type { Session } from '../sessions/session.ts'
import { visibilityOf } from './key-visibility.ts'
import { Options } from './options.ts'
import type { Report, ReportContext, ReportQuery, Viewer } from './report.ts'
import { FLAG, recordOf } from './shape.ts'
import type { Sliced } from './slices.ts'

export type CollectorContext = ReportContext &
  Pick<BrokerContext, 'forwarder' | 'aclCommands' | 'rights'>

/**
 * After each round the nodes that are silent are left out. One that still sends heartbeats may be walking many keys.
 */
const ROUND_MS: Ms = 250
/** From this round on, nodes that are late are left out too. */
const LATE_ROUND = 6
const ROUNDS_MAX = 20

const INFO = Argv.of('INFO')
const busy = fail('TRYAGAIN too many reports are under way')
const noMap = fail('CLUSTERDOWN this node has no map yet')

/** @param isWhole false: the node does not lead all shards that it was asked for, or has left something out */
type Part<P> = { readonly part: P; readonly isWhole: boolean }

type Request<P> = {
  readonly context: CollectorContext
  readonly session: Session
  readonly position: number
  readonly report: Report<P>
  readonly query: ReportQuery<P>
  readonly viewer: Viewer
  /** Releases the report's share of the `ReportLimiter`. */
  readonly leave: () => void
}

function nameOf({ ports }: CollectorContext, node: NodeId): string {
  return ports.directory.map().nodes.get(node)?.name ?? `n${node}`
}

function partShape<P>({ shape }: Report<P>) {
  return recordOf({ part: shape, isWhole: FLAG })
}

function* ownPart<P>(request: Request<P>, shards: readonly ShardId[]): Sliced<Part<P>> {
  const { context, query, viewer } = request
  const { queues, ports } = context
  // A database that was never used gets its tracker now.
  for (const { machine } of context.ledShards()) machine.keyspace.database(viewer.database)
  const trackers = queues
    .trackers()
    .filter(({ id, keyspace }) => keyspace.number === viewer.database && shards.includes(id))
  if (query.isPast !== true) for (const tracker of trackers) yield* tracker.settle()
  let isWhole = trackers.length === shards.length
  const part = yield* query.part({
    ...{ ...viewer, context, trackers, slicer: queues.slicer },
    now: Math.floor(ports.clock.now()),
    node: nameOf(context, ports.self),
    markPartial() {
      isWhole = false
    },
  })
  return { part, isWhole }
}

/** Runs `work` in slices while the client is there. @param work returns the reply, or null: it comes later */
function runFor<P>(request: Request<P>, work: Sliced<Reply | null>): void {
  const { context, session, position, query, leave } = request
  const { slices, walks } = context.queues
  const lane = query.isWalk === true ? walks : slices
  lane.add(() => {
    if (session.closed) {
      leave()
      return false
    }
    let reply: Reply | null
    try {
      const step = work.next()
      if (step.done !== true) return true
      reply = step.value
    } catch (error) {
      reply = session.fault(error)
    }
    if (reply === null) return false
    leave()
    session.answer(position, reply)
    // Replies are sent at the end of a turn.
    context.ports.schedule?.()
    return false
  })
}

function* answerLocally<P>(request: Request<P>, shards: readonly ShardId[]): Sliced<Reply> {
  return partShape(request.report).write(yield* ownPart(request, shards))
}

class Collector<P> {
  readonly #request: Request<P>
  readonly #words: readonly Uint8Array[]
  readonly #keys: readonly string[] | undefined
  readonly #silent = new Set<NodeId>()
  readonly #missing = new Set<NodeId>()
  readonly #awaited = new Map<NodeId, Cancel>()
  readonly #replies = new Map<NodeId, Reply>()
  #own: Part<P> | null = null
  #timer: Timer | null = null
  #hasOlderPart = false

  /** @param keys only their leaders are asked */
  constructor(
    request: Request<P>,
    words: readonly Uint8Array[],
    keys: readonly string[] | undefined,
  ) {
    this.#request = request
    this.#words = words
    this.#keys = keys
  }

  /** @param silent nodes that are not waited for a second time */
  begin(silent?: ReadonlySet<NodeId>): void {
    const { self, directory } = this.#request.context.ports
    for (const [node, shards] of this.#shardsByNode()) {
      if (node === self) {
        this.#awaited.set(node, () => {})
        runFor(this.#request, this.#makeOwn(shards))
      } else if (directory.isDown?.(node) === true || silent?.has(node) === true)
        this.#missing.add(node)
      else this.#ask(node, shards, this.#words)
    }
    if (this.#awaited.size === 0) runFor(this.#request, this.#merge())
    else this.#wait(1)
  }

  #ask(node: NodeId, shards: readonly ShardId[], words: readonly Uint8Array[]): void {
    const { context, session, viewer, query } = this.#request
    const { fallback } = query
    const isFirst = words === this.#words
    const local = Argv.from([...words, 'LOCAL', shards.join(',')])
    local.database = viewer.database
    const cancel = context.forwarder.execute(session, { node }, local, reply => {
      if (isError(reply) && isFirst && fallback !== undefined && reply.text.startsWith('ERR ')) {
        this.#ask(node, shards, words.with(fallback.place, Buffer.from(fallback.word)))
        return
      }
      if (isError(reply)) this.#missing.add(node)
      else this.#replies.set(node, reply)
      this.#hasOlderPart ||= !isFirst && !isError(reply)
      this.#arrived(node)
    })
    this.#awaited.set(node, cancel)
  }

  /** The nodes to ask. The home of a shard without a leader is missing. */
  #shardsByNode(): ReadonlyMap<NodeId, readonly ShardId[]> {
    const { context, query } = this.#request
    const { directory } = context.ports
    const map = directory.map()
    const keys = this.#keys
    const byNode = new Map<NodeId, ShardId[]>()
    if (query.keys === undefined) for (const node of map.nodes.keys()) byNode.set(node, [])
    for (const shard of new Set(
      keys?.map(key => map.ownerOf(slotOfKey(key))) ?? map.shards.keys(),
    )) {
      const leader = directory.leaderOf(shard)
      if (leader === NO_NODE) this.#missing.add(map.shard(shard)?.voters[0] ?? NO_NODE)
      else getOrMake(byNode, leader, () => []).push(shard)
    }
    return byNode
  }

  *#makeOwn(shards: readonly ShardId[]): Sliced<null> {
    this.#own = yield* ownPart(this.#request, shards)
    this.#arrived(this.#request.context.ports.self)
    return null
  }

  #wait(round: number): void {
    const { context, session } = this.#request
    const { clock, operations, self } = context.ports
    this.#timer = clock.after(ROUND_MS, () => {
      const isOver = round === ROUNDS_MAX || session.closed
      if (!isOver) this.#wait(round + 1)
      const { silent, late } = operations?.view() ?? {}
      for (const [node, cancel] of this.#awaited) {
        const isLate = round >= LATE_ROUND && late?.has(node) === true
        if (node === self || !(isOver || isLate || silent?.has(node) === true)) continue
        cancel()
        this.#silent.add(node)
        this.#missing.add(node)
        this.#arrived(node)
      }
    })
  }

  #arrived(node: NodeId): void {
    this.#awaited.delete(node)
    if (this.#awaited.size > 0) return
    this.#timer?.cancel()
    runFor(this.#request, this.#merge())
  }

  /** A name whose leader is missing may have partitions elsewhere. */
  #needsAllLeaders(parts: readonly Part<P>[]): boolean {
    if (this.#keys?.some(canHavePartitions) !== true) return false
    return this.#missing.size > 0 || parts.some(({ part }) => this.#request.query.isSpread?.(part))
  }

  *#merge(): Sliced<Reply | null> {
    const { context, session, viewer, report, query } = this.#request
    const parts = new Map<NodeId, Part<P>>()
    if (this.#own !== null) parts.set(context.ports.self, this.#own)
    for (const [node, reply] of this.#replies) {
      parts.set(node, partShape(report).read(reply))
      yield
    }
    for (const [node, { isWhole }] of parts) if (!isWhole) this.#missing.add(node)
    const sorted = [...parts].sort(([a], [b]) => a - b).map(([, { part }]) => part)
    const missing = [...this.#missing].sort((a, b) => a - b).map(node => nameOf(context, node))
    if (this.#needsAllLeaders([...parts.values()]) || query.needsSecondRound?.(sorted, missing)) {
      new Collector(this.#request, this.#words, undefined).begin(this.#silent)
      return null
    }
    const merged = query.merge(sorted, missing, Math.floor(context.ports.clock.now()))
    if (isError(merged)) return merged
    if (!this.#hasOlderPart) return report.shape.write(merged)
    query.fallback?.complete(merged, { context, session, database: viewer.database }, whole =>
      runFor(this.#request, this.#write(whole)),
    )
    return null
  }

  *#write(whole: P): Sliced<Reply> {
    yield
    return this.#request.report.shape.write(whole)
  }
}

/** The command that answers `report`. */
export function collected<P>(report: Report<P>): RunCommand<CollectorContext> {
  return (context, session, argv, position) => {
    const { aclCommands, rights, queues } = context
    const { account } = session
    if (!queues.limiter.has(account)) return busy
    const viewer = {
      database: argv.database,
      visibility: visibilityOf(account.user, aclCommands.called(`slotcast|${report.name}`), argv),
      seesNodes: rights.allow(account, aclCommands.called('info'), INFO),
    }
    const options = new Options(argv, report.first, [...report.optionNames, 'LOCAL'])
    const query = report.parse(options, viewer, argv)
    const local = options.text('LOCAL')
    if (options.error !== null) return options.error
    if (local !== null && !/^[\d,]*$/.test(local)) return syntaxError
    if (context.ports.directory.map().shards.size === 0) return noMap
    const bytes = argv.end - argv.start + globBytes(options.text('MATCH') ?? '')
    const leave = queues.limiter.take(account, bytes)
    const request = { context, session, position, report, query, viewer, leave }
    session.markWait(position, null)
    if (local === null) {
      const words = Array.from({ length: argv.count }, (_, i) => Buffer.from(argv.bytes(i)))
      new Collector(request, words, query.keys).begin()
    } else runFor(request, answerLocally(request, (local.match(/\d+/g) ?? []).map(Number)))
    return LATER
  }
}
