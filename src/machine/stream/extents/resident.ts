// How much memory a stream will need on a node that closes extents (control/extents/closer.ts), for forecasts.

/** The default of cluster.storage.extent_bytes. */
const EXTENT_BYTES = 4 * 1024 * 1024
/** An extent below this part of a full one is small. */
export const SMALL_PARTS = 16
export const SMALL_FILE_BYTES = EXTENT_BYTES / SMALL_PARTS
const FILE_BYTES_MIN = 16 * 1024
/** A file takes about 1 KiB of memory, so small ones may take a quarter of the data limit. */
const LIMIT_BYTES_PER_FILE = 4 * 1024
/** Each start, snapshot and copy of a replica goes through all files. */
const SMALL_FILES_MAX = 100_000
/** Of a run with its extent (stored-run.ts). */
const RUN_BYTES = 512

/** The part of `bytes` of entries that leaves memory even while there is plenty of it. */
export function bytesToDisk(bytes: number): number {
  const closed = Math.max(0, Math.floor(bytes / EXTENT_BYTES) - 1)
  return closed * (EXTENT_BYTES - RUN_BYTES)
}

/** The same once memory is short. */
export function mostBytesToDisk(bytes: number, extentBytes: number = EXTENT_BYTES): number {
  if (extentBytes === 0 || bytes < leastTailBytes(extentBytes)) return 0
  return Math.max(0, Math.floor(bytes - Math.ceil(bytes / EXTENT_BYTES) * RUN_BYTES))
}

/** Sealed blocks with fewer bytes are not worth a file. */
export function leastTailBytes(extentBytes: number): number {
  return Math.min(FILE_BYTES_MIN, Math.ceil(extentBytes / SMALL_PARTS))
}

/** The most small extents of a node with the data limit `memoryBytes`. */
export function smallFilesMax(memoryBytes: number): number {
  return Math.min(SMALL_FILES_MAX, Math.ceil(memoryBytes / LIMIT_BYTES_PER_FILE))
}
