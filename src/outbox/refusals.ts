// What an error of the cluster means for a row, and how the relay tells of it.

import { InDoubtError, RefusedError, ReplyError, UsageError } from '../client/errors.ts'

/** These reasons concern one row or one queue for good. After any other error, the row waits. */
const REJECTING = [
  ...['ERR', 'WRONGTYPE', 'NOPERM', 'DATALOSS', 'ID_NOT_HIGHER', 'QUEUE_IS_PLAIN'],
  ...['NO_SUCH_JOB', 'JOB_NEEDS_ID'],
]
const NAME_LENGTH_MAX = 200

export function isRejection(error: unknown): boolean {
  if (error instanceof UsageError) return true
  if (!(error instanceof ReplyError) || error instanceof RefusedError) return false
  return !error.retryable && REJECTING.includes(error.reason)
}

/** Whether a node has given an answer that every relay would get. */
export function isRefusal(error: Error): boolean {
  const reply = error instanceof ReplyError ? error : error.cause
  return reply instanceof ReplyError && ['OOM', 'ERR'].includes(reply.code)
}

/** The client's own words say that it has given up, whereas the relay tries again. */
export function explain(error: Error): string {
  if (error instanceof ReplyError && error.reason === 'QUEUE_DELETED')
    return `${error.message}; restore the queue, create it again, or delete its rows`
  if (!(error instanceof InDoubtError)) return error.message
  const last = error.cause instanceof Error ? ` (${error.cause.message})` : ''
  return `its shard does not answer${last}`
}

export function queueText(name: string): string {
  return `queue ${name.slice(0, NAME_LENGTH_MAX)}`
}
