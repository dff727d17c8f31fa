// What a leader knows of the workers that run on its streams, at whichever node. It is not replicated: the leader
// writes its verdict into each XJOB JOIN (docs/internals/decisions/0053-the-leader-knows-who-runs.md).

import type { Argv } from '../../base/argv.ts'
import { type Database, qualifiedKey } from '../../base/database.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import { fail, OK, type Reply } from '../../machine/replies/reply.ts'
import {
  type Announcement,
  withRunningOptions,
} from '../../machine/stream/jobs/commands/xjob-definition.ts'
import type { RunningOptions } from '../../machine/stream/jobs/definition.ts'
import { ALL_OPTIONS, OPTION_BITS, WORKERS } from '../../machine/stream/jobs/format.ts'
import { givenGroupOptions } from '../../machine/stream/jobs/queue-settings.ts'
import type { BrokerPorts, ReplicaPort } from '../ports.ts'

/** A node repeats its announcements this often. */
export const ANNOUNCE_MS: Ms = 3_000
/** An announcement that is not repeated counts for this long, since its node may be dead. */
const EXPIRY_MS: Ms = 10_000
/** A worker whose call has broken has this long to open another. */
export const LOST_MS: Ms = 2_000
/** A new leader waits this long for the workers of the old one, which take up to 4 s to notice a silent node. */
const NEW_TENURE_MS: Ms = 5_000
const STREAM_ANNOUNCERS_MAX = 1_024
const BYTES_MAX = 16 * 1024 * 1024
/** Approximate memory of a stream or an announcer, beside its names. */
const ITEM_BYTES = 200

const tooMany = fail('TRYAGAIN this node knows too many workers with options of their own')

/** A call of Consume. Workers of release 0.3 read by it, and give every option. */
export interface Consuming {
  reads(database: Database, key: string, group: string): boolean
}

/** `heardAt` is monotonic. */
type Heard = Pick<Announcement, 'group' | 'state'> & {
  readonly given: number
  readonly heardAt: Ms
}
type StreamAnnouncers = { readonly announcers: Map<string, Heard>; heardAt: Ms; bytes: number }
/** A new term or another level begins a new tenure, which lacks announcements. So does a slot that has just arrived. */
type Tenure = {
  readonly name: string
  ranges: Ranges
  /** The slots that the shard had before its recent changes; none before the tenure. `until` is monotonic. */
  earlier: readonly { readonly ranges: Ranges; readonly until: Ms }[]
}

export class RunningWorkers {
  readonly consuming = new Set<Consuming>()
  readonly #ports: Pick<BrokerPorts, 'clock' | 'directory'>
  /** By qualified key. The stream that was heard of last comes last. */
  readonly #streams = new Map<string, StreamAnnouncers>()
  readonly #tenures = new Map<ShardId, Tenure>()
  #bytes = 0

  constructor(ports: Pick<BrokerPorts, 'clock' | 'directory'>) {
    this.#ports = ports
  }

  /** Answers XJOB RUNNING. */
  announce(database: Database, announcement: Announcement): Reply {
    const { key, announcer, group, state, settings } = announcement
    if (announcer === '') return OK
    const now = this.#ports.clock.monotonic()
    const id = qualifiedKey(database, key)
    this.#expire(now)
    const stream = this.#streams.get(id) ?? { announcers: new Map(), heardAt: now, bytes: 0 }
    const { announcers } = stream
    for (const [name, { heardAt }] of announcers)
      if (now - heardAt >= EXPIRY_MS) announcers.delete(name)
    const before: Heard | undefined = announcers.get(announcer)
    if (
      before === undefined &&
      (announcers.size >= STREAM_ANNOUNCERS_MAX || this.#bytes > BYTES_MAX)
    )
      return tooMany
    // A command that was slow on its way must not bring an announcer back.
    if (before === undefined || before.state === 'RUNS')
      announcers.set(announcer, { group, state, given: givenGroupOptions(settings), heardAt: now })
    this.#bytes -= stream.bytes
    stream.bytes = id.length + ITEM_BYTES + announcers.size * (ITEM_BYTES + group.length)
    this.#bytes += stream.bytes
    stream.heardAt = now
    this.#streams.delete(id)
    this.#streams.set(id, stream)
    return OK
  }

  /** Notes the worker of an XJOB JOIN. @returns the command for the log, with the options of the other workers */
  join(argv: Argv, announcement: Announcement, replica: ReplicaPort): Argv {
    const running = this.#runningOptions(argv.database, announcement, replica)
    this.announce(argv.database, announcement)
    return withRunningOptions(argv, announcement, running)
  }

  /** To be called when the map or a leader has changed. */
  follow(led: readonly ReplicaPort[]): void {
    for (const replica of led) this.#tenureOf(replica)
  }

  #runningOptions(
    database: Database,
    { key, group }: Announcement,
    replica: ReplicaPort,
  ): RunningOptions {
    const now = this.#ports.clock.monotonic()
    const heard = this.#streams.get(qualifiedKey(database, key))?.announcers.values() ?? []
    let [held, lost, ended] = [0, 0, 0]
    for (const each of heard) {
      const age = now - each.heardAt
      if (each.group !== group || age >= EXPIRY_MS) continue
      if (each.state === 'RUNS') held |= each.given
      else if (each.state === 'LOST' && age < LOST_MS) lost |= each.given
      else ended |= each.given
    }
    for (const call of this.consuming) {
      if (call.reads(database, key, group)) held |= ALL_OPTIONS & ~OPTION_BITS.keepFinished
      if (call.reads(database, key, WORKERS)) held |= OPTION_BITS.keepFinished
    }
    const slot = slotOfKey(key)
    const isNew = this.#tenureOf(replica).earlier.some(
      ({ ranges }) => !ranges.some(({ first, last }) => first <= slot && slot <= last),
    )
    return { held, doubtful: lost | (isNew ? ALL_OPTIONS & ~ended : 0) }
  }

  #tenureOf({ shard, term }: ReplicaPort): Tenure {
    const { level, shards } = this.#ports.directory.map()
    const now = this.#ports.clock.monotonic()
    const [name, ranges] = [`${term} ${level}`, shards.get(shard)?.ranges ?? []]
    const known = this.#tenures.get(shard)
    const tenure: Tenure =
      known?.name === name ? known : { name, ranges, earlier: [{ ranges: [], until: now }] }
    tenure.earlier = tenure.earlier.filter(({ until }) => now - until < NEW_TENURE_MS)
    if (JSON.stringify(tenure.ranges) !== JSON.stringify(ranges))
      tenure.earlier = [...tenure.earlier, { ranges: tenure.ranges, until: now }]
    tenure.ranges = ranges
    this.#tenures.set(shard, tenure)
    return tenure
  }

  #expire(now: Ms): void {
    for (const [id, { heardAt, bytes }] of this.#streams) {
      if (now - heardAt < EXPIRY_MS) return
      this.#streams.delete(id)
      this.#bytes -= bytes
    }
  }
}
