// Made from `NewJob` in job.proto by `npm run docs`. Do not edit.
//
// These are the options that a job's entry stores as fields. The broker and the TypeScript library use this table,
// and the other libraries generate theirs from it. Each row is a line of JSON, which any generator can read.

export type EntryOptions = {
  /** A job with an `id` that the queue remembers is not added again. Only such jobs have progress and results. */
  readonly id?: string
  /** The ordering key. Jobs with the same key run one at a time, in the order of their arrival. */
  readonly order?: string
  /** Limits the time of each attempt. If this is not set, the time limit of the job's group or queue applies. */
  readonly timeoutMs?: number
  /** Stores the handler's result, so that you can get it or wait for it later. */
  readonly keepResult?: boolean
  /** With the value `unfinished`, the `id` is taken only while its job is delayed, waiting or running. */
  readonly unique?: string
  /** Replaces the delayed job with this `id`, or else adds a new one. The `id` is then the default `order`. */
  readonly replace?: boolean
  /** Names the job's tenant, in at most 64 bytes. Tenants take turns, and each has its own ids and ordering keys. */
  readonly tenant?: string
}

export type JobOption = {
  /** Its name in job.proto. */
  readonly name: string
  /** Its name in TypeScript and in JSON. */
  readonly key: keyof EntryOptions
  /** The entry has this field only if the option is given. The fields follow `data` in the order of the rows. */
  readonly field: string
  /** A text is not empty, a duration is stored as at least 1 whole millisecond, and a flag that is set as `1`. */
  readonly kind: 'text' | 'duration' | 'flag'
  /** The key of an option that must be given too. */
  readonly needs: keyof EntryOptions | null
  /** An older cluster would ignore the option, so a library refuses it there with the reason NOT_UPGRADED. */
  readonly since: number
  readonly comment: string
}

export const JOB_OPTIONS: readonly JobOption[] = [
  {"name":"id","key":"id","field":"id","kind":"text","needs":null,"since":11,"comment":"A job with an `id` that the queue remembers is not added again. Only such jobs have progress and results."},
  {"name":"order","key":"order","field":"order","kind":"text","needs":null,"since":11,"comment":"The ordering key. Jobs with the same key run one at a time, in the order of their arrival."},
  {"name":"timeout","key":"timeoutMs","field":"timeout-ms","kind":"duration","needs":null,"since":11,"comment":"Limits the time of each attempt. If this is not set, the time limit of the job's group or queue applies."},
  {"name":"keep_result","key":"keepResult","field":"keep-result","kind":"flag","needs":"id","since":11,"comment":"Stores the handler's result, so that you can get it or wait for it later."},
  {"name":"unique","key":"unique","field":"id-unique","kind":"text","needs":"id","since":16,"comment":"With the value `unfinished`, the `id` is taken only while its job is delayed, waiting or running."},
  {"name":"replace","key":"replace","field":"id-replace","kind":"flag","needs":"id","since":16,"comment":"Replaces the delayed job with this `id`, or else adds a new one. The `id` is then the default `order`."},
  {"name":"tenant","key":"tenant","field":"@tenant","kind":"text","needs":null,"since":16,"comment":"Names the job's tenant, in at most 64 bytes. Tenants take turns, and each has its own ids and ordering keys."},
]

/** Middleware cannot set fields with these names. The last one is the outbox's. */
export const OWN_FIELDS: readonly string[] = ["data","id","order","timeout-ms","keep-result","id-unique","id-replace","@tenant","@from","@first","@parent","@origin","id-request"]

/** A job has at most so many further fields. Its own do not count, not even `order`. Workers get no more. */
export const FURTHER_FIELDS_MAX = 64

/** The durations of a `NewJob` message, in milliseconds. */
export function timesOf<Duration>(
  message: Readonly<Record<'timeout', Duration>>,
  msOf: (duration: Duration) => number | undefined,
): Record<'timeoutMs', number | undefined> {
  return {
    timeoutMs: msOf(message.timeout),
  }
}
