// Loaded into a node with --import, it counts the entries of every Map and Set by the code that first filled it.
//
// On SIGUSR2 it writes the counts to a temporary file that has its process ID in the name, and sets the wall clock two hours ahead.

import { renameSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { collect } from '../support/collect.ts'

type Table = { readonly size: number }

const SKIPPED_MS = 2 * 60 * 60_000

const known = new WeakSet<Table>()
let tables: { readonly table: WeakRef<Table>; readonly place: string }[] = []

for (const [prototype, name] of [
  [Map.prototype, 'set'],
  [Set.prototype, 'add'],
] as const) {
  const original = prototype[name]
  prototype[name] = function (this: Table, ...args: unknown[]): Table {
    if (!known.has(this)) {
      known.add(this)
      const callers = new Error().stack?.split('\n').slice(2, 4) ?? []
      tables.push({ table: new WeakRef(this), place: callers.map(line => line.trim()).join(' ') })
    }
    return original.apply(this, args)
  }
}

const realNow = Date.now
let skipped = 0
Date.now = () => realNow() + skipped

process.on('SIGUSR2', () => {
  collect()
  tables = tables.filter(({ table }) => table.deref() !== undefined)
  const counts: Record<string, number> = {}
  // An empty table counts too, because it shows that its owner is kept.
  for (const { table, place } of tables)
    counts[place] = (counts[place] ?? 0) + 1 + (table.deref()?.size ?? 0)
  const path = join(tmpdir(), `slotcast-tables-${process.pid}.json`)
  writeFileSync(`${path}.new`, JSON.stringify(counts))
  renameSync(`${path}.new`, path)
  skipped += SKIPPED_MS
})
