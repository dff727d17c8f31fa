// The nodes of the cluster, as the agent reads from them (broker/admin/backup.ts).

import { COMPACTED, NO_SNAPSHOT, NOT_LEADER } from '../../base/error-texts.ts'
import { OperationalError } from '../../base/errors.ts'
import {
  type Index,
  META_SHARD,
  type Ms,
  type NodeId,
  type ShardId,
  type Term,
} from '../../base/types.ts'
import type { BaseReply, EndReply, MapReply } from '../../broker/admin/backup.ts'
import { entryEnd } from '../../replica/backups/log-bytes.ts'
import { attempts } from '../../system/retry.ts'
import type { AgentPorts, NodeFailure } from './ports.ts'

/** Once a node has answered, the others have so long. A node that hangs must not hold up each round. */
const STRAGGLER_MS: Ms = 1_000
const PAUSE_MS: Ms = 250
/** Longer than an election. */
const READ_RETRIES = { deadlineMs: 4_000, startsAtFailure: true, pauseMs: PAUSE_MS }
/** Moves and repairs may take the whole rate of copies for a while. */
const STATE_RETRIES = { deadlineMs: 10 * 60_000, pauseMs: PAUSE_MS }
/** A node closes a snapshot that nobody has read for a minute. */
const KEEP_OPEN_MS: Ms = 20_000
const TERM_BYTES = 8

/** No node does what is asked now. */
export class Unavailable extends OperationalError {
  constructor(text: string) {
    super('PEER', text)
  }
}

type NodePorts = Pick<AgentPorts, 'ask' | 'seeds' | 'clock' | 'idle'>
/** Which replica is asked first. All shards of a node share its log, so one node reads less from disk than several. */
type Preference = 'leader' | 'follower' | 'lowest'
type Words = readonly (string | number)[]

export type LogPiece = { readonly termBefore: Term; readonly entries: Buffer }
/** A snapshot that `address` keeps open. */
export type OpenBase = BaseReply & { readonly address: string }

const isFailure = (answer: Buffer | NodeFailure): answer is NodeFailure => 'reason' in answer

export class Nodes {
  readonly #ports: NodePorts
  #map: MapReply | null = null
  /** Those that have answered last, with their own maps. */
  #up = new Map<NodeId, { readonly address: string; readonly map: MapReply }>()
  /** Why the others have not. */
  #absent: readonly NodeFailure[] = []

  constructor(ports: NodePorts) {
    this.#ports = ports
  }

  /** What each node that is up says of itself. */
  get maps(): readonly MapReply[] {
    return [...this.#up.values()].map(({ map }) => map)
  }

  /** Finds out which nodes are up. @returns the newest map. @throws OperationalError */
  async find(): Promise<MapReply> {
    const { seeds } = this.#ports
    // A seed stands for its node, since the address in the map may not be reachable from here.
    const named = (): string[] =>
      (this.#map?.nodes ?? [])
        .filter(({ id }) => !seeds.includes(this.#up.get(id)?.address ?? ''))
        .map(addressOf)
    const answers = await this.#askMaps([...new Set([...seeds, ...named()])])
    this.#learn(answers)
    const unasked = named().filter(address => !answers.has(address))
    return this.#learn(new Map([...answers, ...(await this.#askMaps(unasked))]))
  }

  /** @throws Unavailable if the shard has no leader that answers */
  async end(shard: ShardId): Promise<EndReply> {
    const { answer } = await this.#askAny(shard, ['END', shard], 'leader')
    return this.#facts(answer)
  }

  /** Whole entries from `from` on. @returns null: they are compacted. @throws Unavailable */
  async log(shard: ShardId, from: Index, to: Index): Promise<LogPiece | null> {
    const read = async (...words: Words): Promise<Buffer | null> => {
      const found = await this.#tryAll(shard, ['LOG', shard, from, ...words], 'lowest')
      if (!Array.isArray(found)) return found.answer
      if (found.some(isCompacted)) return null
      throw unavailable(shard, found, this.#absent)
    }
    const first = await read(to)
    if (first === null) return null
    const termBefore = Number(first.readBigUInt64LE())
    const pieces = [first.subarray(TERM_BYTES)]
    const end = entryEnd(first, TERM_BYTES) - TERM_BYTES
    // A large entry comes in pieces.
    for (let offset = first.length - TERM_BYTES; offset < end;) {
      const more = await read(from, offset)
      if (more === null) return null
      if (more.length === TERM_BYTES) throw new Unavailable(`entry ${shard}/${from} is cut short`)
      pieces.push(more.subarray(TERM_BYTES))
      offset += more.length - TERM_BYTES
    }
    return {
      termBefore,
      entries: pieces.length > 1 ? Buffer.concat(pieces) : (pieces[0] as Buffer),
    }
  }

  /** A replica's newest snapshot. @throws Unavailable */
  async base(shard: ShardId): Promise<OpenBase> {
    const { address, answer } = await this.#askAny(shard, ['BASE', shard], 'follower')
    return { ...this.#facts<BaseReply>(answer), address }
  }

  /** Has one replica take a snapshot with entry `wanted`, unless it has one. @returns null: it is not there yet */
  async newBase(shard: ShardId, wanted: Index): Promise<OpenBase | null> {
    for (const address of this.#replicas(shard, 'follower')) {
      const answer = await this.#ports.ask(address, ['BASE', shard, wanted])
      if (!isFailure(answer)) return { ...this.#facts<BaseReply>(answer), address }
      if (NO_SNAPSHOT.matches(answer.reason)) break
    }
    return null
  }

  /** The next bytes of a snapshot's state. @throws Unavailable */
  async state(shard: ShardId, { address, index }: OpenBase, offset: number): Promise<Buffer> {
    let failures: NodeFailure[] = []
    for await (const _ of attempts(this.#ports.clock, STATE_RETRIES)) {
      const answer = await this.#ports.ask(address, ['BASE', shard, index, offset])
      if (!isFailure(answer)) return answer
      failures = [answer]
      // The node waits for the rate of copies. It closes a snapshot when it restarts.
      if (!answer.reason.startsWith('TRYAGAIN')) break
    }
    throw unavailable(shard, failures)
  }

  /** Reads from a snapshot now and then, so that it outlasts a wait for the store. @returns what ends that */
  keepOpen(shard: ShardId, { address, index }: OpenBase): () => void {
    const { ask, idle } = this.#ports
    let isNeeded = true
    const touch = (): void => {
      if (!isNeeded) return
      void ask(address, ['BASE', shard, index, 0])
      void idle(KEEP_OPEN_MS).then(touch)
    }
    void idle(KEEP_OPEN_MS).then(touch)
    return () => {
      isNeeded = false
    }
  }

  /** Tells all nodes that are up. One that misses it keeps its last pins. */
  async pin(store: string, time: Ms, stored: ReadonlyMap<ShardId, Index>): Promise<void> {
    const words = ['PIN', store, time, ...[...stored].flat()]
    await Promise.all([...this.#up.values()].map(({ address }) => this.#ports.ask(address, words)))
  }

  /** Has the nodes that are up collect their garbage, which counts as used memory. */
  async collect(): Promise<void> {
    await Promise.all(
      [...this.#up.values()].map(({ address }) => this.#ports.ask(address, ['COLLECT'])),
    )
  }

  async #askMaps(addresses: readonly string[]): Promise<Map<string, Buffer | NodeFailure>> {
    const { ask, idle } = this.#ports
    const answers = new Map<string, Buffer | NodeFailure>(
      addresses.map(at => [at, { reason: '', text: `${at} does not answer`, isFinal: false }]),
    )
    const { promise: isLate, resolve } = Promise.withResolvers<unknown>()
    const all = addresses.map(async address => {
      const answer = await ask(address, ['MAP'])
      answers.set(address, answer)
      if (!isFailure(answer)) void idle(STRAGGLER_MS).then(resolve)
    })
    await Promise.race([Promise.all(all), isLate])
    return new Map(answers)
  }

  /** The first node that answers says which cluster it is. */
  #learn(answers: ReadonlyMap<string, Buffer | NodeFailure>): MapReply {
    const all = [...answers].flatMap(([address, answer]) =>
      isFailure(answer) ? [] : { address, map: JSON.parse(answer.toString()) as MapReply },
    )
    const own = all.filter(({ map }) => map.cluster === all[0]?.map.cluster)
    const [newest] = own.map(({ map }) => map).sort((a, b) => b.version - a.version)
    if (newest === undefined) {
      const failures = [...answers.values()].filter(isFailure)
      const final = failures.find(({ isFinal }) => isFinal)
      if (final !== undefined) throw new OperationalError('CONFIG', final.text)
      throw new Unavailable(failures.map(({ text }) => text).join('; '))
    }
    this.#up = new Map(own.toReversed().map(each => [each.map.self, each]))
    this.#absent = newest.nodes
      .filter(({ id }) => !this.#up.has(id))
      .flatMap(node => answers.get(addressOf(node)) ?? [])
      .filter(isFailure)
    this.#map = newest
    return newest
  }

  /** The addresses of the voters that are up, with the preferred ones first. */
  #replicas(shard: ShardId, preferred: Preference): string[] {
    const { voters = [], leader = 0 } = this.#map?.shards.find(({ id }) => id === shard) ?? {}
    const ids = [...voters.filter(id => id !== leader), leader]
    if (preferred === 'leader') ids.reverse()
    if (preferred === 'lowest') ids.sort((a, b) => a - b)
    return ids.flatMap(id => this.#up.get(id)?.address ?? [])
  }

  async #askAny(
    shard: ShardId,
    words: Words,
    preferred: Preference,
  ): Promise<{ address: string; answer: Buffer }> {
    const found = await this.#tryAll(shard, words, preferred)
    if (Array.isArray(found)) throw unavailable(shard, found, this.#absent)
    return found
  }

  /** Asks each replica in turn, for some seconds. @returns the last failures if none answers */
  async #tryAll(
    shard: ShardId,
    words: Words,
    preferred: Preference,
  ): Promise<{ address: string; answer: Buffer } | NodeFailure[]> {
    const { ask, clock } = this.#ports
    let failures: NodeFailure[] = []
    for await (const attempt of attempts(clock, READ_RETRIES)) {
      const cluster = this.#map?.cluster
      if (attempt > 1 && (await this.find()).cluster !== cluster) throw replaced()
      failures = []
      for (const address of this.#replicas(shard, preferred)) {
        const answer = await ask(address, words)
        if (!isFailure(answer)) return { address, answer }
        failures.push(answer)
      }
      if (failures.length > 0 && failures.every(isCompacted)) break
    }
    return failures
  }

  #facts<T extends { readonly cluster: string }>(answer: Buffer): T {
    const facts: T = JSON.parse(answer.toString())
    if (facts.cluster !== this.#map?.cluster) throw replaced()
    return facts
  }
}

function addressOf({ host, port }: MapReply['nodes'][number]): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

function replaced(): OperationalError {
  return new OperationalError('PEER', 'another cluster has taken the place of the one before')
}

function isCompacted({ reason }: NodeFailure): boolean {
  return COMPACTED.matches(reason)
}

function unavailable(
  shard: ShardId,
  failures: readonly NodeFailure[],
  absent: readonly NodeFailure[] = [],
): Unavailable {
  const others = failures.filter(({ reason }) => !NOT_LEADER.matches(reason))
  const why =
    others.length < failures.length
      ? 'it has no leader that answers. See `slotcast ctl health`'
      : others.map(({ text }) => text).join('; ') || 'none of its replicas is up'
  return new Unavailable(
    `${shard === META_SHARD ? 'the meta shard' : `shard ${shard}`} cannot be read: ${[why, ...absent.map(({ text }) => text)].join('; ')}`,
  )
}
