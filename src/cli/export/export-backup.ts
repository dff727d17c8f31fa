// Writes the state of a backup as one RDB file.

import { setImmediate as turn } from 'node:timers/promises'
import { momentOf, namingTimes, type Wanted } from '../../backup/restore/moment.ts'
import { PastCluster } from '../../backup/restore/past-cluster.ts'
import type { Catalog } from '../../backup/store/catalog.ts'
import { Writer } from '../../base/bytes.ts'
import type { Frames } from '../../machine/encoding/frames.ts'
import { framesOfNode } from '../../machine/export/export-frames.ts'
import { type ExportOptions, type ExportOutcome, writeRdb } from './rdb-output.ts'

const CHUNK_BYTES = 512 * 1024

/** @throws Refused, OperationalError */
export function exportBackup(
  catalog: Catalog,
  wanted: Wanted,
  options: ExportOptions,
  workDir?: string,
): Promise<ExportOutcome> {
  return writeRdb(options, (file, draft) =>
    namingTimes(catalog, async () => {
      const write = async (frames: Frames): Promise<void> => {
        for (let hasMore = true; hasMore; await turn()) {
          options.signal?.throwIfAborted()
          const writer = new Writer()
          while (hasMore && writer.length < CHUNK_BYTES) hasMore = frames.write(writer)
          for (const piece of file.write(writer.take())) draft.write(piece)
        }
      }
      const past = new PastCluster(catalog, await momentOf(catalog, wanted), workDir)
      try {
        await past.check(
          async () => null,
          () => options.signal?.throwIfAborted(),
        )
        const rows = past.meta.libraries.rows.values()
        const libraries = Array.from(rows, ({ code }) => Buffer.from(code, 'base64'))
        await write(framesOfNode(libraries, []))
        await past.each(({ machine, ranges }) =>
          write(framesOfNode([], [machine.cutKeys(ranges, past.moment.time)])),
        )
      } finally {
        past.close()
      }
    }),
  )
}
