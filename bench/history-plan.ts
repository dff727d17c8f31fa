// What the phase `history` does, and the load that Slotcast and NATS both get in it.

import { run } from './processes.ts'

export const MIB = 1024 * 1024
/** The stream is appended in any case. */
export const HISTORY_PARTS: readonly string[] = ['restart', 'replay', 'nats', 'follower']
/** Batches in flight, of writers and of readers. */
export const WINDOW = 4
/** Whatever makes no progress for so long has failed. */
export const STALL_MS = 120_000
const BATCH_BYTES = 256 * 1024
const BATCH_MAX = 1_000

export type HistoryPlan = {
  /** Of the values alone. */
  readonly gib: number
  readonly valueBytes: number
  readonly parts: readonly string[]
  /** Those that replay beside other clients, one after the other. None: a group. */
  readonly readers: readonly Reader[]
}

export type Reader = { readonly through: string; readonly count: number; readonly clients: number }

/** Of `xrange:1000x4`, which is four clients with that COUNT. @returns null: `text` is no reader */
export function readerOf(text: string): Reader | null {
  const [, through, count, clients = 1] =
    /^(group|xread|xrange|consume):([1-9]\d*)(?:x([1-9]\d?))?$/.exec(text) ?? []
  return through === undefined ? null : { through, count: Number(count), clients: Number(clients) }
}

/** Entries in a tenth of the stream. */
export const tenthOf = ({ gib, valueBytes }: HistoryPlan): number =>
  Math.ceil((gib * 1024 * MIB) / valueBytes / 10)

/** Entries in one write or read. */
export const batchOf = (valueBytes: number): number =>
  Math.min(BATCH_MAX, Math.ceil(BATCH_BYTES / valueBytes))

/** Takes the files below `directory` out of the kernel's cache, which drops only pages that are on the disk. */
export async function dropPageCache(directory: string): Promise<void> {
  await run('sync', ['--file-system', directory])
  const drop = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none']
  await run('find', [directory, '-ignore_readdir_race', '-type', 'f', '-exec', ...drop, ';'])
}
