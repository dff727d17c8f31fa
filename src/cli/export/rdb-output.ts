// The file of an export, whether its data comes from a cluster or from a backup.

import type { Ranges } from '../../base/slot-ownership.ts'
import type { Loss } from '../../machine/export/losses.ts'
import { RdbFileWriter } from '../../machine/export/rdb-file.ts'
import { DraftFile } from '../../system/draft-file.ts'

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
}

/** Keeps the file that `fill` writes, unless it would lack something and `isLossy` is false. */
export async function writeRdb(
  { path, version, slots, isLossy }: ExportOptions,
  fill: (file: RdbFileWriter, draft: DraftFile) => Promise<void>,
): Promise<ExportOutcome> {
  const draft = new DraftFile(path)
  try {
    const file = new RdbFileWriter(version, slots)
    await fill(file, draft)
    for (const piece of file.finish()) draft.write(piece)
    const { keys, libraries, losses } = file
    const isWritten = isLossy || losses.all.length === 0
    if (isWritten) draft.commit()
    return { isWritten, keys, libraries, bytes: draft.bytes, losses: losses.all }
  } finally {
    draft.discard()
  }
}
