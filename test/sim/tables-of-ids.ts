// Makes the tables of ids and of cells small in most seeds, and counts what happens to them.

import { cellLimits } from '../../src/machine/stream/journal/cell-table.ts'
import { hashLimits } from '../../src/machine/stream/journal/journal.ts'
import { useSmallTables } from '../support/small-tables.ts'
import type { Cluster } from './cluster.ts'
import { Prng } from './prng.ts'

/** @returns what undoes it */
export function sizeTablesFor(seed: number): () => void {
  const prng = new Prng(`tables ${seed}`)
  if (prng.chance(0.2)) return () => {}
  const undo = useSmallTables({
    hashes: prng.pick([4, 64, 64]),
    records: prng.pick([8, 32, 256]),
    // Only whole blocks go into extents.
    blockRecords: prng.pick([2, 5, 128]),
  })
  const [{ hashes }, { orphansMin }] = [hashLimits, cellLimits]
  hashLimits.hashes = prng.pick([1, 3, hashes])
  cellLimits.orphansMin = prng.pick([1, 8, orphansMin])
  return () => {
    undo()
    hashLimits.hashes = hashes
    cellLimits.orphansMin = orphansMin
  }
}

/** Looks at one replica of each table. @returns what has happened to each, in words for a run's counts */
export function factsOfTables({ machines }: Cluster, keys: readonly string[]): string[] {
  const replicas = machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
  const packs = machines.map(({ disk }) => disk.paths().filter(path => path.endsWith('.pack')))
  return keys.flatMap(key => {
    const table = replicas
      .map(({ machine }) => machine.keyspace?.inspect(key))
      .find(value => value?.jobIndex)
    if (table === undefined) return []
    const facts = {
      'tables of ids': true,
      'tables that were swept': table.entriesAdded > table.length,
      'tables with several generations': table.jobIndex.generations.length > 1,
      'tables with copies': table.jobIndex.copiedTo.ms > 0,
      'tables on a node with several packs': packs.some(({ length }) => length > 1),
      'tables with extents': table.storedBytes > 0,
    }
    return Object.keys(facts).filter(fact => facts[fact])
  })
}
