// The snapshot files of a node's shards. snapshot-file.ts has their format.
//
// A snapshot counts after two steps. Its file is complete, synced and has its name
// (SnapshotDraft.commit). Then a record in the log names it (Storage.write with `snapshot`). The file
// before it stays until that record is durable. So a crash leaves the old state or the new one (raft.md 5).
//
// A snapshot writes the tiles that no pack has yet into a new pack, and refers to the others. A pack is durable before
// the first snapshot that refers to it has its name, and stays until the removal of the last one is durable.

import type { Index, NodeId, ShardId } from '../base/types.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { asDiskError, type Disk, type DiskFile } from './disk.ts'
import { SnapshotDraft } from './snapshot-draft.ts'
import {
  checkSnapshotFile,
  type Pack,
  type Places,
  packName,
  parsePackName,
  parseSnapshotName,
  type SnapshotContent,
  SnapshotFile,
  snapshotName,
} from './snapshot-file.ts'

/** Tests lower these. */
export const packLimits = {
  /**
   * So many snapshots refer to a pack at most, so that damage which nobody has seen does not last. A snapshot also has
   * no more packs than this.
   */
  uses: 64,
  /** A larger pack is given up in steps during its last uses, since one long snapshot would leave a long log. */
  stepBytes: 16 * 1024 * 1024,
}
/**
 * The next snapshot does not refer to a pack of which the last one needs less than this share. The tiles of a pack
 * tend to die together, so a larger share would write many again just before their end.
 */
const NEEDED_SHARE_MIN = 1 / 4

export class SnapshotStore {
  readonly #disk: Disk
  readonly #directory: string
  readonly #nodeId: NodeId
  /** The complete and durable files of each shard, in order of index. */
  readonly #files = new Map<ShardId, SnapshotContent[]>()
  /** The packs that a snapshot has referred to, until they are removed. */
  readonly #packs = new Set<Pack>()
  /** For each snapshot that is being written, the packs that it may refer to. */
  readonly #held = new Set<ReadonlyMap<Pack, number>>()
  readonly #places: Places = new WeakMap()
  #lastPackNumber = 0

  constructor(disk: Disk, directory: string, nodeId: NodeId) {
    this.#disk = disk
    this.#directory = directory
    this.#nodeId = nodeId
  }

  /** Bytes of the states in all files, with the tiles in packs that are no longer needed. */
  get bytes(): number {
    return sumOf(this.#contents().map(ownBytesOf)) + sumOf([...this.#packs].map(pack => pack.bytes))
  }

  /** Like `bytes`, without those tiles. */
  get neededBytes(): number {
    const contents = this.#contents()
    const packs = new Map(contents.flatMap(content => [...content.packs]))
    return sumOf(contents.map(ownBytesOf)) + sumOf(packs.values())
  }

  /** The newest snapshot with a complete and durable file. The log may not name it yet. */
  newest(shard: ShardId): SnapshotMeta | null {
    return this.#files.get(shard)?.at(-1)?.meta ?? null
  }

  /** Whether there is a file of that index and term. */
  has(shard: ShardId, meta: SnapshotMeta): boolean {
    return this.#find(shard, meta) !== undefined
  }

  /** Bytes of a snapshot's state. 0: there is no such file. */
  size(shard: ShardId, meta: SnapshotMeta): number {
    return this.#find(shard, meta)?.size ?? 0
  }

  /**
   * Begins a snapshot. Call `append` for its parts, then `commit`, then record it in the log.
   *
   * @throws DiskError if the temporary file cannot be made
   */
  create(shard: ShardId, meta: SnapshotMeta): SnapshotDraft {
    const oldPacks = this.#usablePacks(shard)
    const draft = new SnapshotDraft(this.#disk, this.#directory, this.#nodeId, {
      shard,
      meta,
      oldPacks,
      newPack: this.#packOf(shard, this.#lastPackNumber + 1, 0),
      places: this.#places,
      ended: content => {
        this.#held.delete(oldPacks)
        if (content !== null) this.#add(content)
        for (const pack of content?.packs.keys() ?? []) pack.uses += 1
        if (this.#unneededPacks().length > 0) this.#settle()
      },
    })
    this.#held.add(oldPacks)
    return draft
  }

  /** Opens a snapshot for reading. The caller closes it. Null: there is no such file. */
  open(shard: ShardId, meta: SnapshotMeta): SnapshotFile | null {
    const content = this.#find(shard, meta)
    if (content === undefined) return null
    return new SnapshotFile(this.#disk, this.#path(shard, meta), content, this.#places)
  }

  /** Removes a shard's snapshots before `index`. Those that are open can still be read. */
  dropOlder(shard: ShardId, index: Index): void {
    this.#keep(shard, content => content.meta.index >= index)
  }

  /** Removes all snapshots of a shard. */
  dropAll(shard: ShardId): void {
    this.#keep(shard, () => false)
  }

  // For recovery:

  /**
   * Reads and verifies all files. Removes temporary ones and unneeded packs, and renames bad ones.
   *
   * @returns what was wrong, one line for each bad file
   */
  load(): readonly string[] {
    const names = this.#disk.list(this.#directory)
    const packs = this.#findPacks(names)
    const faults: string[] = []
    const damaged = new Set<ShardId>()
    for (const name of names) {
      const path = `${this.#directory}/${name}`
      if (name.endsWith('.tmp')) this.#disk.remove(path)
      const named = parseSnapshotName(name)
      if (named === null) continue
      const content = this.#check(path, packs.get(named.shard) ?? new Map())
      const isNamesake =
        typeof content !== 'string' &&
        content.shard === named.shard &&
        content.meta.index === named.index &&
        content.meta.term === named.term
      if (isNamesake) {
        this.#add(content)
        continue
      }
      faults.push(`${name}: ${typeof content === 'string' ? content : 'not what its name says'}`)
      damaged.add(named.shard)
      this.#disk.rename(path, `${path}.damaged`)
    }
    for (const [shard, ofShard] of packs) this.#clearAway(ofShard.values(), damaged.has(shard))
    this.#disk.syncDirectory(this.#directory)
    return faults
  }

  /** Shards that have files. */
  shards(): readonly ShardId[] {
    return [...this.#files.keys()]
  }

  /** Removes all files of a shard but that of `meta`. */
  keepOnly(shard: ShardId, meta: SnapshotMeta | null): void {
    this.#keep(
      shard,
      content => content.meta.index === meta?.index && content.meta.term === meta.term,
    )
  }

  /** The packs among the files, by shard and number. */
  #findPacks(names: readonly string[]): Map<ShardId, Map<number, Pack>> {
    const packs = new Map<ShardId, Map<number, Pack>>()
    for (const name of names) {
      const named = parsePackName(name)
      if (named === null) continue
      const { shard, number } = named
      const pack = this.#packOf(shard, number, this.#sizeOf(`${this.#directory}/${name}`))
      packs.set(shard, (packs.get(shard) ?? new Map<number, Pack>()).set(number, pack))
    }
    return packs
  }

  /** Removes the packs that no good snapshot needs. Those that a bad one may need are kept with it. */
  #clearAway(packs: Iterable<Pack>, isDamaged: boolean): void {
    for (const pack of packs) {
      if (this.#packs.has(pack)) continue
      if (isDamaged) this.#disk.rename(pack.path, `${pack.path}.damaged`)
      else this.#disk.removeLater(pack.path)
    }
  }

  #check(path: string, packs: ReadonlyMap<number, Pack>): SnapshotContent | string {
    let file: DiskFile | null = null
    let whole: SnapshotFile | null = null
    try {
      file = this.#disk.open(path, 'read')
      const content = checkSnapshotFile(file, packs)
      if (typeof content === 'string' || content.packs.size === 0) return content
      whole = new SnapshotFile(this.#disk, path, content, this.#places)
      whole.checkPacks()
      return content
    } catch (error) {
      return asDiskError(error).message
    } finally {
      file?.close()
      whole?.close()
    }
  }

  #packOf(shard: ShardId, number: number, bytes: number): Pack {
    this.#lastPackNumber = Math.max(this.#lastPackNumber, number)
    const path = `${this.#directory}/${packName(shard, number)}`
    return { number, path, bytes, uses: 0, isSuspect: false }
  }

  /** 0: the file is gone, or cannot be reached. */
  #sizeOf(path: string): number {
    try {
      return this.#disk.sizeOf(path)
    } catch (error) {
      asDiskError(error)
      return 0
    }
  }

  /** The packs that a shard's next snapshot may refer to, and up to where. It writes all other tiles again. */
  #usablePacks(shard: ShardId): Map<Pack, number> {
    const { uses, stepBytes } = packLimits
    const last = [...(this.#files.get(shard)?.at(-1)?.packs ?? [])]
    const usable = new Map<Pack, number>()
    for (const [pack, needed] of last.sort(([a], [b]) => b.number - a.number)) {
      const usesLeft = uses - Math.max(pack.uses, usable.size + 1)
      const step = Math.max(stepBytes, (2 * pack.bytes) / uses)
      // The part that earlier steps have given up does not count, or the last quarter would go at once.
      const isNeeded = needed >= Math.min(pack.bytes, (usesLeft + 1) * step) * NEEDED_SHARE_MIN
      if (usesLeft > 0 && isNeeded && !pack.isSuspect && this.#sizeOf(pack.path) >= pack.bytes)
        usable.set(pack, usesLeft * step)
    }
    return usable
  }

  #unneededPacks(): Pack[] {
    const users = [...this.#contents().map(({ packs }) => packs), ...this.#held]
    return [...this.#packs].filter(pack => !users.some(packs => packs.has(pack)))
  }

  /** Syncs the removals of snapshots, and then removes their packs. The next start repeats what a crash undoes. */
  #settle(): void {
    const unneeded = this.#unneededPacks()
    this.#disk.syncDirectoryLater(this.#directory, error => {
      if (error !== null) return
      for (const pack of unneeded) if (this.#packs.delete(pack)) this.#disk.removeLater(pack.path)
    })
  }

  #contents(): SnapshotContent[] {
    return [...this.#files.values()].flat()
  }

  #add(content: SnapshotContent): void {
    const { index, term } = content.meta
    const files = (this.#files.get(content.shard) ?? []).filter(
      other => other.meta.index !== index || other.meta.term !== term,
    )
    files.push(content)
    files.sort((a, b) => a.meta.index - b.meta.index || a.meta.term - b.meta.term)
    this.#files.set(content.shard, files)
    for (const pack of content.packs.keys()) this.#packs.add(pack)
  }

  #find(shard: ShardId, meta: SnapshotMeta): SnapshotContent | undefined {
    return this.#files
      .get(shard)
      ?.find(content => content.meta.index === meta.index && content.meta.term === meta.term)
  }

  #keep(shard: ShardId, isKept: (content: SnapshotContent) => boolean): void {
    const files = this.#files.get(shard)
    if (files === undefined) return
    const kept = files.filter(isKept)
    if (kept.length === files.length) return
    for (const content of files) {
      if (!isKept(content)) this.#disk.removeLater(this.#path(shard, content.meta))
    }
    if (kept.length === 0) this.#files.delete(shard)
    else this.#files.set(shard, kept)
    this.#settle()
  }

  #path(shard: ShardId, meta: SnapshotMeta): string {
    return `${this.#directory}/${snapshotName(shard, meta.index, meta.term)}`
  }
}

/** The bytes of a state that are not in packs. */
function ownBytesOf({ size, packs }: SnapshotContent): number {
  return size - sumOf(packs.values())
}

function sumOf(numbers: Iterable<number>): number {
  return [...numbers].reduce((sum, each) => sum + each, 0)
}
