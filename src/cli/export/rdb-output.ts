// The file of an export, whether its data comes from a cluster or from a backup.

import { partitionKeysOf, partitionOfKey } from '../../base/partitions.ts'
import { spellKey } from '../../base/readable.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import { type Loss, Losses } from '../../machine/export/losses.ts'
import { RdbFileWriter } from '../../machine/export/rdb-file.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { DraftFile } from '../../system/draft-file.ts'

const WARNINGS_MAX = 100

export type ExportOptions = {
  readonly path: string
  readonly slots: Ranges
  readonly version: number
  /** Whether the file is written although it lacks something. */
  readonly isLossy: boolean
  readonly onRetry?: (why: string) => void
  /** Ends the export in order, with the signal's reason as its error. */
  readonly signal?: AbortSignal
  readonly cutMsMax?: number
}

export type ExportOutcome = {
  readonly isWritten: boolean
  readonly keys: number
  readonly libraries: number
  readonly bytes: number
  readonly losses: readonly Loss[]
  readonly warnings: readonly string[]
}

/** A warning if `key` is a partition, and `slots` lack others of its queue. */
function cutOf(key: string, slots: Ranges): string | null {
  const partition = partitionOfKey(key)
  if (partition?.rest !== '') return null
  const { queue, count } = partition
  const { length } = partitionKeysOf(queue, count)
    .map(each => slotOfKey(each))
    .filter(slot => slots.some(({ first, last }) => first <= slot && slot <= last))
  if (length === count) return null
  return `--slots has only ${length} of the ${count} partitions of the queue ${spellKey(Buffer.from(queue, 'latin1'))}: export the other slots too`
}

/** A queue that is cut needs no --lossy, since other files may have the rest. */
class LossesAndCuts extends Losses {
  readonly warnings = new Set<string>()
  readonly #slots: Ranges

  constructor(slots: Ranges) {
    super()
    this.#slots = slots
  }

  override noteStream(
    key: Buffer,
    stream: Stream,
    isDisputed: boolean,
    version: number,
    now: Ms,
  ): void {
    super.noteStream(key, stream, isDisputed, version, now)
    const warning = cutOf(key.latin1Slice(), this.#slots)
    if (warning !== null && this.warnings.size < WARNINGS_MAX) this.warnings.add(warning)
  }
}

/** Keeps the file that `fill` writes, unless it would lack something and `isLossy` is false. */
export async function writeRdb(
  { path, version, slots, isLossy }: ExportOptions,
  fill: (file: RdbFileWriter, draft: DraftFile) => Promise<void>,
): Promise<ExportOutcome> {
  const draft = new DraftFile(path)
  try {
    const file = Object.assign(new RdbFileWriter(version, slots), {
      losses: new LossesAndCuts(slots),
    })
    await fill(file, draft)
    for (const piece of file.finish()) draft.write(piece)
    const { keys, libraries, losses } = file
    const isWritten = isLossy || losses.all.length === 0
    if (isWritten) draft.commit()
    return {
      isWritten,
      keys,
      libraries,
      bytes: draft.bytes,
      losses: losses.all,
      warnings: [...losses.warnings],
    }
  } finally {
    draft.discard()
  }
}
