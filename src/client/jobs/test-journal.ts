// Answers the steps and waits of a job in a unit test, in the place of a broker.

import type { NewJob } from '../../gen/slotcast/v1/job.ts'
import type { CellAnswer, CellRequest, NewChildren } from '../../gen/slotcast/v1/work.ts'
import { msOf } from '../consume/duration.ts'
import { UnrecoverableError, UsageError } from '../errors.ts'
import type { ChildOptions } from './children.ts'
import type { Journal } from './journal.ts'
import { jsonOf, reasonOf, storedValueOf } from './payload.ts'

/** The answers that a test job gives to its handler's steps and waits, by their names. */
export type TestAnswers = {
  /**
   * The results of steps that count as recorded by an earlier attempt, by name. The functions of these steps do not
   * run.
   */
  readonly steps?: Readonly<Record<string, unknown>>
  /**
   * The values of the signals that the job has received, by name. A wait for any other signal times out at once, or
   * parks the job if it has no timeout.
   */
  readonly signals?: Readonly<Record<string, unknown>>
  /**
   * The results of each set of children, by name, with an `Error` for each dead child. A wait for any other set parks
   * the job.
   */
  readonly children?: Readonly<Record<string, readonly unknown[]>>
}

/**
 * One call of `step`, `sleep`, `waitFor` or `children` that a handler has made on a test job, with its arguments. A
 * step has a `result` once its function has returned one.
 */
export type AskedCell = { readonly name: string } & (
  | { readonly kind: 'step'; result?: unknown }
  | { readonly kind: 'sleep'; readonly ms: number }
  | { readonly kind: 'signal'; readonly timeoutMs?: number }
  | {
      readonly kind: 'children'
      readonly queue: string
      readonly jobs: readonly (ChildOptions & { readonly data: unknown })[]
      readonly waitMs?: number
    }
)

type Answer = CellAnswer['answer']

const EMPTY: Answer = { $case: 'empty', value: true }
const PARK: Answer = { $case: 'park', value: true }

export class TestJournal {
  readonly asked: AskedCell[] = []
  readonly #answers: TestAnswers

  constructor(answers: TestAnswers) {
    this.#answers = answers
  }

  /** Answers the request that has just been made. */
  serve(journal: Journal): void {
    for (const { request } of journal.requests.takeUnsent()) {
      const { token, call } = request
      try {
        const answer = request.failed ? EMPTY : this.#answerTo(request)
        journal.requests.take({ token, call, answer, permanent: false, endsAttempt: false }, true)
      } catch (error) {
        journal.requests.fail(error as Error)
      }
    }
  }

  #answerTo({ name, kind }: CellRequest): Answer {
    const { steps = {}, signals = {}, children = {} } = this.#answers
    const earlier = this.asked.find(each => each.name === name)
    if (kind?.$case === 'result') {
      if (earlier?.kind === 'step' && kind.value.length > 0)
        earlier.result = storedValueOf(kind.value)
      return { $case: 'value', value: kind.value }
    }
    if (earlier !== undefined)
      throw new UnrecoverableError(`an attempt has used the name ${JSON.stringify(name)} twice`)
    const given = (values: Readonly<Record<string, unknown>>): Answer =>
      Object.hasOwn(values, name) ? { $case: 'value', value: bytesOf(values[name]) } : undefined
    switch (kind?.$case) {
      case 'sleep':
        this.asked.push({ kind: 'sleep', name, ms: msOf(kind.value) })
        return EMPTY
      case 'signal': {
        const { timeout } = kind.value
        this.asked.push({ kind: 'signal', name, ...(timeout && { timeoutMs: msOf(timeout) }) })
        return given(signals) ?? (timeout ? EMPTY : PARK)
      }
      case 'children': {
        const { queue, jobs, timeout } = kind.value
        const limit = timeout && { waitMs: msOf(timeout) }
        this.asked.push({ kind: 'children', name, queue, jobs: jobs.map(childOf), ...limit })
        const results = Object.hasOwn(children, name) ? children[name] : undefined
        return results || jobs.length === 0 ? outcomesOf(name, kind.value, results ?? []) : PARK
      }
      default:
        this.asked.push({ kind: 'step', name })
        return given(steps) ?? EMPTY
    }
  }
}

function bytesOf(value: unknown): Buffer {
  return Buffer.from(value === undefined ? '' : jsonOf('a value of testJob', value))
}

function childOf({ data, order, when, timeout }: NewJob): ChildOptions & { data: unknown } {
  return {
    data: storedValueOf(data),
    ...(order && { order }),
    ...(when?.$case === 'delay' && { delayMs: msOf(when.value) }),
    ...(when?.$case === 'at' && { at: msOf(when.value) }),
    ...(timeout && { timeoutMs: msOf(timeout) }),
  }
}

function outcomesOf(name: string, { jobs }: NewChildren, results: readonly unknown[]): Answer {
  if (!Array.isArray(results) || results.length !== jobs.length)
    throw new UsageError(
      `testJob needs an array of ${jobs.length} results for the children ${name}`,
    )
  const outcomes = results.map((result, index) => ({
    id: `${name}:${index}`,
    ...(result instanceof Error
      ? { state: 'dead', result: bytesOf(undefined), error: reasonOf(result) }
      : { state: 'done', result: bytesOf(result), error: '' }),
  }))
  const failed = outcomes.flatMap(({ state, error }, index) =>
    state === 'dead' ? `child ${index} (dead): ${error}` : [],
  )
  const summary = `${failed.length} of the ${jobs.length} children of '${name}' failed: ${failed.join('; ')}`
  const failure = failed.length === 0 ? '' : summary
  return { $case: 'children', value: { first: 0, outcomes, more: false, failure } }
}
