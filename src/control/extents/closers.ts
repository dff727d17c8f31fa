// Drives the closers of all shards on a node, by the memory of each node that holds one of those shards.

import { getOrMake } from '../../base/get-or-make.ts'
import { nodeOf } from '../../base/replica-id.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { MovingShard } from '../moves/ports.ts'
import { Closer } from './closer.ts'
import { MemoryPressure } from './memory-pressure.ts'
import type { ExtentPorts } from './ports.ts'

const LOOK_MS: Ms = 10
/** While no tail changes and nothing is to be closed. */
const RESTING_LOOK_MS: Ms = 250
/** Beside many streams, memory may be full with this part of the small files. */
const NEAR_FILES_SHARE = 2 / 3

export class Closers {
  /** Whether closing lags so that writers are slowed down, as of the last look. */
  isPacing = false
  readonly #ports: ExtentPorts
  readonly #extentBytes: number
  readonly #mayClose: (shard: ShardId) => boolean
  readonly #closers = new Map<ShardId, Closer>()
  readonly #pressures = new Map<NodeId, MemoryPressure>()
  /** The shards here that each node holds too, as of the last look. */
  #shared = new Map<NodeId, Closer[]>()
  /** Monotonic. */
  #lookAt: Ms = 0
  #restUntil: Ms = 0

  constructor(ports: ExtentPorts, extentBytes: number, mayClose: (shard: ShardId) => boolean) {
    this.#ports = ports
    this.#extentBytes = extentBytes
    this.#mayClose = mayClose
  }

  add(shard: MovingShard): void {
    const closer = new Closer(this.#ports, shard, this.#extentBytes, () => {
      this.#lookAt = 0
      this.#restUntil = 0
    })
    this.#closers.set(shard.replica.shard, closer)
  }

  remove(shard: ShardId): void {
    this.#closers.delete(shard)
  }

  /** Why small streams stay in this node's memory, for OOM replies; null: they need not. */
  get reachedLimit(): string | null {
    const page = '(docs/reference/many-streams.md)'
    for (const [node, { files }] of this.#pressures)
      if (files.count >= files.max)
        return `small streams cannot move to disk, because n${node} has reached its limit of ${files.max} small files ${page}`
    const own = this.#pressures.get(this.#ports.self)?.files
    if (own === undefined || own.count < own.max * NEAR_FILES_SHARE) return null
    return `it is near its limit of ${own.max} small files, with ${own.count} that each take memory ${page}`
  }

  lacksFiles(shard: ShardId): boolean {
    return this.#closers.get(shard)?.demand.lacksFiles === true
  }

  /** How fast commands may add data to `shard`. Infinity: they need not wait for the disk. */
  bytesPerMs(shard: ShardId): number {
    const { clock, isMemoryFull, memoryOf } = this.#ports
    if (!this.isPacing && !isMemoryFull(shard)) return Infinity
    const now = clock.monotonic()
    let least = Infinity
    for (const [node, pressure] of this.#pressures)
      if (this.#shared.get(node)?.includes(this.#closers.get(shard) as Closer))
        least = Math.min(least, pressure.bytesPerMs(now, memoryOf(node).isFull))
    return least
  }

  /** Runs at the end of every turn. */
  reconcile(now: Ms): void {
    if (now < this.#lookAt || this.#extentBytes === 0) return
    this.#lookAt = now + LOOK_MS
    let isBusy = false
    for (const closer of this.#closers.values()) isBusy = closer.survey() || isBusy
    if (!isBusy && now < this.#restUntil) return
    this.#restUntil = now + RESTING_LOOK_MS
    this.#assess(now)
    for (const [shard, closer] of this.#closers) {
      if (!closer.isLeader) continue
      if (this.#mayClose(shard)) closer.look(now)
      else this.#restUntil = 0
    }
  }

  #assess(now: Ms): void {
    const { self, map, isUp, memoryOf } = this.#ports
    this.#shared = new Map([[self, [...this.#closers.values()]]])
    for (const [shard, closer] of this.#closers) {
      closer.demand = { bytes: 0, isShort: false, lacksFiles: false }
      const { voters = [], learners = [] } = map().shard(shard)?.members ?? {}
      for (const node of new Set([...voters, ...learners].map(nodeOf)))
        if (node !== self && isUp(node)) getOrMake(this.#shared, node, () => []).push(closer)
    }
    for (const node of this.#pressures.keys())
      if (!this.#shared.has(node) || memoryOf(node).bytesMax === 0) this.#pressures.delete(node)
    this.isPacing = false
    for (const [node, closers] of this.#shared) {
      const memory = memoryOf(node)
      if (memory.bytesMax === 0) continue
      const pressure = getOrMake(this.#pressures, node, () => new MemoryPressure())
      pressure.assess(now, memory, closers)
      this.isPacing ||= pressure.bytesPerMs(now, false) < Infinity
    }
  }
}
