// What the layers outside the machine know of extents: the immutable files that hold the old entries of streams.

import type { Index, NodeId } from './types.ts'

export type ExtentName = {
  /** Its id and its checksum. Equal names mean equal bytes, on every node and in every shard. */
  readonly name: string
  /** Bytes of the file. */
  readonly size: number
}

/** A name is part of a path, so one from a peer or a directory is checked against this. */
export const EXTENT_NAME = /^[0-9a-f]{16}-[0-9a-f]{8}$/
/** For `slotcast recover`, in place of the names of all lost extents. */
export const ALL_EXTENTS = 'all'

/** The reads of commands may wait for those of a batch. */
const BATCH_FILES_MAX = 32

/** What a command needs of extents and is not in memory yet. It stays there until `release`. */
export abstract class PendingFetch {
  /** Whether the command should run again. */
  abstract get isReady(): boolean
  abstract release(): void
}

/** The payload of an entry, and where its commands begin: with their marks, and after them (replica/batch.ts). */
export type ScreenedBatch = {
  readonly payload: Buffer
  readonly marks: readonly number[]
  readonly starts: readonly number[]
}

/** Looks at a leader's next batch. `isCaughtUp`: all entries before it are applied. */
export interface BatchScreen<R> {
  /** @returns the replies to the commands that must stay out of the log, by position; null: ask again later */
  check(batch: ScreenedBatch, isCaughtUp: boolean): ReadonlyMap<number, R> | null
  /** Whether it is too early to ask again. A turn follows when that ends. */
  isWaiting(isCaughtUp: boolean): boolean
  /** Forgets the batch. */
  reset(): void
}

export type HeldExtents = { readonly extents: readonly ExtentName[]; release(): void }

/** The read of whole files. */
export type FilesRead = {
  /** The checked files; a text: why one cannot be read; null: they are being read or repaired. */
  poll(): readonly Buffer[] | string | null
  close(): void
}

/** Keeps the files of one replica in step with its snapshots. Callbacks may run at once. */
export interface ExtentKeeper {
  /** A snapshot at `index` has been cut, and names `extents`. */
  beginSnapshot(index: Index, extents: readonly ExtentName[]): void
  /** Calls `done` once `extents` are durable, or with the error of the disk. */
  whenWritten(extents: readonly ExtentName[], done: (error: Error | null) => void): void
  /** A snapshot begins to arrive. Its extents are kept until `receive`. @returns what ends that earlier */
  expect(index: Index): () => void
  /**
   * Copies what this node lacks of the `extents` of a snapshot that it has received.
   *
   * @param done gets whether all are durable here
   * @returns what ends it without a call of `done`
   */
  receive(
    from: NodeId,
    index: Index,
    extents: readonly ExtentName[],
    done: (isWhole: boolean) => void,
  ): () => void
  /** The extents of the snapshot that the log has recorded. Their files stay until `release`. */
  holdRecorded(): HeldExtents
  /** The entries that have met damage will not be replayed, so a start need not wait for the repair. */
  clearSuspects(): void
}

/** Cuts `extents` into batches that are copied together. Only a single file has more than `bytesMax`. */
export function batchesOf<T extends ExtentName>(extents: Iterable<T>, bytesMax: number): T[][] {
  const batches: T[][] = []
  let bytes = 0
  for (const extent of extents) {
    const last = batches.at(-1)
    bytes += extent.size
    if (last !== undefined && last.length < BATCH_FILES_MAX && bytes <= bytesMax) last.push(extent)
    else {
      batches.push([extent])
      bytes = extent.size
    }
  }
  return batches
}

export function sizeOfAll(extents: Iterable<ExtentName>): number {
  let bytes = 0
  for (const { size } of extents) bytes += size
  return bytes
}
