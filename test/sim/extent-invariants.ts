// The invariants of extents (docs/internals/extents.md), checked against what the fake disks really hold.
//
//   extent-kept       each extent that a state names is durable, in memory, or known to be damaged
//   snapshot-whole    each that the recorded snapshot names is durable at all times, and sound after a crash
//   transfer-whole    none is removed while a snapshot that names it is being sent
//   ack-whole         a replica acknowledges a snapshot only with all its extents that a running replica has
//   bounded           the cache and the unwritten images stay within their bounds
//   nothing-held      at rest nothing is pinned, held or unwritten
//   foreseen          commands whose forecasts are exact read next to nothing at once
//   swept             after a snapshot the directory has exactly the files that the state names
//
// invariants.ts compares the bytes of states, with their extents' names. The checkers find entries that come back.

import type { ExtentKeeper, ExtentName } from '../../src/base/extent.ts'
import type { Metrics } from '../../src/base/metrics.ts'
import type { Index, NodeId, ShardId } from '../../src/base/types.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Extent } from '../../src/machine/stream/extents/extent.ts'
import { flawsOf } from '../../src/machine/stream/extents/extent-file.ts'
import { Node } from '../../src/node/node.ts'
import type { FakeDisk } from './fake-disk.ts'
import { fail, InvariantFailure } from './findings.ts'
import type { Invariants } from './invariants.ts'
import type { Knobs, Part } from './knobs.ts'

export const EXTENTS_DIR = '/data/extents'
/** Full extents at which a follower stops applying. Beyond them: the one that passes the bound, and downloads. */
const UNWRITTEN_MAX = 8
const UNWRITTEN_BEYOND = 4

/** Share of the pieces that may be read at once. */
const UNFORESEEN_MAX = 1 / 1_000
/** Scripts, transactions and the tasks of leases and work queues may read what no forecast sees. */
const INEXACT: readonly Part[] = ['scripts', 'pairs', 'anyone', 'jobs', 'job-service']
/** The checks cannot know the size of an extent before a state has named it. */
const LARGEST_AT_FIRST = 1024

/** Counters of nodes, and their names in the summary. */
const COUNTED: Readonly<Record<string, string>> = {
  snapshot_extents_received_total: 'extents received',
  extents_repaired_total: 'extents repaired',
}

export function fileOf(shard: ShardId, { name }: ExtentName): string {
  return `${shard}-${name}.ext`
}

/** What the checks need of cluster.ts. */
type SimNode = {
  readonly id: NodeId
  readonly node: Node | null
  readonly disk: FakeDisk
  readonly diskTroubled: boolean
  readonly metrics: Metrics
}
type Cluster = {
  readonly knobs: Knobs
  readonly invariants: Invariants
  readonly machines: readonly SimNode[]
}

/** One replica in one life of its node. */
type Watched = {
  readonly shard: ShardId
  readonly machine: Machine
  readonly transfers: Set<readonly ExtentName[]>
  /** Changes whenever there is something new to check. */
  mark: string
}

export class ExtentInvariants {
  readonly #cluster: Cluster
  readonly #watched = new WeakMap<object, Watched>()
  /** What each snapshot names, by shard and index. */
  readonly #manifests = new Map<string, readonly ExtentName[]>()
  /** The shards that have named each extent. */
  readonly #homes = new Map<string, Set<ShardId>>()
  readonly #damaged = new Set<NodeId>()
  #largest = LARGEST_AT_FIRST

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** An extent of node `id` was damaged or removed from outside. */
  damaged(id: NodeId): void {
    this.#damaged.add(id)
  }

  /** Whether the node may lack extents. One with a full disk removes them to make room for a snapshot. */
  mayLack({ id, diskTroubled }: SimNode): boolean {
    return diskTroubled || this.#damaged.has(id) || this.#cluster.invariants.isWorn(id)
  }

  /** Looks at what an event of `host` may have changed. */
  check(host: SimNode): void {
    const { node } = host
    // Earlier builds have no extents.
    if (node?.extents === undefined || this.#cluster.invariants.isMute) return
    for (const { shard, machine } of node.replicas()) {
      if (!(machine instanceof Machine)) continue
      const watched = this.#watched.get(machine) ?? this.#watch(host, shard, machine)
      const { serial, known } = machine.extents
      if (serial === 0) continue
      const { storage, extents } = node
      const recorded = recordedIndex(node, shard)
      const mark = `${serial} ${recorded} ${known.size} ${storage.extents.bytes} ${extents.writer.bytes}`
      if (watched.mark === mark) continue
      watched.mark = mark
      this.#checkFiles(host, watched, recorded)
    }
    this.#checkBounds(host, node)
  }

  /** The life of `host` ends, or the run does. */
  count(host: SimNode): void {
    const { counts } = this.#cluster.invariants
    const cache = host.node?.extents?.cache
    if (cache === undefined) return
    counts.add('extent pieces asked for', cache.counts.hits + cache.counts.misses)
    counts.add('extent pieces fetched', cache.counts.misses)
    counts.add('unforeseen reads', cache.counts.unforeseen)
    for (const [name, what] of Object.entries(COUNTED))
      counts.add(what, host.metrics.counters.get(name)?.value ?? 0)
  }

  /** The run ends. */
  countAll(): void {
    for (const host of this.#cluster.machines) this.count(host)
  }

  /** Whether all reads of this run must be foreseen. The writes that a move repeats have no forecast. */
  get isExact(): boolean {
    const { operator, workloads } = this.#cluster.knobs
    return operator === null && !INEXACT.some(part => workloads.has(part))
  }

  /** After `countAll`. */
  expectForeseen(): void {
    if (!this.isExact) return
    const { invariants } = this.#cluster
    const unforeseen = invariants.counts.get('unforeseen reads') ?? 0
    const all = invariants.counts.get('extent pieces asked for') ?? 0
    if (unforeseen > all * UNFORESEEN_MAX)
      throw new InvariantFailure(`foreseen: ${unforeseen} of ${all} pieces were read at once`)
  }

  /**
   * What does not hold yet on a node at rest that has taken its snapshots, or null.
   *
   * @param among only these paths count as left over
   */
  leftover(host: SimNode, among?: ReadonlySet<string>): string | null {
    const { id, node, disk } = host
    // The machines of an earlier build are of another class.
    if (!(node instanceof Node)) return null
    const { cache, writer } = node.extents
    if (cache.pinnedBytes + writer.bytes > 0)
      return `nothing-held: n${id} has ${cache.pinnedBytes} bytes pinned, ${writer.bytes} unwritten`
    const files = new Set(
      disk.hasDirectory(EXTENTS_DIR) ? disk.directory(EXTENTS_DIR).live.keys() : [],
    )
    for (const { shard, machine } of node.replicas()) {
      if (!(machine instanceof Machine)) continue
      if (machine.extents.holds.size > 0)
        return `nothing-held: n${id} holds files of shard ${shard}`
      // Without a scrubber, only a read or a start finds that a fault has removed a file.
      for (const extent of machine.namedExtents())
        if (!files.delete(fileOf(shard, extent)) && !this.#mayMiss(id))
          return `swept: n${id} lacks ${fileOf(shard, extent)}`
    }
    for (const file of files) if (among?.has(`${EXTENTS_DIR}/${file}`) === false) files.delete(file)
    return files.size === 0 ? null : `swept: n${id} keeps ${[...files].slice(0, 4)}`
  }

  #mayMiss(id: NodeId): boolean {
    return this.#damaged.has(id) && this.#cluster.knobs.storage.scrubMs === 0
  }

  #watch(host: SimNode, shard: ShardId, machine: Machine): Watched {
    const watched: Watched = { shard, machine, transfers: new Set(), mark: '' }
    this.#watched.set(machine, watched)
    this.#watchKeeper(host, watched, machine.keeper as ExtentKeeper)
    this.#countRewrites(machine)
    const { onBroken } = machine
    machine.onBroken = cause => {
      // On a sound disk a reload would hide a bug.
      if (!this.mayLack(host)) throw cause
      onBroken?.(cause)
    }
    if (this.mayLack(host)) return watched
    for (const extent of this.#manifestOf(shard, recordedIndex(host.node as Node, shard))) {
      const path = `${EXTENTS_DIR}/${fileOf(shard, extent)}`
      this.#cluster.invariants.counts.add('extents recovered')
      if (
        !isDurable(host, shard, extent) ||
        flawsOf(extent as Extent, host.disk.bytes(path)).length > 0
      )
        fail(host.id, shard, `snapshot-whole: came back without a sound ${extent.name}`)
    }
    return watched
  }

  #countRewrites(machine: Machine): void {
    const begin = machine.begin.bind(machine)
    machine.begin = (payload, ...rest) => {
      if (machine.extents.serial > 0 && payload.includes('slotcast.rewrite'))
        this.#cluster.invariants.counts.add('rewrites applied')
      begin(payload, ...rest)
    }
  }

  #watchKeeper(host: SimNode, { shard, transfers }: Watched, keeper: ExtentKeeper): void {
    const beginSnapshot = keeper.beginSnapshot.bind(keeper)
    const receive = keeper.receive.bind(keeper)
    const holdRecorded = keeper.holdRecorded.bind(keeper)
    keeper.beginSnapshot = (index, extents) => {
      this.#manifests.set(`${shard}/${index}`, extents)
      beginSnapshot(index, extents)
    }
    keeper.receive = (from, index, extents, done) =>
      receive(from, index, extents, isWhole => {
        const needed = isWhole ? extents.filter(each => !this.#isExcused(each as Extent)) : []
        if (!this.#damaged.has(host.id)) this.#expectDurable(host, shard, needed, 'ack-whole')
        // It has taken over the damage of its sender.
        if (isWhole && needed.length < extents.length) this.damaged(host.id)
        done(isWhole)
      })
    keeper.holdRecorded = () => {
      const held = holdRecorded()
      const named = [...this.#manifestOf(shard, recordedIndex(host.node as Node, shard))]
      transfers.add(named)
      const release = (): void => {
        transfers.delete(named)
        held.release()
      }
      return { extents: held.extents, release }
    }
  }

  /** Whether a repair has failed, and a fault explains that. */
  #isExcused(extent: Extent | undefined): boolean {
    if (extent?.isLost !== true) return false
    return extent.isLostForGood || this.#cluster.machines.some(host => this.mayLack(host))
  }

  #manifestOf(shard: ShardId, index: Index): readonly ExtentName[] {
    return this.#manifests.get(`${shard}/${index}`) ?? []
  }

  #checkFiles(host: SimNode, { shard, machine, transfers }: Watched, recorded: Index): void {
    const named = machine.namedExtents()
    const isOnlyOnDisk = ({ image, flaws }: Extent): boolean => image === null && flaws === null
    for (const extent of named) {
      this.#note(shard, extent)
      if (machine.extents.known.get(extent.name) !== extent)
        fail(host.id, shard, `extent-kept: ${extent.name} is named, and was forgotten`)
    }
    // A file that was removed from outside is missed only when it is read.
    if (this.#damaged.has(host.id)) return
    this.#expectDurable(host, shard, named.filter(isOnlyOnDisk), 'extent-kept')
    if (this.mayLack(host)) return
    const isSomewhere = ({ name }: ExtentName): boolean =>
      !this.#isExcused(machine.extents.known.get(name))
    const manifest = this.#manifestOf(shard, recorded)
    this.#expectDurable(host, shard, manifest.filter(isSomewhere), 'snapshot-whole')
    for (const sent of transfers)
      this.#expectDurable(host, shard, sent.filter(isSomewhere), 'transfer-whole')
  }

  #note(shard: ShardId, { name, size }: Extent): void {
    const homes = this.#homes.get(name) ?? new Set()
    if (homes.has(shard)) return
    this.#cluster.invariants.counts.add(homes.size === 0 ? 'extents closed' : 'extents moved')
    this.#homes.set(name, homes.add(shard))
    this.#largest = Math.max(this.#largest, size)
  }

  #expectDurable(
    host: SimNode,
    shard: ShardId,
    extents: readonly ExtentName[],
    rule: string,
  ): void {
    for (const extent of extents)
      if (!isDurable(host, shard, extent))
        fail(host.id, shard, `${rule}: ${extent.name} is not durable`)
  }

  #checkBounds({ id, diskTroubled }: SimNode, { extents: { cache, writer } }: Node): void {
    const { extentCacheBytes, extentBytes } = this.#cluster.knobs.storage
    if (extentCacheBytes > 0 && cache.bytes - cache.pinnedBytes > extentCacheBytes)
      fail(
        id,
        0,
        `bounded: the cache has ${cache.bytes} bytes, ${cache.pinnedBytes} of them pinned`,
      )
    // With a full disk it goes on, because a later entry may be the trim that frees it.
    if (diskTroubled || extentBytes === 0) return
    if (writer.bytes > UNWRITTEN_MAX * extentBytes + UNWRITTEN_BEYOND * this.#largest)
      fail(id, 0, `bounded: ${writer.bytes} bytes of extents are not written`)
  }
}

function recordedIndex({ storage }: Node, shard: ShardId): Index {
  return storage.find(shard)?.state.snapshot?.meta.index ?? 0
}

/** Whether the whole file is there now, and after any crash. */
function isDurable({ disk }: SimNode, shard: ShardId, extent: ExtentName): boolean {
  if (!disk.hasDirectory(EXTENTS_DIR)) return false
  const { live, durable } = disk.directory(EXTENTS_DIR)
  const file = fileOf(shard, extent)
  return live.has(file) && (durable.get(file)?.durableSize ?? 0) >= extent.size
}
