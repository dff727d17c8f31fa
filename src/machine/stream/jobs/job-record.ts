// What is known of a job with an `id`, whether a string (record.ts) or the queue's table stores it.

import type { Ms } from '../../../base/types.ts'
import type { StreamId } from '../stream-id.ts'

/** By their numbers in records. The first three are streams. */
export const LOCATIONS = ['queue', 'later', 'dead', 'done'] as const

export type JobLocation = {
  readonly location: (typeof LOCATIONS)[number]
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
}
