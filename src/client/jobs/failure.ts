// What a queue tells of the failures of a job.

import type * as wire from '../../gen/slotcast/v1/job.ts'

export type JobFailureCause = {
  /** The class of the error. */
  readonly type: string
  readonly message: string
  /** Only the frames. */
  readonly stack: string
}

/** The error that has ended an attempt. `String(failure)` prints all of it. */
export class JobFailure implements JobFailureCause {
  readonly type: string
  readonly message: string
  readonly stack: string
  /** The nearest cause comes first. */
  readonly causes: JobFailureCause[]
  /** Some text or some causes were left out. */
  readonly truncated: boolean

  constructor({ type, message, stack, causes, truncated }: wire.JobFailure) {
    this.type = type
    this.message = message
    this.stack = stack
    this.causes = causes
    this.truncated = truncated
  }

  toString(): string {
    const texts = [this, ...this.causes].map(({ type, message, stack }) => {
      const title = [type, message].filter(Boolean).join(': ')
      return stack === '' ? title : `${title}\n${stack}`
    })
    return texts.join('\nCaused by: ') + (this.truncated ? '\n(truncated)' : '')
  }
}

/** One attempt that has failed. Times are Unix ms. */
export type JobAttempt = {
  readonly worker: string
  readonly startedAt: number | undefined
  readonly endedAt: number | undefined
  readonly reason: string
}

/** Why a job has failed. Clusters below version 15 keep no failures. */
export type JobStory = {
  /** The error of its last failed attempt. A time limit or a lost lease leaves none. */
  readonly failure: JobFailure | undefined
  /** Its latest failed attempts, oldest first. */
  readonly attempts: readonly JobAttempt[]
}
