// Options and events of a consumer. Times are in milliseconds.

import type { ConsumeOpen } from '../../gen/slotcast/v1/consume.ts'
import { checkList } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import { durationOf } from './duration.ts'

export type ConsumeEvent =
  /** A node serves a stream from now on. `resumed`: it was served before, by this node or another. */
  | {
      readonly type: 'served'
      readonly stream: string
      readonly node: string
      readonly resumed: boolean
    }
  /** Another node leads a stream now. */
  | { readonly type: 'moved'; readonly stream: string; readonly from: string }
  /** A call to a node has ended. Its streams are resumed at other nodes. */
  | { readonly type: 'broken'; readonly node: string; readonly reason: string }
  /** An entry may have been delivered before. */
  | { readonly type: 'redelivered'; readonly stream: string; readonly id: string }
  /** The consumer no longer has an entry that the application works on. `delivery.signal` is aborted. */
  | {
      readonly type: 'lost'
      readonly stream: string
      readonly id: string
      readonly reason: LossReason
    }

/** `lease`: it could not be renewed. `hold`: `maxHoldMs` has passed. `stop`: the consumer has stopped. */
export type LossReason = 'lease' | 'hold' | 'stop'

export type ConsumeOptions = {
  readonly group: string
  /** A consumer with the same name gets its pending entries again. Two at the same time share them. */
  readonly consumer: string
  readonly streams: readonly string[]
  /** The priority of each stream: entries of a stream with a higher number come first. Default: 0. */
  readonly priorities?: Readonly<Record<string, number>>
  /** How long the lease of an entry is renewed after the application got it. Default: ten leases. */
  readonly maxHoldMs?: number
  /** Most entries that the application has, or that are on their way. Default: 256. */
  readonly credit?: number
  /** About the most bytes of these. The last entry may exceed it. Default: no limit. */
  readonly creditBytes?: number
  /** Claims entries that any consumer of the group has had pending for this long. Default: never. */
  readonly claimMinIdleMs?: number
  /** Entries need no ack, and are delivered at most once. */
  readonly noAck?: boolean
  /** Where a new group starts: `0` for all entries, `$` for new ones. null: the group must exist. Default: `0`. */
  readonly createFrom?: string | null
  /** Interval of the node's heartbeats, 100 to 60,000. Default: 1,000. */
  readonly heartbeatMs?: number
  /** How long `stop` waits for the entries of managed groups, and then for the results of acks. Default: 5,000. */
  readonly stopMs?: number
  /** Stops the consumer. */
  readonly signal?: AbortSignal
  readonly onEvent?: (event: ConsumeEvent) => void
}

export type ConsumePlan = {
  readonly open: ConsumeOpen
  readonly credit: number
  /** 0: no limit. */
  readonly creditBytes: number
  readonly heartbeatMs: number
  readonly stopMs: number
  /** null: ten leases. */
  readonly maxHoldMs: number | null
}

/** Larger values, such as `Infinity`, mean these. */
const CREDIT_MAX = 2 ** 31 - 1
const CREDIT_BYTES_MAX = 2 ** 40

const NAMES = new OptionNames<ConsumeOptions>('consume', {
  ...{ group: true, consumer: true, streams: true, priorities: true, maxHoldMs: true },
  ...{ credit: true, creditBytes: true, claimMinIdleMs: true, noAck: true, createFrom: true },
  ...{ heartbeatMs: true, stopMs: true, signal: true, onEvent: true },
})

export function planOf(options: ConsumeOptions): ConsumePlan {
  NAMES.warn(options)
  const { group, consumer, streams, credit = 256, heartbeatMs = 1_000, claimMinIdleMs } = options
  for (const [name, value] of Object.entries({ group, consumer }))
    if (value === undefined || value === null || value.length === 0)
      throw new UsageError(`${name} must not be empty`)
  checkList(streams)
  if (streams.length === 0 || new Set(streams).size < streams.length)
    throw new UsageError('streams must name at least one stream, without duplicates')
  if (!(credit >= 1)) throw new UsageError('credit must be at least 1')
  if (claimMinIdleMs !== undefined && !(claimMinIdleMs >= 0 && claimMinIdleMs <= 2 ** 53))
    throw new UsageError('claimMinIdleMs must be 0 to 2^53')
  if (!(heartbeatMs > 0 && Number.isFinite(heartbeatMs)))
    throw new UsageError('heartbeatMs must be a finite number above 0')
  const { createFrom = '0', creditBytes } = options
  if (creditBytes !== undefined && !(creditBytes >= 1))
    throw new UsageError('creditBytes must be at least 1')
  const { priorities = {}, maxHoldMs = null } = options
  if (maxHoldMs !== null && !(maxHoldMs >= 0)) throw new UsageError('maxHoldMs must be at least 0')
  for (const [stream, priority] of Object.entries(priorities)) {
    if (!streams.includes(stream)) throw new UsageError(`priorities: ${stream} is not in streams`)
    if (priority !== (priority | 0))
      throw new UsageError(`priorities: ${priority} is not a 32-bit integer`)
  }
  return {
    open: {
      group: Buffer.from(group),
      consumer: Buffer.from(consumer),
      claimMinIdle: claimMinIdleMs === undefined ? undefined : durationOf(claimMinIdleMs),
      noAck: options.noAck ?? false,
      createFrom: createFrom ?? undefined,
      heartbeat: durationOf(heartbeatMs),
      takesSeries: true,
    },
    credit: Math.min(credit, CREDIT_MAX),
    creditBytes: Math.floor(Math.min(creditBytes ?? 0, CREDIT_BYTES_MAX)),
    heartbeatMs,
    stopMs: options.stopMs ?? 5_000,
    maxHoldMs,
  }
}
