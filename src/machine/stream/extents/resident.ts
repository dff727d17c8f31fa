// How much memory a stream will need on a node that closes extents (control/extents/closer.ts), for forecasts.

/** The default of cluster.storage.extent_bytes. */
const EXTENT_BYTES = 4 * 1024 * 1024
/** Of a run with its extent (stored-run.ts). */
const RUN_BYTES = 512

/** The part of `bytes` of entries that leaves memory even while there is plenty of it. */
export function bytesToDisk(bytes: number): number {
  const closed = Math.max(0, Math.floor(bytes / EXTENT_BYTES) - 1)
  return closed * (EXTENT_BYTES - RUN_BYTES)
}
