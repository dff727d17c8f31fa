// The errors of the client: one class for each kind, with a `code`.
//
// `retryable`: the same call may succeed later without a change. The client has already retried it as far as deadline
// and budget allowed.

import { clientErrorOf } from '../base/errors.ts'
import type { JobFailure } from './jobs/failure.ts'

/** Base class of all errors of the client. */
export class SlotcastError extends Error {
  override readonly name: string = 'SlotcastError'
  readonly code: string
  readonly retryable: boolean

  constructor(code: string, message: string, retryable: boolean, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
    this.retryable = retryable
  }
}

/**
 * The cluster refused the command. `code` is the first word of the error, such as `WRONGTYPE`; `message` is all of it.
 */
export class ReplyError extends SlotcastError {
  override readonly name = 'ReplyError'
  /** Tells apart errors that share a `code`, such as `QUOTA`. docs/reference/errors.md lists the reasons. */
  readonly reason: string

  /** @param reason as the node has sent it */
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

/** The command was sent, but it is not known whether it was done. */
export class InDoubtError extends SlotcastError {
  override readonly name = 'InDoubtError'

  constructor(message: string, cause?: unknown) {
    super('INDOUBT', message, false, cause)
  }
}

/** The deadline has passed. The command was not done, or it only reads. */
export class DeadlineError extends SlotcastError {
  override readonly name = 'DeadlineError'

  /** @param cause the error of the last attempt */
  constructor(message: string, cause?: unknown) {
    super('DEADLINE', message, true, cause)
  }
}

/**
 * The signal was aborted before the command was sent, or the command only reads. A write that was sent is in doubt
 * instead. It is also the reason of a job's `signal`.
 */
export class AbortedError extends SlotcastError {
  override readonly name = 'AbortedError'

  constructor(cause?: unknown, message = 'the call was aborted') {
    super('ABORTED', message, false, cause)
  }
}

/** The client's queue is full. Nothing was sent. */
export class QueueFullError extends SlotcastError {
  override readonly name = 'QueueFullError'

  constructor(limit: number) {
    super('QUEUEFULL', `${limit} calls are already in flight`, true)
  }
}

/** The producer was started again with a higher epoch. This one cannot write any more. */
export class FencedError extends SlotcastError {
  override readonly name = 'FencedError'

  constructor(text: string) {
    super('FENCED', text, false)
  }
}

/** Messages came faster than the application took them, and the option `whenFull` is `fail`. */
export class SlowSubscriberError extends SlotcastError {
  override readonly name = 'SlowSubscriberError'

  constructor(limit: number) {
    super('SLOWSUBSCRIBER', `${limit} bytes of messages are already queued`, true)
  }
}

/** A request was appended, but no reply came in time. The service may have processed it. */
export class NoReplyError extends SlotcastError {
  override readonly name = 'NoReplyError'

  constructor(timeoutMs: number) {
    super('NOREPLY', `no reply came within ${timeoutMs} ms`, false)
  }
}

/** The client, or this part of it, was closed. */
export class ClosedError extends SlotcastError {
  override readonly name = 'ClosedError'

  constructor(what = 'the client') {
    super('CLOSED', `${what} is closed`, false)
  }
}

/** An invalid argument or option. Nothing was sent. */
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

/** Thrown by the handler of a job that another attempt would not help. The job becomes a dead letter at once. */
export class UnrecoverableError extends Error {
  override readonly name = 'UnrecoverableError'
}
Object.defineProperty(UnrecoverableError.prototype, VERDICT, { value: 'unrecoverable' })

/** `wait` or `run` has no result. After `timeout` the job may still run, and after `dropped` it is done. */
export class JobError extends SlotcastError {
  override readonly name = 'JobError'
  readonly id: string
  readonly why: 'dead' | 'unknown' | 'dropped' | 'timeout'
  /** The last error of a dead job, if the queue has it. */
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

/** The node violated the protocol. */
export class ProtocolError extends SlotcastError {
  override readonly name = 'ProtocolError'

  constructor(message: string) {
    super('PROTOCOL', message, false)
  }
}
