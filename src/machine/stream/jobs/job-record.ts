// What is known of a job with an `id`, whether a string (record.ts) or the queue's table stores it.

import type { Ms } from '../../../base/types.ts'
import type { StreamId } from '../stream-id.ts'

/** By their numbers in records. The first three are streams. */
export const LOCATIONS = ['queue', 'later', 'dead', 'done'] as const

/** The backlog of the tenant whose name follows the colon. Only the table has records of its jobs. */
export type BacklogLocation = `tenant:${string}`

export type JobLocation = {
  readonly location: (typeof LOCATIONS)[number] | BacklogLocation
  readonly entryId: StreamId
}

/** Texts are latin1. What is not known is 0 or empty. The `error` of a finished job says why it has no result. */
export type JobRecord = {
  location: JobLocation['location']
  entryId: StreamId
  readonly rememberMs: Ms
  deliveries: number
  readonly addedAt: Ms
  startedAt: Ms
  endedAt: Ms
  worker: string
  progress: string
  result: string
  error: string
  /** The job is done, and was added without `keep-result`. Only JOB_KEYS_LEVEL notes that. */
  discardsResult?: boolean
}

/** A backlog has the number of the queue. */
export function locationNumberOf(location: JobLocation['location']): number {
  return Math.max(0, (LOCATIONS as readonly string[]).indexOf(location))
}
