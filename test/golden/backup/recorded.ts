// The recorded store, and what a replay makes of it.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { momentOf, type Wanted } from '../../../src/backup/restore/moment.ts'
import { PastCluster } from '../../../src/backup/restore/past-cluster.ts'
import { pastKeys } from '../../../src/backup/restore/past-keys.ts'
import { Catalog } from '../../../src/backup/store/catalog.ts'
import { Wait } from '../../../src/base/wait.ts'
import { DirectoryStore } from '../../../src/objects/directory-store.ts'
import { plainOf } from '../../chaos/connection.ts'
import { toWire } from '../../compat/conformance/wire.ts'
import type { Ask } from '../../compat/migrate/every-type.ts'
import { contentsOf } from '../../support/backup/samples.ts'
import { Runner } from '../../unit/machine/run.ts'

export const STORE = join(import.meta.dirname, 'format-1')

/** What the cluster answered after each `backup now`. */
export const STATES: readonly { time: string; contents: unknown }[] = readFileSync(
  `${STORE}.jsonl`,
  'utf8',
)
  .trimEnd()
  .split('\n')
  .map(line => JSON.parse(line))

export function catalogAt(path: string): Promise<Catalog> {
  return Catalog.of(new DirectoryStore(path), null)
}

export async function replayed(catalog: Catalog, wanted: Wanted) {
  const past = new PastCluster(catalog, await momentOf(catalog, wanted))
  const { time } = past.moment
  const contents = {}
  await past.check(
    async () => null,
    () => {},
  )
  await past.each(async ({ machine, ranges }) => {
    const runner = Object.assign(new Runner(), { machine, now: time })
    const ask: Ask = async (...words) => {
      const reply = runner.reply(...words.map(word => Buffer.from(`${word}`, 'latin1')))
      assert.ok(!(reply instanceof Wait))
      return plainOf(toWire(reply, 2))
    }
    const keys = Array.from(
      pastKeys(machine, ranges, { time, patterns: null }),
      ({ record }) => record.key,
    )
    Object.assign(contents, await contentsOf(ask, keys))
  })
  return { contents, meta: past.meta }
}
