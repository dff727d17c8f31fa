// `slotcast verify`: reads all data of a stopped node, as a start would, and reports damage. It changes nothing.

import { resolve } from 'node:path'
import { openStopped } from '../recover/stopped-directory.ts'

/** Exit code: a start would have to repair data from peers. */
const EXIT_DAMAGED = 10

type ShardReport = {
  readonly shard: number
  readonly first: number
  readonly last: number
  readonly term: number
  readonly commit: number
  /** Index of the newest snapshot. 0: there is none. */
  readonly snapshot: number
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
export function verifyDataDir(path: string, json: boolean): number {
  const directory = resolve(path)
  const report = read(directory)
  process.stdout.write(json ? `${JSON.stringify(report, null, 2)}\n` : print(report, directory))
  const whole = report.faults.length === 0 && report.shards.every(shard => shard.damaged === null)
  return whole ? 0 : EXIT_DAMAGED
}

function read(directory: string): Report {
  const { identity, storage, faults, close } = openStopped(directory)
  const shards = storage.shards().map((id): ShardReport => {
    const log = storage.shard(id)
    const { hardState } = log.initialState()
    return {
      shard: id,
      first: log.firstIndex(),
      last: log.lastIndex(),
      term: hardState.term,
      commit: hardState.commit,
      snapshot: storage.snapshots.newest(id)?.index ?? 0,
      damaged: log.damaged,
    }
  })
  close()
  return { node: `n${identity.nodeId}`, incarnation: identity.incarnation, shards, faults }
}

function print(report: Report, directory: string): string {
  const lines = [`${directory}: node ${report.node}, incarnation ${report.incarnation}`]
  for (const { shard, first, last, term, commit, snapshot, damaged } of report.shards) {
    const name = shard === 0 ? 'meta shard' : `shard ${shard}`
    const entries = last < first ? 'no entries' : `entries ${first}..${last}`
    lines.push(
      `  ${name}: ${entries}, term ${term}, commit ${commit}, snapshot ${snapshot || 'none'}, ${damaged ?? 'intact'}`,
    )
  }
  for (const fault of report.faults) lines.push(`  ${fault}`)
  const damaged = report.shards.filter(shard => shard.damaged !== null).length
  lines.push(
    damaged === 0 && report.faults.length === 0
      ? 'ok: all records and snapshots are intact'
      : `damaged: ${damaged} of ${report.shards.length} shards; starting the node repairs them from their leaders`,
  )
  return `${lines.join('\n')}\n`
}
