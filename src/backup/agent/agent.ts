// The agent: copies the snapshots and logs of a cluster into a store (docs/internals/backup.md).
//
// It keeps no state of its own. Each round goes on from the newest point, whoever has written it.

import { OperationalError } from '../../base/errors.ts'
import type { Index, Ms, ShardId } from '../../base/types.ts'
import { attempts } from '../../system/retry.ts'
import { asDamage, Catalog, Damage } from '../store/catalog.ts'
import { type Base, type ShardRecord, sha256Of } from '../store/format.ts'
import { Nodes, type OpenBase, Unavailable } from './nodes.ts'
import { type Head, Overtaken, PointWriter } from './point-writer.ts'
import type { AgentPorts } from './ports.ts'
import { Round } from './round.ts'
import { uploadBase } from './upload-base.ts'

export type AgentOptions = {
  readonly isSparse: boolean
  /** No other agent writes to the store, so it need not refuse a second write of an object. */
  readonly isAlone: boolean
  /** A shard gets a new base when the log since its last one is larger than that base and this, or older than this. */
  readonly baseAfterBytes: number
  readonly baseAfterMs: Ms
}

const NO_HEAD: Head = { number: 0, point: null }
/** How often another agent may come first in one round. */
const RACES_MAX = 8
/** For a replica to write a snapshot. */
const SNAPSHOT_RETRIES = { deadlineMs: 10 * 60_000, pauseMs: 100 }
const NAME_DIGITS = 16

/** A new base beside a log without a gap. */
type Renewal = { readonly replaces: Base | null; readonly base: Base; readonly from: number }

export class Agent {
  /** Null until the first round has found the cluster. It changes if another cluster takes its place. */
  catalog: Catalog | null = null
  gaps = 0
  readonly #ports: AgentPorts
  readonly #options: AgentOptions
  readonly #nodes: Nodes
  #head = NO_HEAD
  #storedAt: Ms = 0
  /** The time of the oldest point. It stands for the age of a log that has no base. */
  #firstTime: Ms = 0
  readonly #renewals = new Map<ShardId, Renewal>()

  constructor(ports: AgentPorts, options: AgentOptions) {
    this.#ports = ports
    this.#options = options
    this.#nodes = new Nodes(ports)
  }

  /** The cluster's time up to which the store has all writes; 0: no round has succeeded. */
  get storedAt(): Ms {
    return this.#storedAt
  }

  /**
   * Stores all writes that were acknowledged before now.
   *
   * @param isWanted writes a point even if nothing has changed
   * @returns the cluster's time up to which the store has them
   * @throws OperationalError, or Refused for the backup of a newer build
   */
  async round(isWanted: boolean): Promise<Ms> {
    for (let left = RACES_MAX; ; left -= 1) {
      try {
        return await this.#round(isWanted)
      } catch (error) {
        if (!(error instanceof Overtaken)) throw error
        if (left === 0) throw new Unavailable('another agent writes each point first')
      }
    }
  }

  /**
   * Uploads the bases that are due, while rounds go on. The next round makes them count.
   *
   * @param isFull for all shards, so that later points need nothing that is in the store now
   * @returns whether there were any
   */
  async renewBases(isFull: boolean): Promise<boolean> {
    const { catalog } = this
    const { number, point } = this.#head
    if (catalog === null || point === null) return false
    const due = point.shards.filter(
      record => !this.#renewals.has(record.shard) && (isFull || this.#isDue(record, point.time)),
    )
    for (const { shard, last, base: replaces } of due) {
      // With this entry in it, the base needs nothing of the points so far.
      const open = await this.#newBase(shard, last)
      if (open.index === 0) continue
      const ports = { catalog, nodes: this.#nodes, random: this.#ports.random }
      const base = await uploadBase(ports, shard, open, replaces)
      if (catalog === this.catalog) this.#renewals.set(shard, { replaces, base, from: number + 1 })
    }
    return due.length > 0
  }

  async #newBase(shard: ShardId, wanted: Index): Promise<OpenBase> {
    for await (const _ of attempts(this.#ports.clock, SNAPSHOT_RETRIES)) {
      const open = await this.#nodes.newBase(shard, wanted)
      if (open !== null) return open
    }
    throw new Unavailable(`no replica of shard ${shard} takes a snapshot`)
  }

  #isDue({ base, logBytes, last }: ShardRecord, now: Ms): boolean {
    const { baseAfterBytes, baseAfterMs } = this.#options
    if (logBytes > Math.max(baseAfterBytes, base?.bytes ?? 0)) return true
    return last > (base?.index ?? 0) && now - (base?.time ?? this.#firstTime) > baseAfterMs
  }

  async #round(isWanted: boolean): Promise<Ms> {
    const { random, say } = this.#ports
    const { isSparse } = this.#options
    const map = await this.#nodes.find()
    const catalog = await this.#catalogOf(map.cluster, map.time)
    const writer = new PointWriter(catalog, await this.#readHead(catalog))
    this.#takeRenewals(writer)
    const pin = (stored: ReadonlyMap<ShardId, Index>): Promise<void> =>
      this.#nodes.pin(nameOf(catalog), this.#storedAt, stored)
    const onGap = (why: string): void => {
      this.gaps += 1
      say(`the backup gets a gap: ${why}`)
    }
    const ports = { catalog, nodes: this.#nodes, random, writer, isSparse, pin, onGap }
    try {
      this.#storedAt = await new Round(ports, map).run(map, isWanted)
      return this.#storedAt
    } finally {
      this.#head = writer.head
      const shards = isSparse ? [] : (writer.head.point?.shards ?? [])
      await pin(new Map(shards.map(({ shard, last }) => [shard, last])))
    }
  }

  /** A renewal stays until a point has it, or has another base in place of the one that it replaces. */
  #takeRenewals(writer: PointWriter): void {
    for (const [shard, { replaces, base, from }] of this.#renewals) {
      const record = writer.records.get(shard)
      if (record === undefined || record.base?.tag !== replaces?.tag) this.#renewals.delete(shard)
      else {
        writer.change(shard, { base, from: Math.max(from, record.from), logBytes: 0 })
        writer.hasNews = true
      }
    }
  }

  async #catalogOf(cluster: string, now: Ms): Promise<Catalog> {
    if (this.catalog?.cluster === cluster) return this.catalog
    const catalog = new Catalog(this.#ports.store, cluster)
    if (!this.#options.isAlone) await probe(catalog)
    const { first, newest } = await catalog.extent()
    this.#firstTime = (await catalog.firstComplete(first, newest, 1))?.time ?? now
    if (this.catalog !== null) this.#ports.say(`the cluster is a new one: ${catalog.location}`)
    this.catalog = catalog
    this.#head = NO_HEAD
    this.#storedAt = 0
    this.#renewals.clear()
    return catalog
  }

  /** Reads the newest point each time, since a round must not build on one that has been damaged or removed. */
  async #readHead(catalog: Catalog): Promise<Head> {
    // The last known point is listed too, to see that the store has not been emptied or replaced.
    const [newer] = (await catalog.numbersIn('points/', Math.max(0, this.#head.number - 1))).slice(
      -1,
    )
    const number = newer ?? (await catalog.newestAfter(0))
    const point = number === 0 ? null : await catalog.point(number).catch(asDamage)
    return { number, point: point instanceof Damage ? null : point }
  }
}

/** Nodes keep the pins of each store apart. */
function nameOf({ location }: Catalog): string {
  return sha256Of(Buffer.from(location)).slice(0, NAME_DIGITS)
}

/** Two agents would overwrite each other's points in a store that ignores `If-None-Match`. */
async function probe(catalog: Catalog): Promise<void> {
  const create = (): Promise<string> => catalog.create('probe', Buffer.from('Slotcast'))
  if ((await create()) === 'exists' || (await create()) === 'exists') return
  throw new OperationalError(
    'CONFIG',
    `${catalog.store.location} ignores If-None-Match, so two agents could damage the backup. If only one ever runs, add --single-agent`,
  )
}
