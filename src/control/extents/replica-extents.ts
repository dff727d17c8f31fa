// The extents of one replica: has them written and repaired, and removes their files (docs/internals/extents.md).
//
// A snapshot is committed only when all extents that it names are durable here. Once the log has recorded it, the sweep
// removes each file that it does not name, unless the state has got that extent since, another snapshot in the making
// names it, or a reader holds it. A start removes nothing, so a transfer that has broken off goes on with what it has.

import {
  type ExtentKeeper,
  type ExtentName,
  type HeldExtents,
  sizeOfAll,
} from '../../base/extent.ts'
import { nodeOf } from '../../base/replica-id.ts'
import { type Index, NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { HEADER, INDEX } from '../../machine/stream/extents/extent-file.ts'
import type { ExtentFiles, ExtentTable } from '../../machine/stream/extents/extent-table.ts'
import type { ExtentStore } from '../../storage/extent-store.ts'
import type { MovingShard } from '../moves/ports.ts'
import { hasApplied } from '../moves/step-proposer.ts'
import { CopyCheck } from './copy-check.ts'
import type { DownloadResult } from './download.ts'
import type { ExtentRepairs, RepairClient } from './extent-repairs.ts'
import type { ExtentWriter } from './extent-writer.ts'
import { LogSalvage } from './log-salvage.ts'
import type { ExtentPorts } from './ports.ts'

/** Snapshots that are not recorded yet: an own one, one that is installed, and one that arrives. */
const CANDIDATES_MAX = 3

/** The extents of a snapshot, and the table's serial when it was cut or received. */
type Manifest = { readonly extents: readonly Extent[]; readonly serial: number }
/** A snapshot that waits for its extents. Those that are not durable yet, the next one last. */
type Waiting<Done> = { readonly left: Extent[]; readonly done: Done }
type WrittenDone = (error: Error | null) => void
type Arrival = Waiting<(isWhole: boolean) => void> & {
  readonly from: NodeId
  readonly index: Index
  /** Those that only this snapshot needs. */
  readonly asked: Set<Extent>
  /** Those that it does without for now, because no replica that is up has them whole. */
  readonly excused: Set<Extent>
  /** Those that it has stopped waiting for, although they are damaged. */
  readonly flawed: Extent[]
  isCopying: boolean
  salvage: LogSalvage | null
  copyCheck: CopyCheck | null
}

export type FileSum = { readonly count: number; readonly bytes: number }

export type SharedParts = {
  readonly writer: ExtentWriter
  readonly repairs: ExtentRepairs
  isBacklogged(shard: ShardId): boolean
  /** Counts an extent that has come from a peer. */
  count(how: 'received' | 'repaired'): void
}

export class ReplicaExtents implements ExtentFiles, ExtentKeeper, RepairClient {
  readonly shard: ShardId
  readonly machine: Machine
  readonly table: ExtentTable
  /** Index of the snapshot that the log has recorded. */
  recordedIndex: Index = 0
  readonly #ports: ExtentPorts
  readonly #parts: SharedParts
  readonly #store: ExtentStore
  #replica: MovingShard['replica'] | null = null
  #recorded: Manifest = { extents: [], serial: 0 }
  readonly #candidates = new Map<Index, Manifest>()
  #taking: Waiting<WrittenDone> | null = null
  #arrival: Arrival | null = null
  /** The table's serial when a snapshot began to arrive whose list of extents is not complete yet. */
  #expectedAfter = Infinity
  /** Of the last snapshot that began to arrive. */
  #offeredIndex: Index = 0
  /** The extent at which the last copy check failed. The next one begins there, to fail as early. */
  #unsound: string | null = null
  /** The files from before a damaged snapshot. A peer's log may need them to rebuild the `flawed` extents. */
  #spared: { readonly flawed: readonly Extent[]; readonly release: () => void } | null = null
  #isSweepDue = false

  constructor(ports: ExtentPorts, parts: SharedParts, shard: ShardId, machine: Machine) {
    this.#ports = ports
    this.#parts = parts
    this.#store = ports.storage.extents
    this.shard = shard
    this.machine = machine
    this.table = machine.extents
  }

  /** The machine has the state of its snapshot, and has applied nothing yet. */
  start(replica: MovingShard['replica']): void {
    this.#replica = replica
    const { shard, table } = this
    const store = this.#store
    this.recordedIndex = this.#indexInLog
    this.#recorded = { extents: this.machine.namedExtents(), serial: table.serial }
    for (const extent of this.#recorded.extents) {
      if (store.isMarked(shard, extent.name, 'suspect')) table.suspects.add(extent)
      if (table.suspects.has(extent) || !this.#hasFile(extent)) table.noteFlaws(extent, [INDEX])
      else if (!this.#hasWhole(extent)) this.check(extent)
    }
    // The log has the entries of the others, so its replay writes them again.
    for (const name of store.filesOf(shard).keys())
      if (store.isMarked(shard, name, 'suspect') && !table.known.has(name))
        store.remove(shard, name)
  }

  /** The replica is broken, or has left this node. In that case its files go when that is durable. */
  stop(): void {
    this.table.files = null
    this.#taking?.done(new Error('the replica has stopped'))
    this.#arrival?.copyCheck?.cancel()
    for (const extent of this.table.known.values()) this.#forget(extent)
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    this.#noteRecord()
    if (this.#taking !== null) this.#checkTaking(this.#taking)
    if (this.#arrival !== null) this.#checkArrival(this.#arrival)
    if (
      this.#spared !== null &&
      (this.#ports.storage.full || !this.#awaitsAny(this.#spared.flawed))
    )
      this.#releaseSpared()
    if (this.#isSweepDue) this.#sweep()
  }

  // ── for the machine ─────────────────────────────────────────────────────────

  readNow({ name }: Extent, offset: number, length: number): Buffer {
    return this.#store.readNow(this.shard, name, offset, length)
  }

  added(extent: Extent): void {
    // A replay closes the same extents again.
    if (extent.flaws === null && this.#hasWhole(extent)) extent.image = null
    else this.#write(extent, extent.image as Buffer)
  }

  damaged(extent: Extent, isNews: boolean): void {
    const { shard } = this
    if (isNews)
      this.#ports.logger.warn({ shard, extent: extent.name }, 'an extent is damaged or missing')
    this.#arrival?.asked.delete(extent)
    this.#parts.repairs.want(this, extent, !isNews)
  }

  failed({ name }: Extent): void {
    this.#store.mark(this.shard, name, 'suspect')
  }

  isBacklogged(): boolean {
    return this.#parts.isBacklogged(this.shard)
  }

  // ── for snapshots ───────────────────────────────────────────────────────────

  beginSnapshot(index: Index, extents: readonly ExtentName[]): void {
    const candidates = this.#candidates
    candidates.delete(index)
    candidates.set(index, { extents: extents as readonly Extent[], serial: this.table.serial })
    if (candidates.size > CANDIDATES_MAX) candidates.delete(candidates.keys().next().value as Index)
  }

  whenWritten(extents: readonly ExtentName[], done: WrittenDone): void {
    this.#taking = { left: [...(extents as readonly Extent[])], done }
    this.#checkTaking(this.#taking)
  }

  expect(index: Index): () => void {
    this.#offeredIndex = index
    this.#expectedAfter = this.table.serial
    return () => {
      this.#expectedAfter = Infinity
    }
  }

  receive(
    from: NodeId,
    index: Index,
    extents: readonly ExtentName[],
    done: (isWhole: boolean) => void,
  ): () => void {
    this.#endArrival()
    this.beginSnapshot(index, extents)
    this.#expectedAfter = Infinity
    const left = (extents as readonly Extent[]).toReversed()
    const arrival: Arrival = {
      from,
      index,
      left,
      asked: new Set(),
      excused: new Set(),
      flawed: [],
      isCopying: false,
      salvage: null,
      copyCheck: null,
      done,
    }
    this.#arrival = arrival
    this.#checkArrival(arrival)
    return () => {
      if (this.#arrival === arrival) this.#endArrival()
    }
  }

  holdRecorded(): HeldExtents {
    this.#noteRecord()
    const { extents } = this.#recorded
    return { extents, release: this.table.hold(extents) }
  }

  clearSuspects(): void {
    for (const { name } of this.table.suspects) {
      this.#store.clearMarks(this.shard, name)
      this.#store.mark(this.shard, name, 'partial')
    }
  }

  released(): void {
    this.#isSweepDue = this.#recorded.serial > 0
  }

  /** A damaged extent does not hold up the snapshot: the one before names the same file. */
  #checkTaking({ left, done }: Waiting<WrittenDone>): void {
    const { writer } = this.#parts
    while (left.length > 0 && !writer.has(left.at(-1) as Extent)) left.pop()
    if (left.length > 0 && writer.failure === null) return
    this.#taking = null
    done(left.length > 0 ? writer.failure : null)
  }

  /** Asks for what a snapshot lacks, or refuses it. @returns whether it has asked */
  #beginCopy(arrival: Arrival): boolean {
    if (arrival.copyCheck?.result === null || arrival.salvage?.advance() === 'busy') return false
    const all = arrival.left.toReversed()
    const lacking = all.filter(each => each.image === null && !this.#hasFile(each))
    const bytes = sizeOfAll(lacking)
    const fits = bytes === 0 || bytes <= this.#ports.storage.freeBytes
    const hasRoom = fits || this.#makeRoom(arrival, lacking)
    if (hasRoom === null) return false
    if (!hasRoom) {
      this.#endArrival()
      arrival.done(false)
      return false
    }
    Object.assign(arrival, { isCopying: true, salvage: null })
    for (const extent of lacking) {
      if (extent.flaws === null) arrival.asked.add(extent)
      extent.flaws = new Set([INDEX])
    }
    for (const extent of all) if (!this.#hasWhole(extent)) this.check(extent)
    for (const extent of all.filter(({ flaws }) => flaws !== null)) {
      Object.assign(extent, { isLost: false, isLostForGood: false })
      this.#parts.repairs.cancel(extent)
      this.#parts.repairs.want(this, extent, false)
    }
    return true
  }

  /**
   * A voter may lack what the sender lacks, because the shard may need it for a majority. A new replica takes the
   * place of one that may have the last sound copy, so it may lack only what all have lost.
   */
  #checkArrival(arrival: Arrival): void {
    if (!arrival.isCopying && !this.#beginCopy(arrival)) return
    const { left, asked, excused, flawed, done } = arrival
    const { writer } = this.#parts
    const mayLack = (extent: Extent): boolean => extent.isLostForGood || excused.has(extent)
    const isHere = (extent: Extent): boolean =>
      !writer.has(extent) && (extent.flaws === null || mayLack(extent))
    while (left.length > 0 && isHere(left.at(-1) as Extent)) {
      const extent = left.pop() as Extent
      if (extent.flaws !== null) flawed.push(extent)
    }
    const next = left.at(-1)
    const hasFailed = writer.failure !== null || (next?.isLost === true && !mayLack(next))
    if (next !== undefined && !hasFailed) return
    const isSalvaged = next === undefined && this.#salvage(arrival, flawed)
    if (isSalvaged === null) return
    const isTaken = isSalvaged && !flawed.some(extent => writer.has(extent))
    // Their repairs go on.
    if (isTaken) asked.clear()
    if (isTaken && this.#awaitsAny(flawed)) this.#spareFiles(flawed)
    this.#endArrival()
    done(isTaken)
  }

  #awaitsAny(extents: readonly Extent[]): boolean {
    return extents.some(each => this.table.damaged.has(each) && !each.isLostForGood)
  }

  #spareFiles(flawed: readonly Extent[]): void {
    const sound = [...this.table.known.values()].filter(({ flaws }) => flaws === null)
    this.#spared ??= { flawed, release: this.table.hold(sound) }
  }

  #releaseSpared(): void {
    this.#spared?.release()
    this.#spared = null
  }

  /** @returns whether the log has given all that it has of `extents`; null: ask again */
  #salvage(arrival: Arrival, extents: readonly Extent[]): boolean | null {
    const { writer } = this.#parts
    if (extents.length === 0 || this.#replica === null) return true
    arrival.salvage ??= new LogSalvage(this.#replica, arrival.index, extents, this.#ports.schedule)
    const state = arrival.salvage.advance()
    if (state !== 'done') return state === 'busy' ? null : false
    const isWriting = [arrival.left, extents].some(list => list.some(each => writer.has(each)))
    return isWriting && writer.failure === null ? null : true
  }

  /** @returns whether no last copy depends on a replay of the log; null: ask again */
  #canDropLog(arrival: Arrival): boolean | null {
    const onlyInLog = [
      ...(arrival.salvage?.unreached() ?? []),
      ...arrival.left.filter(({ image }) => image !== null),
    ]
    arrival.copyCheck ??= new CopyCheck(this.#parts.repairs, this, onlyInLog, this.#unsound)
    this.#unsound = arrival.copyCheck.unsound
    return arrival.copyCheck.result
  }

  #endArrival(): void {
    this.#arrival?.copyCheck?.cancel()
    for (const extent of this.#arrival?.asked ?? []) {
      if (extent.isLostForGood) continue
      this.#parts.repairs.cancel(extent)
      this.#parts.writer.cancel(extent)
      this.table.noteSound(extent)
    }
    this.#arrival = null
  }

  /**
   * If only the files of the present state stand in the way, they go first. The snapshot is a later committed state, so
   * only the log may still need them, and a capped stream could otherwise never use more than half of the disk.
   *
   * @returns whether `lacking` fit; null: ask again
   */
  #makeRoom(arrival: Arrival, lacking: readonly Extent[]): boolean | null {
    if (this.#salvage(arrival, lacking) === null) return null
    const { logger, storage } = this.#ports
    const { shard, table } = this
    this.#releaseSpared()
    const bytes = sizeOfAll(lacking)
    const kept = new Set([arrival.left, ...table.holds].flat().map(({ name }) => name))
    const others = [...this.#store.filesOf(shard)].filter(([name]) => !kept.has(name))
    const room = others.reduce((sum, [, size]) => sum + size, storage.freeBytes)
    if (bytes > room) {
      logger.warn({ shard, bytes, room }, 'a snapshot cannot be received: its extents do not fit')
      return false
    }
    const canDrop = this.#canDropLog(arrival)
    if (canDrop === false)
      logger.warn(
        { shard, extent: this.#unsound },
        'a snapshot cannot be received: making room could lose a last copy',
      )
    if (canDrop !== true) return canDrop
    for (const [name] of others) {
      this.#store.remove(shard, name)
      const extent = table.known.get(name)
      if (extent?.image === null) extent.flaws = new Set([INDEX])
    }
    return true
  }

  // ── for repairs ─────────────────────────────────────────────────────────────

  peers(): readonly NodeId[] {
    const { map, self, isUp } = this.#ports
    const isGone = (node: NodeId): boolean => map().nodes.get(node)?.state === 'lost' && !isUp(node)
    const { voters = [], learners = [] } = map().shard(this.shard)?.members ?? {}
    const peers = new Set([this.#arrival?.from ?? NO_NODE, ...[...voters, ...learners].map(nodeOf)])
    return [...peers].filter(node => node !== self && node !== NO_NODE && !isGone(node))
  }

  downloaded(extent: Extent, result: DownloadResult): void {
    const { file, flaws, isBetter, exhausted, isFinal } = result
    const { shard } = this
    const { logger } = this.#ports
    if (file !== null && flaws.length === 0) {
      const isRepair = this.#arrival?.asked.delete(extent) !== true
      if (isRepair) logger.info({ shard, extent: extent.name }, 'an extent is repaired')
      this.#parts.count(isRepair ? 'repaired' : 'received')
      this.#write(extent, file)
      return
    }
    extent.isAnswered = isFinal
    const isLostForGood = this.isLastWord(result)
    const fields = { shard, extent: extent.name }
    if (isLostForGood && !extent.isLostForGood)
      logger.error(fields, 'an extent is damaged on all replicas')
    else if (!extent.isLost)
      logger.warn(
        fields,
        'an extent cannot be repaired yet: no replica that is up has a sound copy',
      )
    // A restart could not repeat the entries that have read it.
    if (!extent.isLost && this.#arrival === null) this.#ports.wantSnapshot(shard)
    Object.assign(extent, { isLost: true, isLostForGood })
    this.table.damaged.add(extent)
    const arrival = this.#arrival
    if (arrival !== null && exhausted.includes(arrival.from) && this.#isVoter)
      arrival.excused.add(extent)
    if (file === null) {
      this.table.replaceFlaws(extent, flaws)
      return
    }
    // The sound blocks can be read, although others are lost.
    const done = (): void => this.table.replaceFlaws(extent, flaws)
    this.#store.mark(shard, extent.name, 'partial')
    if (isBetter) this.#parts.writer.add({ shard, extent, bytes: file, done })
    else done()
  }

  /** Whether no replica can still get the extent of a download that has failed. */
  isLastWord({ isFinal, droppedAt }: DownloadResult): boolean {
    return isFinal && droppedAt === 0 && this.machine.lostExtent?.isAnswered !== false
  }

  /** The `number` of an `absent` answer. Not 0 while the log may have the extent, or the peer would give it up. */
  absentAt(name: string): Index {
    const replica = this.#replica
    const hasRest = replica !== null && !hasApplied(replica, replica.durableIndex)
    if (!this.table.known.has(name)) return this.recordedIndex || Number(hasRest)
    // Learners, and replicas that no peer can repair, wait for final answers themselves.
    if (!hasRest || this.machine.lostExtent?.isAnswered === true || !this.#isVoter) return 0
    return Number(this.#offeredIndex > replica.applied)
  }

  /** Has the file checked, and repaired if need be. Commands read it meanwhile. */
  check(extent: Extent): void {
    if (extent.flaws === null) this.table.noteFlaws(extent, [HEADER])
  }

  get #isVoter(): boolean {
    const { map, self } = this.#ports
    return map().shard(this.shard)?.voters.includes(self) === true
  }

  /** Commands read the image until the file is durable. */
  #write(extent: Extent, image: Buffer): void {
    extent.image = image
    this.table.noteSound(extent)
    this.#parts.repairs.cancel(extent)
    this.#arrival?.asked.delete(extent)
    const done = (): void => {
      extent.image = null
      this.#store.clearMarks(this.shard, extent.name)
    }
    this.#parts.writer.add({ shard: this.shard, extent, bytes: image, done })
  }

  // ── the sweep ───────────────────────────────────────────────────────────────

  get #indexInLog(): Index {
    return this.#ports.storage.find(this.shard)?.state.snapshot?.meta.index ?? 0
  }

  #noteRecord(): void {
    const index = this.#indexInLog
    if (index === this.recordedIndex) return
    const manifest = this.#candidates.get(index)
    this.recordedIndex = index
    for (const other of this.#candidates.keys()) if (other <= index) this.#candidates.delete(other)
    // Without its manifest all files stay until the next snapshot.
    this.#recorded = manifest ?? { extents: [...this.table.known.values()], serial: 0 }
    this.#isSweepDue = manifest !== undefined
  }

  /** The lists of readers, and of the snapshots in the making that are later than `index`. */
  #inUseAfter(index: Index): (readonly Extent[])[] {
    const later = [...this.#candidates].filter(([other]) => other > index)
    return [...later.map(([, { extents }]) => extents), ...this.table.holds]
  }

  /** The files that a snapshot at `index` with the extents `named` would free, also those from before the start. */
  unneeded(index: Index, named: ReadonlySet<Extent>): FileSum {
    const files = this.#store.filesOf(this.shard)
    const { known } = this.table
    const sum = { count: 0, bytes: 0 }
    if (files.size <= named.size && known.size <= named.size) return sum
    const inUse = new Set(this.#inUseAfter(index).flat())
    const add = (extent: Extent | undefined, size: number): void => {
      if (extent !== undefined && (named.has(extent) || inUse.has(extent))) return
      sum.count += 1
      sum.bytes += size
    }
    for (const [name, size] of files) add(known.get(name), size)
    for (const extent of known.values())
      if (extent.image !== null && !files.has(extent.name)) add(extent, extent.size)
    return sum
  }

  /** Changes when `unneeded` may have another result without a new entry. */
  get revision(): string {
    const { size } = this.#store.filesOf(this.shard)
    return `${size} ${this.#store.isMeasured} ${this.recordedIndex} ${this.#candidates.size} ${this.table.holds.size}`
  }

  /** Removes what the recorded snapshot does not need. That includes what a broken transfer has left. */
  sweepNow(): void {
    if (this.#expectedAfter === Infinity) this.#sweep()
  }

  #sweep(): void {
    const { shard, table } = this
    const serial = Math.min(this.#recorded.serial, this.#expectedAfter)
    const named = new Set([this.#recorded.extents, ...this.#inUseAfter(0)].flat())
    this.#isSweepDue = false
    for (const extent of table.known.values()) {
      if (extent.serial > serial || named.has(extent)) continue
      this.#forget(extent)
      this.#store.clearMarks(shard, extent.name)
    }
    for (const name of this.#store.filesOf(shard).keys())
      if (!table.known.has(name)) this.#store.remove(shard, name)
  }

  #forget(extent: Extent): void {
    // A cancelled write removes its file, which the successor of a broken machine needs.
    if (!this.machine.isBroken) this.#parts.writer.cancel(extent)
    this.#parts.repairs.cancel(extent)
    this.table.forget(extent)
  }

  #hasWhole(extent: Extent): boolean {
    return this.#hasFile(extent) && !this.#store.isMarked(this.shard, extent.name, 'partial')
  }

  #hasFile({ name, size }: Extent): boolean {
    return (this.#store.sizeOf(this.shard, name, size) ?? 0) >= size
  }
}
