// `slotcast verify`: reads all data of a stopped node, as a start would, and reports damage. It changes nothing.

import { resolve } from 'node:path'
import { EXIT_REFUSED, OperationalError } from '../base/errors.ts'
import { META_SHARD, type ShardId } from '../base/types.ts'
import { type ExtentFacts, nameOf } from '../machine/stream/extents/extent.ts'
import { checkExtents, lostText, machineOf } from '../recover/extent-copies.ts'
import { openStopped } from '../recover/stopped-directory.ts'
import type { Storage } from '../storage/storage.ts'

type ShardReport = {
  readonly shard: number
  readonly first: number
  readonly last: number
  readonly term: number
  readonly commit: number
  /** Index of the newest snapshot. 0: there is none. */
  readonly snapshot: number
  /** Number of extents that this snapshot names. */
  readonly extents: number
  readonly damaged: string | null
}

type Report = {
  readonly node: string
  readonly incarnation: string
  readonly shards: readonly ShardReport[]
  /** Warnings, one line each. */
  readonly faults: readonly string[]
}

/** @returns the exit code: 0 without damage, otherwise 10 */
export async function verifyDataDir(path: string, json: boolean): Promise<number> {
  const directory = resolve(path)
  const report = await read(directory)
  process.stdout.write(json ? `${JSON.stringify(report, null, 2)}\n` : print(report, directory))
  const whole = report.faults.length === 0 && report.shards.every(shard => shard.damaged === null)
  return whole ? 0 : EXIT_REFUSED
}

/** Reads all extents of the newest snapshot. A start makes the later ones again from the log. */
async function extentsOf(
  storage: Storage,
  shard: ShardId,
): Promise<{ count: number; flaws: string[] }> {
  const meta = shard === META_SHARD ? null : storage.snapshots.newest(shard)
  if (meta === null) return { count: 0, flaws: [] }
  const fileOf = (facts: ExtentFacts): Buffer =>
    storage.extents.readNow(shard, nameOf(facts), 0, facts.size)
  try {
    const { extents, lost } = checkExtents(await machineOf(storage, shard, meta), shard, fileOf)
    return {
      count: extents.length,
      flaws: lost.map(each => `${lostText(each)} is damaged or missing`),
    }
  } catch (error) {
    if (!(error instanceof OperationalError)) throw error
    return { count: 0, flaws: [error.message] }
  }
}

async function read(directory: string): Promise<Report> {
  const { identity, storage, faults, close } = openStopped(directory)
  const shards: ShardReport[] = []
  const flaws: string[] = []
  for (const id of storage.shards()) {
    const log = storage.shard(id)
    const { hardState } = log.initialState()
    const extents = await extentsOf(storage, id)
    for (const flaw of extents.flaws) flaws.push(`shard ${id}: ${flaw}`)
    shards.push({
      shard: id,
      first: log.firstIndex(),
      last: log.lastIndex(),
      term: hardState.term,
      commit: hardState.commit,
      snapshot: storage.snapshots.newest(id)?.index ?? 0,
      extents: extents.count,
      damaged: log.damaged ?? (extents.flaws.length === 0 ? null : 'entries on disk are damaged'),
    })
  }
  close()
  return {
    node: `n${identity.nodeId}`,
    incarnation: identity.incarnation,
    shards,
    faults: [...faults, ...flaws],
  }
}

function print(report: Report, directory: string): string {
  const lines = [`${directory}: node ${report.node}, incarnation ${report.incarnation}`]
  for (const { shard, first, last, term, commit, snapshot, extents, damaged } of report.shards) {
    const name = shard === 0 ? 'meta shard' : `shard ${shard}`
    const entries = last < first ? 'no entries' : `entries ${first}..${last}`
    const stored = extents === 0 ? '' : ` with ${extents} extents`
    lines.push(
      `  ${name}: ${entries}, term ${term}, commit ${commit}, snapshot ${snapshot || 'none'}${stored}, ${damaged ?? 'intact'}`,
    )
  }
  for (const fault of report.faults) lines.push(`  ${fault}`)
  const damaged = report.shards.filter(shard => shard.damaged !== null).length
  lines.push(
    damaged === 0 && report.faults.length === 0
      ? 'ok: all records and snapshots are intact'
      : `damaged: ${damaged} of ${report.shards.length} shards; starting the node repairs them if another replica has an intact copy`,
  )
  return `${lines.join('\n')}\n`
}
