// What a worker and its node tell each other. work.proto explains the fields.

import type { TokenSeries } from '../../../base/id-series.ts'
import { JOBS_LEVEL, type Level } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { PARTITIONS_MAX } from '../../../base/partitions.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../../machine/replies/reply.ts'
import type { BlockSlice } from '../../../machine/stream/block.ts'
import { ATTEMPT_TEXT_MAX } from '../../../machine/stream/delivery/attempts.ts'
import {
  partitionedFault,
  type QueueSettings,
  rangeFault,
  settingsFault,
  workerFault,
} from '../../../machine/stream/jobs/queue-settings.ts'
import { badName } from '../../../machine/stream/journal/errors.ts'
import { CELLS_MAX } from '../../../machine/stream/journal/format.ts'
import {
  type CellAnswer,
  type CellRequest,
  type Errors,
  isName,
  type LateBranch,
  type Recapped,
  type RecapRequest,
} from '../journal/cell-messages.ts'
import type { EntryField } from '../replies.ts'
import { countFault, levelFault, nameFault } from '../settings.ts'
import { Attempt, type CancelReason } from './attempt.ts'

const QUEUES_MAX = 64
const CONCURRENCY_MAX = 65_536

export type WorkOpen = {
  readonly queues: readonly string[]
  readonly group: string
  readonly worker: string
  readonly concurrency: number
  readonly settings: QueueSettings
  readonly held: readonly string[]
  readonly resumes: boolean
  readonly keys?: readonly Uint8Array[]
  readonly partitions?: readonly number[]
  readonly relocates?: boolean
  readonly reportsStarts?: boolean
  readonly takesSeries?: boolean
  readonly takesFullSeries?: boolean
  readonly takesCells?: boolean
  readonly takesStepErrors?: boolean
}

export type Outcome = Errors &
  Recapped &
  (
    | { readonly kind: 'done'; readonly result: Uint8Array }
    | { readonly kind: 'doneWithoutResult'; readonly reason: string }
    | {
        readonly kind: 'failed' | 'rejected'
        readonly reason: string
        /** The handler's error, from `encodeFailure`. */
        readonly failure?: Uint8Array | undefined
      }
    | { readonly kind: 'released'; readonly delayMs: Ms }
    | { readonly kind: 'parked'; readonly cells: readonly string[] }
  )

export type WorkerFrame = {
  readonly running?: readonly string[]
  readonly progress?: readonly { readonly token: string; readonly value: Uint8Array }[]
  readonly started?: readonly { readonly token: string; readonly elapsedMs: Ms }[]
  readonly outcomes?: readonly { readonly token: string; readonly outcome: Outcome }[]
  readonly done?: readonly TokenSeries[]
  readonly cells?: readonly (CellRequest | RecapRequest)[]
  readonly late?: readonly LateBranch[]
  readonly drain?: boolean
}

export type LeasedJob = {
  readonly token: string
  readonly queue: string
  readonly entry: string
  readonly id: string
  readonly tenant: string
  readonly idempotencyKey: string
  readonly data: Buffer
  readonly delivery: number
  readonly keepResult: boolean
  readonly fields: EntryField[]
  /** 0: the node expects no start. */
  readonly timeoutMs: Ms
  readonly hasRecap: boolean
}

/** First attempts that have no `order` and no result. `token`, `entry` and `idempotencyKey` are patterns. */
export type LeasedSeries = Pick<
  LeasedJob,
  'token' | 'queue' | 'entry' | 'idempotencyKey' | 'timeoutMs'
> & {
  readonly slice: BlockSlice
}

export type NodeFrame = {
  readonly confirmed: string[]
  readonly confirmedSeries: TokenSeries[]
  readonly cancelled: { readonly token: string; readonly reason: CancelReason }[]
  readonly jobs: (LeasedJob | LeasedSeries)[]
  readonly cells: CellAnswer[]
  servesCells: boolean
  /** 0: no ping. */
  pingMs: Ms
  ready: boolean
  partitions: number[]
  readonly warnings: string[]
}

/** The server's end of a `WorkSession`. Its methods must not call the session. */
export interface WorkClient {
  /** The worker does not read. It gets no jobs until the next `receive`. */
  readonly isFull: boolean
  send(frame: NodeFrame): void
  /** @param error null: the worker has drained */
  end(error: ErrorReply | null): void
}

export function outcomeFault(outcome: Outcome): ErrorReply | null {
  if (outcome.kind === 'released') return rangeFault('the delay in ms', outcome.delayMs, 0)
  if (outcome.kind !== 'parked') return null
  return (
    rangeFault('the number of cells of a parked job', outcome.cells.length, 1, CELLS_MAX) ??
    (outcome.cells.every(isName) ? null : badName)
  )
}

export function openFault(
  { queues, keys = [], partitions = [], group, worker, concurrency, settings, held }: WorkOpen,
  level: Level,
): ErrorReply | null {
  if (queues.length === 0 || queues.length > QUEUES_MAX || new Set(queues).size < queues.length)
    return fail(`ERR a worker needs 1 to ${QUEUES_MAX} different queues`)
  if (
    keys.length > 0 &&
    (keys.length !== queues.length || keys.some(({ length }) => length > limits.keyBytesMax))
  )
    return fail('ERR keys needs a key of at most 64 KiB for each queue')
  if ([group, worker].some(name => Buffer.byteLength(name) > ATTEMPT_TEXT_MAX))
    return fail(`ERR the name of a worker or its group has at most ${ATTEMPT_TEXT_MAX} bytes`)
  if (
    held.length > 2 * CONCURRENCY_MAX ||
    (held.length > 0 && worker === '') ||
    held.some(token => Attempt.of(token, queues.length) === null) ||
    new Set(held.map(token => token.split('/', 1)[0])).size > QUEUES_MAX * PARTITIONS_MAX
  )
    return fail('ERR held tokens must come from an earlier call with the same queues and worker')
  if (partitions.length > 0 && partitions.length !== queues.length)
    return fail('ERR partitions needs a number for each queue')
  const faultOf = (queue: string, i: number): ErrorReply | null =>
    nameFault(queue) ??
    (partitions[i] ? (countFault(queue, partitions[i], level) ?? partitionedFault(settings)) : null)
  return (
    workerFault(settings) ??
    (settings.timeoutMs ? levelFault(level, JOBS_LEVEL) : null) ??
    queues.map(faultOf).find(fault => fault !== null) ??
    rangeFault('the concurrency', concurrency, 1, CONCURRENCY_MAX) ??
    settingsFault(settings)
  )
}
