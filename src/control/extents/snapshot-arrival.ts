// Gets the extents of a snapshot that a replica receives, and decides whether it may replace the replica's log
// (docs/internals/extents.md).

import { sizeOfAll } from '../../base/extent.ts'
import type { Index, NodeId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { INDEX } from '../../machine/stream/extents/extent-file.ts'
import type { ExtentTable } from '../../machine/stream/extents/extent-table.ts'
import type { MovingShard } from '../moves/ports.ts'
import { CopyCheck } from './copy-check.ts'
import type { DownloadResult } from './download.ts'
import type { ExtentRepairs, RepairClient } from './extent-repairs.ts'
import type { ExtentWriter } from './extent-writer.ts'
import { LogSalvage } from './log-salvage.ts'
import type { ExtentPorts } from './ports.ts'

/** The extents of the replica that receives the snapshot. */
export interface ArrivalTarget extends RepairClient {
  readonly table: ExtentTable
  readonly replica: MovingShard['replica'] | null
  /** The extent at which the last copy check failed. The next one begins there, to fail as early. */
  unsound: string | null
  hasFile(extent: Extent): boolean
  hasWhole(extent: Extent): boolean
  check(extent: Extent): void
  isLastWord(result: DownloadResult): boolean
  releaseSpared(): void
}

export type OfferedSnapshot = {
  readonly from: NodeId
  readonly index: Index
  readonly extents: readonly Extent[]
  readonly done: (isTaken: boolean) => void
}

type Parts = { readonly writer: ExtentWriter; readonly repairs: ExtentRepairs }

export class SnapshotArrival {
  readonly snapshot: OfferedSnapshot
  /** The extents that only this snapshot needs. */
  readonly asked = new Set<Extent>()
  /** Those that it does without for now, because no replica that is up has them whole. */
  readonly excused = new Set<Extent>()
  /** Those that it has stopped waiting for, although they are damaged. */
  readonly flawed: Extent[] = []
  /** Those that are not durable yet, the next one last. */
  readonly #left: Extent[]
  readonly #ports: ExtentPorts
  readonly #parts: Parts
  readonly #target: ArrivalTarget
  #isCopying = false
  #salvage: LogSalvage | null = null
  #copyCheck: CopyCheck | null = null

  constructor(ports: ExtentPorts, parts: Parts, target: ArrivalTarget, snapshot: OfferedSnapshot) {
    this.#ports = ports
    this.#parts = parts
    this.#target = target
    this.snapshot = snapshot
    this.#left = snapshot.extents.toReversed()
  }

  /** @returns whether the snapshot is taken; null: ask again */
  advance(): boolean | null {
    return (this.#isCopying || this.#beginCopy()) && this.#finishCopy()
  }

  cancelCopyCheck(): void {
    this.#copyCheck?.cancel()
  }

  /** Gives up what only this snapshot has asked for. */
  end(): void {
    this.cancelCopyCheck()
    for (const extent of this.asked) {
      if (extent.isLostForGood) continue
      this.#parts.repairs.cancel(extent)
      this.#parts.writer.cancel(extent)
      this.#target.table.noteSound(extent)
    }
  }

  /** Asks for what the snapshot lacks. @returns whether that fits; null: ask again */
  #beginCopy(): boolean | null {
    if (this.#copyCheck?.result === null || this.#salvage?.advance() === 'busy') return null
    const target = this.#target
    const all = this.#left.toReversed()
    const lacking = all.filter(each => each.image === null && !target.hasFile(each))
    const bytes = sizeOfAll(lacking)
    const fits = bytes === 0 || bytes <= this.#ports.storage.freeBytes
    const hasRoom = fits || this.#makeRoom(lacking)
    if (hasRoom !== true) return hasRoom
    this.#isCopying = true
    this.#salvage = null
    for (const extent of lacking) {
      if (extent.flaws === null) this.asked.add(extent)
      extent.flaws = new Set([INDEX])
    }
    for (const extent of all) if (!target.hasWhole(extent)) target.check(extent)
    for (const extent of all.filter(({ flaws }) => flaws !== null)) {
      Object.assign(extent, { isLost: false, isLostForGood: false })
      this.#parts.repairs.cancel(extent)
      this.#parts.repairs.want(target, extent, false)
    }
    return true
  }

  /**
   * A voter may lack what the sender lacks, because the shard may need it for a majority. A new replica takes the
   * place of one that may have the last sound copy, so it may lack only what all have lost.
   */
  #finishCopy(): boolean | null {
    const { asked, excused, flawed } = this
    const left = this.#left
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
    if (next !== undefined) return hasFailed ? false : null
    const isTaken = this.#salvageLog(flawed) && !flawed.some(extent => writer.has(extent))
    // Their repairs go on.
    if (isTaken) asked.clear()
    return isTaken
  }

  /** @returns whether the log has given all that it has of `extents`; null: ask again */
  #salvageLog(extents: readonly Extent[]): boolean | null {
    const { writer } = this.#parts
    const { replica } = this.#target
    if (extents.length === 0 || replica === null) return true
    this.#salvage ??= new LogSalvage(replica, this.snapshot.index, extents, this.#ports.schedule)
    const state = this.#salvage.advance()
    if (state !== 'done') return state === 'busy' ? null : false
    const isWriting = [this.#left, extents].some(list => list.some(each => writer.has(each)))
    return isWriting && writer.failure === null ? null : true
  }

  /** @returns whether no last copy depends on a replay of the log; null: ask again */
  #canDropLog(): boolean | null {
    const target = this.#target
    const onlyInLog = [
      ...(this.#salvage?.unreached() ?? []),
      ...this.#left.filter(({ image }) => image !== null),
    ]
    this.#copyCheck ??= new CopyCheck(this.#parts.repairs, target, onlyInLog, target.unsound)
    target.unsound = this.#copyCheck.unsound
    return this.#copyCheck.result
  }

  /**
   * If only the files of the present state stand in the way, they go first. The snapshot is a later committed state, so
   * only the log may still need them, and a capped stream could otherwise never use more than half of the disk.
   *
   * @returns whether `lacking` fit; null: ask again
   */
  #makeRoom(lacking: readonly Extent[]): boolean | null {
    if (this.#salvageLog(lacking) === null) return null
    const { logger, storage } = this.#ports
    const { shard, table } = this.#target
    this.#target.releaseSpared()
    const bytes = sizeOfAll(lacking)
    const kept = new Set([this.#left, ...table.holds].flat().map(({ name }) => name))
    const others = [...storage.extents.filesOf(shard)].filter(([name]) => !kept.has(name))
    const room = others.reduce((sum, [, size]) => sum + size, storage.freeBytes)
    if (bytes > room) {
      logger.warn({ shard, bytes, room }, 'a snapshot cannot be received: its extents do not fit')
      return false
    }
    const canDrop = this.#canDropLog()
    if (canDrop === false)
      logger.warn(
        { shard, extent: this.#target.unsound },
        'a snapshot cannot be received: making room could lose a last copy',
      )
    if (canDrop !== true) return canDrop
    for (const [name] of others) {
      storage.extents.remove(shard, name)
      const extent = table.known.get(name)
      if (extent?.image === null) extent.flaws = new Set([INDEX])
    }
    return true
  }
}
