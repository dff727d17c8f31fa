// Keeps the slot cache up to date. One node at a time pushes the map. If the map seems to be wrong, another node is
// asked once. If that one knows more, it pushes the map from then on, because the first may be cut off.
//
// While a node pushes the map, a missing leader is normally not asked for: the node reports it as soon as there is one.
// The delay before each further attempt or question is random and grows, so that two thousand clients of a failed node
// ask the others over several seconds. Only one question is in flight, however many calls have no leader.

import type { ClientReadableStream, ServiceError } from '@grpc/grpc-js'
import {
  ClusterServiceService,
  type WatchTopologyResponse,
} from '../../gen/slotcast/v1/cluster_service.ts'
import type { Topology } from '../../gen/slotcast/v1/topology.ts'
import type { Credentials } from '../credentials.ts'
import type { RefusedError } from '../errors.ts'
import { dial } from '../session/dial.ts'
import { refusalOf } from '../session/refused.ts'
import { type Chance, fullJitter } from './backoff.ts'
import { askMap, reasonOf } from './seed-survey.ts'
import type { SlotCache } from './slot-cache.ts'

const WATCH_BASE_MS = 200
const WATCH_CAP_MS = 5_000
const TIMEOUT_DOUBLINGS = 3
/** Delay between two questions of one client. It grows with each. */
const ASK_BASE_MS = 250
const ASK_CAP_MS = 4_000
/** After this time without questions the delay starts again at its minimum. */
const ASK_FORGET_MS = 10_000
/** How long a client that is pushed the map waits before it asks: this long, and a random time up to the same again. */
const PUSHED_MS = 500

export type TopologyOptions = {
  readonly seeds: readonly string[]
  readonly credentials: Credentials
  /** How long a node may take to send its map. */
  readonly silenceMs: number
  readonly chance: Chance
}

type Source = { readonly address: string; end(): void }

export class TopologyWatch {
  readonly #options: TopologyOptions
  readonly #cache: SlotCache
  readonly #counts: { questions: number; watches: number }
  readonly #changed: () => void
  #watched: Source | null = null
  #watchTimer: NodeJS.Timeout | null = null
  #failures = 0
  #isAsking = false
  #asks = 0
  #hasAskFailed = false
  #askNotBefore = 0
  #askedAt = 0
  /** The last map of the node that pushes it. */
  #pushed: Topology | null = null
  #askTimer: NodeJS.Timeout | null = null
  #isClosed = false
  /** Why the last attempt to watch failed. */
  lastError: Error | null = null
  /** Why no node tells the map to this user; null: one does, or they fail for other reasons. */
  refusal: RefusedError | null = null

  /** @param changed called after each map that was accepted */
  constructor(
    options: TopologyOptions,
    cache: SlotCache,
    counts: { questions: number; watches: number },
    changed: () => void,
  ) {
    this.#options = options
    this.#cache = cache
    this.#counts = counts
    this.#changed = changed
  }

  start(): void {
    this.#isClosed = false
    this.#watch(this.#pick(''))
  }

  /** The node that pushes the map; empty if there is none. */
  get address(): string {
    return this.#watched?.address ?? ''
  }

  get #isPushed(): boolean {
    return this.#pushed !== null
  }

  /** A leader is missing, or seems to be wrong: asks one node, if possible not the one that pushes the map. */
  refresh(): void {
    if (this.#isClosed || this.#isAsking || this.#askTimer !== null) return
    const now = performance.now()
    if (now - this.#askedAt > ASK_FORGET_MS) this.#asks = 0
    const pushWaitMs = this.#isPushed ? PUSHED_MS * (1 + this.#options.chance()) : 0
    const wait = Math.max(this.#askNotBefore - now, pushWaitMs)
    if (wait <= 0) void this.#requestMap()
    else
      this.#askTimer = setTimeout(() => {
        this.#askTimer = null
        void this.#requestMap()
      }, wait)
  }

  /** Takes the map of a seed. If the node that should push the map has not sent any yet, another one is tried. */
  offer(topology: Topology): void {
    this.#take(topology)
    if (this.#cache.addresses.length > 0 && !this.#isPushed && this.#watched !== null)
      this.#lost(new Error(`${this.#watched.address} did not send the slot map`))
  }

  /** A connection to the node broke. If it pushes the map, another node is asked to do so. */
  suspect(address: string): void {
    if (this.#watched?.address === address)
      this.#lost(new Error('the node is suspected to be gone'))
  }

  /** Ends the watch until the next `start`. */
  close(): void {
    this.#isClosed = true
    this.#unwatch()
    if (this.#watchTimer !== null) clearTimeout(this.#watchTimer)
    if (this.#askTimer !== null) clearTimeout(this.#askTimer)
    this.#askTimer = null
  }

  #watch(address: string): void {
    this.#counts.watches += 1
    const client = dial(address, this.#options.credentials)
    const { path, responseDeserialize } = ClusterServiceService.watchTopology
    const stream: ClientReadableStream<WatchTopologyResponse> = client.makeServerStreamRequest(
      path,
      () => Buffer.alloc(0),
      responseDeserialize,
      {},
    )
    const source: Source = {
      address,
      end: () => {
        clearTimeout(first)
        stream.on('error', () => {})
        stream.cancel()
        client.close()
      },
    }
    const isOurs = (): boolean => this.#watched === source
    const lost = (error: Error): void => {
      if (isOurs()) this.#lost(error)
    }
    const first = setTimeout(
      () => lost(new Error(`${address} did not send the slot map`)),
      // A node may be overloaded, so each attempt has more time.
      this.#options.silenceMs * 2 ** Math.min(this.#failures, TIMEOUT_DOUBLINGS),
    )
    this.#watched = source
    stream.on('data', ({ topology }: WatchTopologyResponse) => {
      if (!isOurs() || topology === undefined) return
      clearTimeout(first)
      this.#failures = 0
      this.refusal = null
      this.#pushed = topology
      // If the map is still wrong after that, it is asked for again.
      if (this.#askTimer !== null) clearTimeout(this.#askTimer)
      this.#askTimer = null
      this.#take(topology)
    })
    stream.on('error', lost)
    stream.on('end', () => lost(new Error(`${address} ended the watch`)))
  }

  /** Undefined: the client has a slot map, or no attempt to get one has failed yet. */
  explainMissingMap(): string | undefined {
    if (this.#cache.addresses.length > 0 || this.lastError === null) return undefined
    return `no node has answered yet: ${reasonOf(this.lastError as ServiceError)}`
  }

  #unwatch(): void {
    this.#watched?.end()
    this.#watched = null
    this.#pushed = null
  }

  #lost(error: Error): void {
    const gone = this.#watched?.address ?? ''
    this.#unwatch()
    this.lastError = error
    this.refusal = refusalOf(error) ?? this.refusal
    if (this.#isClosed) return
    const wait = fullJitter(this.#failures, WATCH_BASE_MS, WATCH_CAP_MS, this.#options.chance)
    this.#failures += 1
    this.#watchTimer = setTimeout(() => {
      this.#watchTimer = null
      this.#watch(this.#pick(gone))
    }, wait)
  }

  async #requestMap(): Promise<void> {
    const { credentials, silenceMs, chance } = this.#options
    this.#counts.questions += 1
    this.#isAsking = true
    // The node that pushes the map may be the only one that can be reached from here.
    const asksWatched = this.#hasAskFailed && this.#isPushed
    const address = asksWatched ? this.address : this.#pick(this.address)
    let topology: Topology | undefined
    try {
      topology = await askMap(address, credentials, silenceMs)
      this.refusal = null
      this.#hasAskFailed = false
    } catch (error) {
      this.refusal = refusalOf(error as Error) ?? this.refusal
      this.#hasAskFailed = !asksWatched
    }
    this.#isAsking = false
    // All slots have a leader again, so the next question may be asked soon.
    const shards = topology?.shards ?? []
    const isWhole = shards.length > 0 && shards.every(({ leaderNodeId }) => leaderNodeId !== '')
    this.#asks = isWhole ? 0 : this.#asks + 1
    this.#askedAt = performance.now()
    // Half of the delay is fixed, so that random short delays cannot follow each other.
    const jitter = fullJitter(this.#asks, ASK_BASE_MS, ASK_CAP_MS, chance)
    this.#askNotBefore = this.#askedAt + ASK_BASE_MS / 2 + jitter
    if (this.#isClosed) return
    if (topology !== undefined) this.#takeAnswer(address, topology)
    else this.#changed()
  }

  #takeAnswer(address: string, topology: Topology): void {
    if (this.#pushed !== null && knowsMore(topology, this.#pushed)) {
      this.#unwatch()
      this.#watch(address)
    }
    this.#take(topology)
  }

  #take(topology: Topology): void {
    // A node that has not joined a cluster yet has no shards.
    if (topology.shards.length > 0 && this.#cache.replace(topology)) this.#changed()
  }

  /** Any known node, but not `other` if there is a choice. */
  #pick(other: string): string {
    const { seeds, chance } = this.#options
    const all = [
      ...new Set([...this.#cache.addresses, ...(this.#cache.addresses.length > 0 ? [] : seeds)]),
    ]
    // The map may have addresses that cannot be reached from here, so seeds are tried after failures.
    const pool = this.#failures > 2 ? [...new Set([...all, ...seeds])] : all
    const others = pool.filter(address => address !== other)
    const from = others.length > 0 ? others : pool
    return from[Math.floor(chance() * from.length)] ?? (seeds[0] as string)
  }
}

function knowsMore(one: Topology, other: Topology): boolean {
  if (one.configEpoch !== other.configEpoch) return one.configEpoch > other.configEpoch
  const leaders = ({ shards }: Topology): number =>
    shards.filter(({ leaderNodeId }) => leaderNodeId !== '').length
  return leaders(one) > leaders(other)
}
