// The options of a client. Times are in milliseconds.

import { randomBytes } from 'node:crypto'
import { DATABASE_COUNT, DATABASE_METADATA, isDatabase } from '../base/database.ts'
import { type AccessOptions, type Credentials, credentialsOf } from './credentials.ts'
import { UsageError } from './errors.ts'
import { type Chains, chainsOf, type Middleware } from './jobs/middleware.ts'
import { OptionNames } from './option-names.ts'
import type { Propagator } from './propagator.ts'
import { DEFAULT_PORT } from './url.ts'

export type ClientOptions = AccessOptions & {
  /** gRPC addresses of some nodes, `host:port`. One that answers is enough. Default: `127.0.0.1:7101`. */
  readonly seeds?: readonly string[]
  /**
   * The idempotent producer. Default: a random id for this client only. `epoch` must be higher than at every earlier
   * start of this id. Writes under a lower epoch are refused from then on.
   */
  readonly producer?: { readonly id: string; readonly epoch: number }
  /** The database of all calls, 0 to 15. A cluster with slots has only 0. Default: 0. */
  readonly database?: number
  /** How long `connect` waits for a node that is ready. Default: 1,500. */
  readonly connectMs?: number
  /** True: `connect` does not wait for a node. Calls wait until their deadline, and workers without a limit. */
  readonly lazy?: boolean
  /** How long a call may take with all of its retries. Default: 10,000. */
  readonly deadlineMs?: number
  /** Most unanswered calls of the client. Beyond it: QueueFullError. Default: 16,384. */
  readonly maxQueued?: number
  /** Most calls in flight to one node. Others wait in the client. Default: 1,024. */
  readonly maxInFlight?: number
  /** A node that has calls to answer and sends nothing for this long counts as down. Default: 2,000. */
  readonly silenceMs?: number
  /** Retries a second, in addition to a tenth of the successful calls. Default: 200. */
  readonly retriesPerSecond?: number
  /** The streams that receive the replies to `request` have keys that begin with this. Default: `replies:`. */
  readonly replyPrefix?: string
  /** Passes the trace context on with entries. */
  readonly propagator?: Propagator
  /** Wraps the adding and the handling of jobs. The first is the outermost. */
  readonly middleware?: readonly Middleware[]
}

/** The options with their defaults. */
export type ClientSettings = Required<
  Omit<ClientOptions, 'producer' | 'propagator' | 'middleware' | 'database' | keyof AccessOptions>
> & {
  readonly credentials: Credentials
  readonly propagator: Propagator | null
  readonly middleware: Chains
  readonly producerId: string
  readonly producerEpoch: number
  /** The id outlives the client. */
  readonly isNamed: boolean
}

const PRODUCER_ID = /^[\x21-\x7e]{1,236}$/
const PORT_MAX = 65_535
const EPOCH_MAX = 0xffff_ffff
const RANDOM_ID_BYTES = 16

const NAMES = new OptionNames<ClientOptions>('connect', {
  ...{ seeds: true, tls: true, credentials: true, username: true, password: true },
  ...{ producer: true, database: true, connectMs: true, deadlineMs: true, maxQueued: true },
  ...{ maxInFlight: true, silenceMs: true, retriesPerSecond: true, lazy: true },
  ...{ replyPrefix: true, propagator: true, middleware: true, proxy: true },
})

export function settingsOf(options: ClientOptions): ClientSettings {
  // An unknown option may be meant as the address, and the default would lead to another cluster.
  if (options?.seeds === undefined) NAMES.check(options)
  else NAMES.warn(options)
  const { seeds = [`127.0.0.1:${DEFAULT_PORT}`], producer, lazy = false } = options
  if (typeof lazy !== 'boolean') throw new UsageError('lazy must be true or false')
  checkSeeds(seeds)
  if (producer !== undefined) {
    if (!PRODUCER_ID.test(producer.id))
      throw new UsageError('producer.id must be 1 to 236 printable ASCII characters')
    if (!Number.isInteger(producer.epoch) || producer.epoch < 1 || producer.epoch > EPOCH_MAX)
      throw new UsageError('producer.epoch must be 1 to 2^32 - 1')
  }
  return {
    seeds: [...seeds],
    credentials: inDatabase(credentialsOf(options), options.database ?? 0),
    producerId: producer?.id ?? randomBytes(RANDOM_ID_BYTES).toString('base64url'),
    producerEpoch: producer?.epoch ?? 1,
    isNamed: producer !== undefined,
    lazy,
    connectMs: positive('connectMs', options.connectMs ?? 1_500),
    deadlineMs: positive('deadlineMs', options.deadlineMs ?? 10_000),
    maxQueued: positive('maxQueued', options.maxQueued ?? 16_384),
    maxInFlight: positive('maxInFlight', options.maxInFlight ?? 1_024),
    silenceMs: positive('silenceMs', options.silenceMs ?? 2_000),
    retriesPerSecond: positive('retriesPerSecond', options.retriesPerSecond ?? 200),
    replyPrefix: options.replyPrefix ?? 'replies:',
    propagator: options.propagator ?? null,
    middleware: chainsOf(options.middleware ?? [], seeds[0]),
  }
}

/** Extends credentials so that each call names `database`. */
function inDatabase(given: Credentials, database: number): Credentials {
  if (!Number.isInteger(database) || !isDatabase(database))
    throw new UsageError(`database must be 0 to ${DATABASE_COUNT - 1}`)
  if (database === 0) return given
  return {
    ...given,
    metadata: () => ({ ...given.metadata(), [DATABASE_METADATA]: String(database) }),
  }
}

function checkSeeds(seeds: readonly string[]): void {
  if (!Array.isArray(seeds)) throw new UsageError('seeds must be an array of host:port')
  if (seeds.length === 0) throw new UsageError('seeds is empty')
  for (const seed of seeds) {
    if (/^(?:slotcast|redis)s?:\/\//i.test(seed))
      throw new UsageError('a seed is host:port; give a URL as the first argument of connect')
    // Errors and warnings name the seeds.
    if (/@/.test(seed))
      throw new UsageError('a seed is host:port; give the login as username and password')
    if (!(portOf(seed) >= 1 && portOf(seed) <= PORT_MAX))
      throw new UsageError(`seed ${seed} is not host:port`)
  }
}

/** @returns NaN: there is none */
function portOf(seed: string): number {
  return Number(/^.+:(\d+)$/.exec(seed)?.[1])
}

function positive(name: string, value: number): number {
  if (!(value > 0)) throw new UsageError(`${name} must be above 0`)
  return value
}
