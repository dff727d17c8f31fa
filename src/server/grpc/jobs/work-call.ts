// One JobService.Work: carries frames between a worker and its session (broker/jobs/work).

import { status as codes } from '@grpc/grpc-js'
import { limits } from '../../../base/limits.ts'
import { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { NodeFrame, Outcome, WorkClient } from '../../../broker/jobs/work/frames.ts'
import type { WorkSession } from '../../../broker/jobs/work/work-session.ts'
import type { SessionClient } from '../../../broker/sessions/session-client.ts'
import type { JobOutcome, JobServiceWorkRequest } from '../../../gen/slotcast/v1/work.ts'
import { prefixed } from '../../../grpc/grpc-message.ts'
import { isError } from '../../../machine/command.ts'
import { type ErrorReply, fail } from '../../../machine/replies/reply.ts'
import { encodeFailure, FAILURE_BYTES_MAX } from '../../../machine/stream/delivery/failure.ts'
import type { BrokerPort } from '../../broker-port.ts'
import type { ServerCall } from '../call.ts'
import type { ClientStream } from '../client-stream.ts'
import { statusOf } from '../status.ts'
import { cellRequestOf } from './cell-messages.ts'
import { writeFrame } from './frame-writer.ts'
import { msOf, settingsOf } from './messages.ts'

/** The call is not read while so many bytes of outcomes are on their way. */
const OUTCOME_BYTES_MAX = 2 * 1024 * 1024
/** Requests for cells have a larger bound, since they may wait for a shard and heartbeats must get past them. */
const CELL_BYTES_MAX = 48 * 1024 * 1024
const STACKS_QUOTA_SHARE = 1 / 4

/** Each frame is copied at once. */
const writer = new ProtobufWriter()

export class WorkCall implements ClientStream, SessionClient, WorkClient {
  readonly #call: ServerCall<JobServiceWorkRequest, unknown>
  readonly #broker: BrokerPort
  /** It runs no command. By it the broker lists the worker, counts its memory, and ends it with its login. */
  readonly #session: unknown
  #work: WorkSession | null = null
  #unreadBytes = 0
  #isPaused = false
  #isEnded = false

  constructor(
    call: ServerCall<JobServiceWorkRequest, unknown>,
    broker: BrokerPort,
    localAddress: string,
  ) {
    this.#call = call
    this.#broker = broker
    call.isUrgent = true
    const { address, listener, account, certificateUser, database } = call
    const client = { address, listener, localAddress, account, certificateUser, database }
    this.#session = broker.connect(this, { server: 'grpc', ordered: false, ...client })
    call.on('data', frame => {
      const fault = this.#receive(frame)
      if (fault === null) this.flush()
      else this.end(fault)
    })
    call.on('drain', () => {
      this.#unreadBytes = 0
      this.#work?.receive({})
      this.flush()
    })
    call.on('end', () => (this.#work === null ? this.end(null) : this.#work.leave()))
    call.on('close', () => this.#leave())
  }

  #receive({ open, ...frame }: JobServiceWorkRequest): ErrorReply | null {
    if (this.#isEnded) return null
    if ((open === undefined) === (this.#work === null))
      return fail('ERR the first frame must have open, and no other one may')
    if (open !== undefined) {
      const given = {
        ...open,
        concurrency: open.concurrency || 1,
        settings: settingsOf(open.settings),
      }
      const work = this.#broker.jobs.work(this.#call, given, this)
      if (isError(work)) return work
      this.#work = work
      // A worker repeats a request in each new call, so the refusal of its frame would stop it for good.
      if (open.takesCells) this.#call.allowMessages(limits.commandBytesMax)
    }
    const outcomes = []
    let stacks = this.#stacksAllowed()
    for (const { token, outcome, failure, rethrown, recapped } of frame.outcomes) {
      if (outcome === undefined) return fail('ERR an outcome must say how the job has ended')
      if (failure !== undefined) stacks -= 1
      const given = outcomeOf(outcome, stacks < 0 ? undefined : failure)
      const isPlain = rethrown.length + recapped.length === 0
      outcomes.push({ token, outcome: isPlain ? given : { ...given, rethrown, recapped } })
    }
    const started = frame.started.map(({ token, elapsed }) => ({
      token,
      elapsedMs: msOf(elapsed) ?? 0,
    }))
    const cells = frame.cells.map(cellRequestOf).filter(request => request !== null)
    if (cells.length < frame.cells.length) return fail('ERR a request for a cell must have a kind')
    const late = frame.late.map(({ token, cell, after }) => ({
      token,
      cell,
      afterMs: msOf(after) ?? 0,
    }))
    this.#work?.receive({ ...frame, started, outcomes, cells, late })
    return null
  }

  /** How many more stacks the call may hold. Beyond its user's quota on memory, the failures would be refused. */
  #stacksAllowed(): number {
    const quota = this.#call.account.user?.quotas.memory ?? 0
    if (quota === 0) return Number.POSITIVE_INFINITY
    return (quota * STACKS_QUOTA_SHARE - (this.#work?.outcomeBytes ?? 0)) / FAILURE_BYTES_MAX
  }

  get isFull(): boolean {
    return this.#call.isFull
  }

  send(frame: NodeFrame): void {
    const bytes = prefixed(writeFrame(writer, frame))
    if (!this.#call.writePrefixed(bytes)) this.#unreadBytes += bytes.length
    // Reading on would call the session.
    if (this.#isPaused) setImmediate(() => this.flush())
    else this.#count()
  }

  /** Reads on, or stops reading, so that HTTP/2 holds the worker back. */
  flush(): void {
    this.#count()
    if (this.#isEnded) return
    const { outcomeBytes = 0, cellBytes = 0 } = this.#work ?? {}
    this.#isPaused = outcomeBytes > OUTCOME_BYTES_MAX || cellBytes > CELL_BYTES_MAX
    if (this.#isPaused) this.#call.pause()
    else this.#call.resume()
  }

  #count(): void {
    if (this.#work?.outcomeBytes === 0) this.#call.releasePermit()
    if (!this.#isEnded)
      this.#broker.setUnreadBytes(this.#session, this.#unreadBytes + (this.#work?.memoryBytes ?? 0))
  }

  end(error: ErrorReply | null): void {
    this.#leave()
    this.#call.end(error === null ? undefined : statusOf(error, null))
  }

  /** The worker repeats its unconfirmed outcomes in its next call. */
  finish(reason: string): void {
    this.fail(codes.UNAVAILABLE, reason)
  }

  fail(code: codes, details: string): void {
    this.#leave()
    this.#call.end({ code, details })
  }

  close(reason: string): void {
    this.finish(reason)
  }

  cut(): void {
    this.#leave()
    this.#call.cut()
  }

  answer(): void {}

  resume(): void {}

  #leave(): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#work?.close()
    // A quota may end the session while it is being opened.
    queueMicrotask(() => this.#broker.disconnect(this.#session))
  }
}

function outcomeOf(
  given: NonNullable<JobOutcome['outcome']>,
  failure: JobOutcome['failure'],
): Outcome {
  if (given.$case === 'done') return { kind: 'done', result: given.value }
  if (given.$case === 'parked') {
    const { cells, caught, runsAgain } = given.value
    return runsAgain ? { kind: 'released', delayMs: 0, caught } : { kind: 'parked', cells, caught }
  }
  if (given.$case === 'released') return { kind: 'released', delayMs: msOf(given.value) ?? 0 }
  if (given.$case === 'doneWithoutResult') return { kind: given.$case, reason: given.value }
  return { kind: given.$case, reason: given.value, failure: failure && encodeFailure(failure) }
}
