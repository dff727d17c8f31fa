// One node stays sick while the others are well, and every shard must go on taking writes.
//
// The faults of the nemesis end by themselves, so they hide a shard that only waits for their end. A sickness lasts
// until writes have succeeded. Then it may pass to another node, whose predecessor has had no time to recover.

import { nodeOf } from '../../src/base/replica-id.ts'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId, ShardId } from '../../src/base/types.ts'
import { Client } from './client.ts'
import type { Cluster } from './cluster.ts'
import { isUncached, type Sickness } from './knobs.ts'
import type { Prng } from './prng.ts'
import type { Us } from './scheduler.ts'

const SECOND: Us = 1_000_000
const WRITE_WITHIN: Us = 10 * SECOND
/** A node notices its sickness in this time. Writes before that prove little. */
const NOTICED_WITHIN: Us = 2.5 * SECOND
const PROBE_EVERY: Us = SECOND / 2
const PROBER = 2_900
const KEYS_TRIED = 200

export class SickNodes {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #fragile: readonly NodeId[]
  #probers = 0
  #last: NodeId = 0

  constructor(cluster: Cluster, prng: Prng, fragile: readonly NodeId[]) {
    this.#cluster = cluster
    this.#prng = prng
    this.#fragile = fragile
  }

  /** Makes a node sick, expects writes, and cures it. */
  suffer({ kind }: Sickness): void {
    const cluster = this.#cluster
    const machine = cluster.machine(this.#pickNext())
    const { id, disk } = machine
    if (machine.destroyed || cluster.map.removed.has(id)) return
    cluster.scheduler.tell(id, `stays sick: ${kind}`)
    let keepSick = (): void => {}
    if (kind === 'down') {
      machine.abandoned = true
      cluster.crash(id, 'kill')
    } else if (kind === 'full-disk') {
      machine.diskTroubled = true
      const room = this.#prng.pick([0, 5_000, 50_000])
      // Another program takes whatever the node frees.
      keepSick = () => {
        disk.faults.quotaBytes = Math.min(disk.faults.quotaBytes, disk.usedBytes() + room)
      }
    } else {
      const ms = kind === 'hung-disk' ? Infinity : this.#drawLatency()
      disk.faults.latency = () => ms
    }
    this.#expectWrites(`n${id} is sick (${kind})`, keepSick)
    cluster.invariants.counts.add(`sick: ${kind}`)
    cluster.scheduler.tell(id, 'is cured')
    machine.abandoned = false
    machine.mendDisk()
    cluster.start(id)
  }

  /** Without a real cache each command reads its blocks again, so a disk that still may lead could not keep up. */
  #drawLatency(): number {
    const { raft, storage } = this.#cluster.knobs
    const ms = this.#prng.logBetween(100, 3_000)
    const slowMs = (raft.electionTicks / 5 + 2) * raft.tickMs
    return isUncached(storage) ? Math.max(ms, slowMs) : ms
  }

  /** Mostly neither the last one nor a fragile one, so that the shard depends on those. */
  #pickNext(): NodeId {
    const all = this.#dispensable()
    const sound = all.filter(id => id !== this.#last && !this.#fragile.includes(id))
    this.#last = this.#prng.pick(sound.length > 0 && this.#prng.chance(0.8) ? sound : all)
    return this.#last
  }

  /** Nodes whose death would leave every shard a majority. */
  #dispensable(): readonly NodeId[] {
    const { knobs, nodes } = this.#cluster
    const isWhole = (id: NodeId): boolean => {
      const { node, wiped, isReady } = this.#cluster.machine(id)
      return !wiped && isReady && [...(node?.replicas() ?? [])].every(each => !each.isDamaged)
    }
    return knobs.operator === null && this.#fragile.every(isWhole) ? nodes : this.#fragile
  }

  #expectWrites(why: string, keepSick: () => void): void {
    const { scheduler } = this.#cluster
    const logEnds = new Map<ShardId, number>()
    for (const { shard, raft } of this.#replicas())
      logEnds.set(shard, Math.max(logEnds.get(shard) ?? 0, raft.lastIndex))
    const noticedAt = scheduler.now + NOTICED_WITHIN
    /** When the open write to each shard began. */
    const open = new Map<ShardId, { since: Us; client: Client }>()
    for (const [shard, key] of this.#keys()) {
      const client = this.#prober()
      const write = (): void => {
        const since = scheduler.now
        open.set(shard, { since, client })
        const task = { args: ['SET', key, 'v'], key, producer: null, repeatable: true, block: 0 }
        client.begin(task, () => {
          if (since >= noticedAt) open.delete(shard)
          else {
            open.set(shard, { since: scheduler.now, client })
            scheduler.after(PROBE_EVERY, 0, 'probe', write)
          }
        })
      }
      write()
    }
    while (open.size > 0) {
      keepSick()
      scheduler.runUntil(scheduler.now + SECOND / 10)
      for (const [shard, { since, client }] of open)
        if (scheduler.now - since <= WRITE_WITHIN) continue
        else if (this.#awaitsOnlyCopy(shard, logEnds.get(shard) ?? 0)) open.delete(shard)
        else
          throw new Error(
            `no liveness: shard ${shard} takes no write for ${WRITE_WITHIN / SECOND} s while ${why}; answers: ${[...client.errors].join(' ')}`,
          )
    }
  }

  #replicas(but: NodeId = 0) {
    return this.#cluster.machines.flatMap(({ id, node }) =>
      id === but ? [] : [...(node?.replicas() ?? [])],
    )
  }

  /** Whether an entry from before the sickness needs a block that only the sick node has. No replica can fail it. */
  #awaitsOnlyCopy(shard: ShardId, logEnd: number): boolean {
    const others = this.#replicas(this.#last).filter(each => each.shard === shard)
    const waiting = others.filter(({ machine, applied }) => machine.lostExtent && applied <= logEnd)
    const leader = others.find(({ isLeader }) => isLeader)
    const awaits =
      waiting.length === others.length ||
      (others.length === 2 && waiting.some(each => leader && this.#keepsLastCopy(each, leader)))
    if (awaits) this.#cluster.invariants.counts.add('stopped for the only sound copy')
    return awaits
  }

  /** Whether `follower` needs a snapshot that would replace its log's copy of an extent that `leader` has lost. */
  #keepsLastCopy(follower, leader): boolean {
    const logOf = ({ id, shard }) => this.#cluster.machine(nodeOf(id)).node.storage.shard(shard)
    if (follower.raft.lastIndex + 1 >= logOf(leader).firstIndex()) return false
    const lost = leader.machine.damagedExtents().filter(({ isLost }) => isLost)
    const { scheduler } = this.#cluster
    const { process } = this.#cluster.machine(nodeOf(follower.id))
    for (let index = follower.applied; index <= follower.durableIndex;) {
      let entries = null
      process.run(() => {
        entries = follower.durableEntries(index, follower.durableIndex, 1024 * 1024)
      })
      if (entries === null) scheduler.step()
      else if (entries.length === 0) break
      for (const { data } of entries ?? [])
        if (lost.some(({ id }) => Buffer.from(data).includes(id))) return true
      index += entries?.length ?? 0
    }
    return false
  }

  #prober(): Client {
    this.#probers += 1
    const id = PROBER + this.#probers
    const client = new Client(this.#cluster, this.#prng.fork(`prober${id}`), id)
    client.retryTimeout = Infinity
    client.answerWithin = 2 * SECOND
    this.#cluster.onDeath.push(node => client.lost(node))
    return client
  }

  /** A key of each shard, unless it has very few slots. */
  #keys(): ReadonlyMap<ShardId, string> {
    const keys = Array.from({ length: KEYS_TRIED }, (_, i) => `probe:${i}`)
    return new Map(keys.map(key => [this.#cluster.map.ownerOf(slotOf(Buffer.from(key))), key]))
  }
}
