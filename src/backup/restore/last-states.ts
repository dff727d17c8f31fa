// A partition takes jobs until the deletion of its queue reaches it, which is after the moment of a restore that undoes
// that deletion. So the replay of its shard goes on, and the partition's keys are taken from just before their sweep.

import type { Argv } from '../../base/argv.ts'
import { type Database, qualifiedKey } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { partitionKeyOf, partitionOfKey } from '../../base/partitions.ts'
import { payloadCount, payloadNow } from '../../base/payload.ts'
import { visitCommands } from '../../base/payload-commands.ts'
import { META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import type { KeyRecord } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Machine } from '../../machine/machine.ts'
import { entriesIn } from '../../replica/backups/log-bytes.ts'
import { asDamage, type Catalog, Damage } from '../store/catalog.ts'
import type { Point } from '../store/format.ts'
import type { CommandId } from './commands.ts'
import { SKEW_MS, type Step, stepOf } from './deletions.ts'
import type { Stop } from './history.ts'
import { recordsIn, type Scope } from './past-keys.ts'

/** After these, a partition that is swept is no longer the one that the deletion has found. */
const FLUSHES = ['FLUSHALL', 'FLUSHDB', 'SWAPDB']
/** A deletion first tries its rights on this key of each partition, which never exists. */
const REHEARSED = ':id:'

/** The first command that deletes a key of a partition. `partition` is the key of its stream. */
export type Sweep = CommandId & { readonly database: Database; readonly partition: string }

export type Sweeps = {
  /** In the order of each shard's log. */
  readonly sweeps: readonly Sweep[]
  /** The last point that the search has read. */
  readonly reach: Point
}

type Command = CommandId & { readonly time: Ms }

/** Notes the first sweep of each partition of some queues, from the stop of its shard on. */
class SweepSearch {
  /** By qualified name: the time of the END; infinite: it has not come yet. */
  readonly #ends: Map<string, Ms>
  readonly #stopOf: (shard: ShardId) => Stop | null
  readonly #found = new Map<string, Sweep & { readonly time: Ms; readonly queue: string }>()
  readonly #flushed = new Set<ShardId>()

  constructor(begins: readonly Step[], stopOf: (shard: ShardId) => Stop | null) {
    this.#ends = new Map(begins.map(each => [qualifiedKey(each.database, each.queue), Infinity]))
    this.#stopOf = stopOf
  }

  get sweeps(): Sweep[] {
    return [...this.#found.values()].filter(({ time, queue }) => !this.#isOver(queue, time))
  }

  isOverAt(time: Ms): boolean {
    return [...this.#ends.keys()].every(queue => this.#isOver(queue, time))
  }

  /** @returns false: a part of the point is damaged */
  async read(catalog: Catalog, point: Point): Promise<boolean> {
    for (const { shard, section } of point.shards) {
      if (shard === META_SHARD || section === null) continue
      const bytes = await catalog.entries(point, section).catch(asDamage)
      if (bytes instanceof Damage) return false
      for (const { index, payload } of entriesIn(bytes, section.first)) {
        if (payload === null) continue
        const time = Math.floor(payloadNow(payload))
        visitCommands(payload, payloadCount(payload), (argv, position) =>
          this.#note(argv, { shard, index, position, time }),
        )
      }
    }
    return true
  }

  #isOver(queue: string, time: Ms): boolean {
    return time > (this.#ends.get(queue) ?? -Infinity) + SKEW_MS
  }

  #note(argv: Argv, command: Command): void {
    const { database } = argv
    if (this.#flushed.has(command.shard) || !isFrom(this.#stopOf(command.shard), command)) return
    if (FLUSHES.some(name => argv.is(0, name))) this.#flushed.add(command.shard)
    else if (argv.is(0, 'UNLINK') || argv.is(0, 'DEL'))
      for (let word = 1; word < argv.count; word += 1) {
        const own = partitionOfKey(argv.latin1(word))
        if (own === null || own.rest === REHEARSED) continue
        const [partition, queue] = [partitionKeyOf(own), qualifiedKey(database, own.queue)]
        if (!this.#ends.has(queue)) continue
        const sweep = { ...command, database, partition, queue }
        getOrMake(this.#found, qualifiedKey(database, partition), () => sweep)
      }
    else {
      const step = stepOf(argv)
      const queue = step?.kind === 'end' ? qualifiedKey(database, step.queue) : null
      if (queue !== null && this.#ends.get(queue) === Infinity) this.#ends.set(queue, command.time)
    }
  }
}

function isFrom(stop: Stop | null, { index, position, time }: Command): boolean {
  if (stop === null) return false
  if ('time' in stop) return time > stop.time
  return index > stop.index || (index === stop.index && position >= stop.position)
}

/**
 * Reads the points up to the END of each deletion, which is hours later if one was interrupted and repeated. It ends
 * quietly at a gap and at damage, and the restore then warns of the entries that stay out (late-entries.ts).
 *
 * @param end the complete point that has all stops
 */
export async function findSweeps(
  catalog: Catalog,
  begins: readonly Step[],
  { end, stopOf }: { readonly end: Point; readonly stopOf: (shard: ShardId) => Stop | null },
  { first, newest }: { readonly first: number; readonly newest: number },
): Promise<Sweeps> {
  const search = new SweepSearch(begins, stopOf)
  let result: Sweeps = { sweeps: [], reach: end }
  for await (const point of catalog.points(first, newest)) {
    if (point instanceof Damage || (point.number > end.number && point.gap !== null)) break
    if (!(await search.read(catalog, point))) break
    if (!point.isComplete || point.number < end.number) continue
    result = { sweeps: search.sweeps, reach: point }
    if (search.isOverAt(point.time)) break
  }
  return result
}

function partitionIdOf(database: Database, key: string): string | null {
  const rest = partitionOfKey(key)?.rest
  return rest === undefined ? null : qualifiedKey(database, key.slice(0, key.length - rest.length))
}

/**
 * Divides the keys of a shard by the time at which they are taken: first all others, and then each swept partition.
 *
 * @param machine  the shard at the moment of the restore
 * @param replayTo brings it to just before a sweep
 */
export async function* scopesOf(
  machine: Machine,
  found: readonly Sweep[],
  replayTo: (sweep: Sweep) => Promise<void>,
): AsyncGenerator<Scope> {
  // A partition that does not exist yet belongs to a later queue of the same name.
  const sweeps = found.filter(
    ({ database, partition }) => machine.keyspace.database(database).recordOf(partition) !== null,
  )
  const idOf = ({ database, partition }: Sweep): string => qualifiedKey(database, partition)
  const names = new Map(sweeps.map(sweep => [idOf(sweep), new Set<string>()]))
  const namesAt = (database: Database, key: string): Set<string> | undefined => {
    const id = names.size === 0 ? null : partitionIdOf(database, key)
    return id === null ? undefined : names.get(id)
  }
  yield { recordsIn, skips: (database, key) => namesAt(database, key) !== undefined }
  // A shard may have 64 partitions and millions of keys, so each key is looked at only once.
  const unseen = new Map<Keyspace, number>()
  for (const sweep of sweeps) {
    await replayTo(sweep)
    const keyspace = machine.keyspace.database(sweep.database)
    for (const { key } of recordsIn(keyspace, unseen.get(keyspace)))
      namesAt(sweep.database, key)?.add(key)
    unseen.set(keyspace, keyspace.nextNumber)
    const ownRecordsIn = function* (asked: Keyspace): Generator<KeyRecord> {
      for (const key of (asked === keyspace && names.get(idOf(sweep))) || []) {
        const record = keyspace.recordOf(key)
        if (record !== null) yield record
      }
    }
    yield { recordsIn: ownRecordsIn, skips: () => false }
    names.delete(idOf(sweep))
  }
}
