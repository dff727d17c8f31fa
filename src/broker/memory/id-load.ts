// Tells when the ids of jobs take much of this node's memory, and whose they are. Their queues may well be empty.

import type { Clock } from '../../base/clock.ts'
import { bareKey, databaseOf, qualifiedKey } from '../../base/database.ts'
import { partitionOfKey } from '../../base/partitions.ts'
import { counted, grouped, spellBytes, spellKey } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { addIds, type JobIds, NO_IDS, notableIds } from '../../machine/queue-monitor/job-ids.ts'
import type { Shard } from '../ports.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'

const COUNT_EVERY_MS: Ms = 5_000
const QUEUES_NAMED = 3
/** Parts of the data limit. Strings are worth a warning early, because the table would hold them in a fortieth. */
const STRINGS_SHARE_MAX = 1 / 4
const FULL_SHARE_MAX = 1 / 8
/** A node may be sized for its tables. So they count by the part of the limit that its program leaves. */
const TABLES_SHARE_MAX = 3 / 4
const PROGRAM_BYTES = 96 * 1024 * 1024

type Load = {
  readonly bytes: number
  readonly stringBytes: number
  /** By their qualified names, the largest first. */
  readonly queues: readonly (readonly [string, JobIds])[]
}

export class IdLoad {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #settings: Pick<RuntimeSettings, 'memoryBytesMax'>
  readonly #shards: () => Iterable<Pick<Shard, 'machine'>>
  #load: Load = loadOf([])
  #countAt: Ms = 0

  constructor(
    clock: Pick<Clock, 'monotonic'>,
    settings: Pick<RuntimeSettings, 'memoryBytesMax'>,
    shards: () => Iterable<Pick<Shard, 'machine'>>,
  ) {
    this.#clock = clock
    this.#settings = settings
    this.#shards = shards
  }

  /** @returns null: ids take too little to speak of */
  #heavy(isFull: boolean): Load | null {
    const limit = this.#settings.memoryBytesMax
    if (limit === 0) return null
    const now = this.#clock.monotonic()
    if (now >= this.#countAt) {
      this.#countAt = now + COUNT_EVERY_MS
      this.#load = loadOf([...this.#shards()].flatMap(({ machine }) => machine.databases))
    }
    const { bytes, stringBytes } = this.#load
    const stringsMax = limit * STRINGS_SHARE_MAX
    const bytesMax = isFull
      ? limit * FULL_SHARE_MAX
      : Math.max(stringsMax, (limit - PROGRAM_BYTES) * TABLES_SHARE_MAX)
    return bytes > bytesMax || stringBytes > stringsMax ? this.#load : null
  }

  /** For the error of a full node. Any client gets that, so it names no queue. */
  get cause(): string | null {
    const load = this.#heavy(true)
    return load && `the ids of jobs take ${spellBytes(load.bytes)}`
  }

  /** One sentence, or none. */
  warnings(isFull: boolean): string[] {
    const load = this.#heavy(isFull)
    if (load === null) return []
    const percent = Math.round((100 * load.bytes) / this.#settings.memoryBytesMax)
    const queues = load.queues.map(([name, ids]) => queueText(name, ids)).join('; ')
    return [`the ids of jobs take ${percent}% of its data limit: ${queues}`]
  }
}

function loadOf(databases: readonly Keyspace[]): Load {
  const byQueue = new Map<string, JobIds>()
  let [bytes, stringBytes] = [0, 0]
  for (const keyspace of databases)
    for (const [key, ids] of notableIds(keyspace)) {
      const name = qualifiedKey(keyspace.number, partitionOfKey(key)?.queue ?? key)
      byQueue.set(name, addIds(byQueue.get(name) ?? NO_IDS, ids))
      bytes += ids.memoryBytes
      if (ids.strings > 0) stringBytes += ids.memoryBytes
    }
  const queues = [...byQueue].sort(([, a], [, b]) => b.memoryBytes - a.memoryBytes)
  return { bytes, stringBytes, queues: queues.slice(0, QUEUES_NAMED) }
}

function queueText(name: string, { count, memoryBytes, strings }: JobIds): string {
  const database = databaseOf(name)
  const queue = spellKey(Buffer.from(bareKey(name), 'latin1'))
  const where = database === 0 ? '' : ` of database ${database}`
  const kind =
    strings === 0 ? '' : `, ${strings === count ? 'all' : grouped(strings)} of them strings`
  return `the queue ${queue}${where} has ${counted(count, 'id')} in ${spellBytes(memoryBytes)}${kind}`
}
