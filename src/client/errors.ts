// The errors of the client: one class for each kind, with a `code`.
//
// `retryable`: the same call may succeed later without a change. The client has already retried it as far as deadline
// and budget allowed.

import { clientErrorOf } from '../base/errors.ts'
import type { JobFailure } from './jobs/failure.ts'

/** The base class of the errors with which the client's calls fail. */
export class SlotcastError extends Error {
  override readonly name: string = 'SlotcastError'
  /** The kind of error as one word in capitals, such as `DEADLINE` or `WRONGTYPE`. */
  readonly code: string
  /** Whether the same call may succeed later. The client has already retried it for as long as it could. */
  readonly retryable: boolean

  constructor(code: string, message: string, retryable: boolean, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
    this.retryable = retryable
  }
}

/**
 * The cluster has refused a command. `message` is the cluster's error, and `code` is its first word, such as
 * `WRONGTYPE`.
 */
export class ReplyError extends SlotcastError {
  override readonly name = 'ReplyError'
  /**
   * A word that tells apart errors with the same `code`, such as `QUOTA`. docs/reference/errors.md lists the reasons.
   */
  readonly reason: string

  /** Creates the error from the text and the reason that a node has sent. */
  constructor(text: string, retryable = false, reason = '') {
    super(text.split(' ', 1)[0] ?? 'ERR', text, retryable)
    // Nodes before 0.5 send no reason, or only the code for rows that they lack. Their texts are fixed.
    this.reason = reason === '' || reason === this.code ? clientErrorOf(text).reason : reason
  }
}

/**
 * A node did not let a call or session begin: the login is wrong, a right is missing, or the node is starting. So
 * nothing was done. For applications it is a ReplyError.
 */
export class RefusedError extends ReplyError {}

/** A write was sent, but the client cannot tell whether it has taken effect. */
export class InDoubtError extends SlotcastError {
  override readonly name = 'InDoubtError'

  constructor(message: string, cause?: unknown) {
    super('INDOUBT', message, false, cause)
  }
}

/** A call's deadline has passed, and the call has changed nothing. */
export class DeadlineError extends SlotcastError {
  override readonly name = 'DeadlineError'

  /** Creates the error. `cause` is the last error that the client met while it retried the call. */
  constructor(message: string, cause?: unknown) {
    super('DEADLINE', message, true, cause)
  }
}

/**
 * A call was aborted by its `signal`, and has changed nothing. A write that was already sent fails with
 * {@link InDoubtError} instead. This error is also the `reason` of a job's aborted `signal`.
 */
export class AbortedError extends SlotcastError {
  override readonly name = 'AbortedError'

  constructor(cause?: unknown, message = 'the call was aborted') {
    super('ABORTED', message, false, cause)
  }
}

/**
 * The client already has `maxQueued` unanswered calls, so it has not sent this one. This error is not about a queue of
 * jobs.
 */
export class QueueFullError extends SlotcastError {
  override readonly name = 'QueueFullError'

  constructor(limit: number) {
    super('QUEUEFULL', `${limit} calls are already in flight`, true)
  }
}

/** Another client has connected as the same `producer` with a higher `epoch`, so this client can no longer write. */
export class FencedError extends SlotcastError {
  override readonly name = 'FencedError'

  constructor(text: string) {
    super('FENCED', text, false)
  }
}

/** A subscription's buffer is full because you took its messages too slowly, and its option `whenFull` is `fail`. */
export class SlowSubscriberError extends SlotcastError {
  override readonly name = 'SlowSubscriberError'

  constructor(limit: number) {
    super('SLOWSUBSCRIBER', `${limit} bytes of messages are already queued`, true)
  }
}

/** A request was appended to its stream, but no reply came in time. A consumer may still have processed the request. */
export class NoReplyError extends SlotcastError {
  override readonly name = 'NoReplyError'

  constructor(timeoutMs: number) {
    super('NOREPLY', `no reply came within ${timeoutMs} ms`, false)
  }
}

/** The client or the subscription has been closed. */
export class ClosedError extends SlotcastError {
  override readonly name = 'ClosedError'

  constructor(what = 'the client') {
    super('CLOSED', `${what} is closed`, false)
  }
}

/** An argument or an option is invalid, so nothing was sent. */
export class UsageError extends SlotcastError {
  override readonly name = 'UsageError'

  constructor(message: string) {
    super('USAGE', message, false)
  }
}

/**
 * Marks the errors by which a handler decides its job's outcome. Unlike a class, all copies of the library share it.
 */
export const VERDICT = Symbol.for('slotcast.verdict')

/**
 * Throw this error from a handler if another attempt would not help. The job then becomes a dead job at once.
 *
 * @example
 * ```ts
 * import { UnrecoverableError } from 'slotcast-client'
 *
 * mail.work(job => {
 *   if (!job.data.to.includes('@')) throw new UnrecoverableError('the address is invalid')
 * })
 * ```
 */
export class UnrecoverableError extends Error {
  override readonly name = 'UnrecoverableError'
}
Object.defineProperty(UnrecoverableError.prototype, VERDICT, { value: 'unrecoverable' })

/** {@link Queue.run} or {@link Queue.wait} cannot return a job's result. The property `why` gives the reason. */
export class JobError extends SlotcastError {
  override readonly name = 'JobError'
  /** The id or the entry ID of the job that the call has waited for. */
  readonly id: string
  /**
   * Why there is no result.
   *
   * `dead` means that the job has failed for good.
   *
   * `unknown` means that the job was never added, was removed, or has been forgotten.
   *
   * `dropped` means that the job is done, but that its result could not be stored, or that `run` has met a job with
   * its id that keeps no result.
   *
   * `timeout` means that the call has stopped waiting. The job may still run.
   */
  readonly why: 'dead' | 'unknown' | 'dropped' | 'timeout'
  /** The last error of a dead job's handler, if the queue has stored one. */
  readonly failure: JobFailure | undefined

  constructor(
    id: string,
    why: JobError['why'],
    what: string,
    cause?: unknown,
    failure?: JobFailure,
  ) {
    super('JOB', `job ${id} ${what}`, false, cause)
    this.id = id
    this.why = why
    this.failure = failure
  }
}

/** A node has sent an answer that is not valid. */
export class ProtocolError extends SlotcastError {
  override readonly name = 'ProtocolError'

  constructor(message: string) {
    super('PROTOCOL', message, false)
  }
}
