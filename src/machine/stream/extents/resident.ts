// How much memory a stream will need on a node that closes extents (control/extents/closer.ts), for forecasts.

/** The default of cluster.storage.extent_bytes. */
const EXTENT_BYTES = 4 * 1024 * 1024
/** While memory is short, a stream is closed in this many extents, but none below this part of a full one. */
export const SHORT_PARTS = 16
/** Of a run with its extent (stored-run.ts). */
const RUN_BYTES = 512

/** The part of `bytes` of entries that leaves memory even while there is plenty of it. */
export function bytesToDisk(bytes: number): number {
  const closed = Math.max(0, Math.floor(bytes / EXTENT_BYTES) - 1)
  return closed * (EXTENT_BYTES - RUN_BYTES)
}

/** The same once memory is short. What stays is the rest that makes no whole extent. */
export function mostBytesToDisk(bytes: number, extentBytes: number = EXTENT_BYTES): number {
  if (extentBytes === 0) return 0
  const small = Math.min(Math.max(bytes, extentBytes) / SHORT_PARTS, extentBytes)
  // In a longer stream that rest depends on the moment.
  const rest = bytes < 2 * small ? bytes % small : small / 2
  return Math.floor(bytes - rest)
}
