// Runs handlers with steps, sleeps, signals and children on a simulated worker, as a library would.
//
// A handler is a generator, so that it needs no promise. It yields a request, or a list of them that run together, and
// gets the value, or has the error thrown at it. Values are JSON.

import { done, type SimWorker } from './job-callers.ts'
import { jobOf, Site } from './job-site.ts'

export const step = (name, run) => ({ kind: 'step', name, run })
export const sleep = (name, ms) => ({ kind: 'sleep', name, ms })
export const waitFor = (name, timeoutMs = undefined) => ({ kind: 'signal', name, timeoutMs })
/** @param jobs each has any JSON as its `data` */
export const children = (name, queue, jobs, more = {}) => ({
  ...{ kind: 'children', name, queue, ...more },
  jobs: jobs.map(job => jobOf({ ...job, data: JSON.stringify(job.data ?? null) })),
})

const encoded = value => Buffer.from(JSON.stringify(value) ?? '')
const decoded = bytes => (bytes.length === 0 ? undefined : JSON.parse(String(bytes)))

/** A handler throws this to fail for good. */
export const permanent = (message, more = {}) =>
  Object.assign(new Error(message), { isPermanent: true, ...more })

export class Handlers {
  readonly worker: SimWorker
  /** The requests without a whole answer, by token and call. */
  readonly open = new Map()
  /** Sees each answer first. @returns false: the handler does not get it */
  onAnswer = (_answer, _request) => true
  #calls = 0

  /** @param handle gets the job with its `data` decoded. It may also be a plain function */
  constructor(worker: SimWorker, handle) {
    this.worker = worker
    worker.onFrame = ({ cells = [], servesCells }) => {
      if (servesCells) worker.send({ cells: [...this.open.values()].map(({ request }) => request) })
      for (const answer of cells) this.#take(answer)
    }
    worker.onJob = job => {
      const run = function* () {
        const result = handle({ ...job, data: decoded(job.data) })
        return result?.[Symbol.toStringTag] === 'Generator' ? yield* result : result
      }
      this.#advance(job, run(), 'next', undefined)
    }
    for (const job of [...worker.running.values()]) worker.onJob(job)
  }

  #advance(job, handler, how, value): void {
    let next = null
    try {
      next = handler[how](value)
    } catch (error) {
      const kind = error.isPermanent ? 'rejected' : 'failed'
      this.worker.finish(job, { kind, reason: error.message })
      return
    }
    if (next.done) {
      this.worker.finish(job, done(String(encoded(next.value))))
      return
    }
    const asked = [next.value].flat()
    const ends = []
    let left = asked.length
    const end = i => outcome => {
      ends[i] = outcome
      left -= 1
      if (left > 0) return
      const cells = asked.filter((_, k) => ends[k].parks).map(({ name }) => name)
      const failed = ends.find(each => 'error' in each)
      const values = ends.map(each => each.value)
      if (cells.length > 0) this.worker.finish(job, { kind: 'parked', cells })
      else if (failed) this.#advance(job, handler, 'throw', failed.error)
      else this.#advance(job, handler, 'next', Array.isArray(next.value) ? values : values[0])
    }
    for (const [i, { run, ...request }] of asked.entries())
      this.#ask({ ...request, token: job.token, call: ++this.#calls }, run, end(i))
  }

  #ask(request, run, end): void {
    this.open.set(`${request.token} ${request.call}`, { request, run, end, outcomes: [] })
    this.worker.send({ cells: [request] })
  }

  #take(answer): void {
    const id = `${answer.token} ${answer.call}`
    const call = this.open.get(id)
    if (call === undefined || !this.onAnswer(answer, call.request)) return
    const { request, run, end } = call
    if (answer.kind === 'children')
      call.outcomes = call.outcomes.slice(0, answer.first).concat(answer.outcomes)
    // A repeated request for a step may be answered after its result has gone out.
    if (answer.more || (answer.kind === 'empty' && request.kind === 'result')) return
    this.open.delete(id)
    if (answer.kind === 'park') end({ parks: true })
    else if (answer.kind === 'value') end({ value: decoded(answer.value) })
    else if (answer.kind === 'error')
      end({ error: permanent(answer.error.text, { isPermanent: answer.isPermanent }) })
    else if (answer.kind === 'children') end(childrenEnd(answer.failure, call.outcomes))
    else if (request.kind !== 'step') end({ value: undefined })
    else
      try {
        this.#ask({ ...request, kind: 'result', value: encoded(run()) }, run, end)
      } catch (error) {
        end({ error })
      }
  }
}

function childrenEnd(failure, parts) {
  const outcomes = parts.map(each => ({ ...each, result: decoded(each.result) }))
  return failure === ''
    ? { value: outcomes.map(({ result }) => result) }
    : { error: permanent(failure, { outcomes }) }
}

/** A site whose workers run such handlers. */
export class HandlerSite extends Site {
  constructor(name, knobs = {}) {
    super(name, knobs)
    this.pass(3_000)
  }

  work(queue, handle, open = {}, node = undefined): Handlers {
    const worker = this.worker({ queues: [queue], concurrency: 8, takesCells: true, ...open }, node)
    return new Handlers(worker, handle)
  }

  /** Adds a job with a result. */
  start(id, data = null, more = {}, queue = 'q') {
    const job = { id, data: JSON.stringify(data), keepResult: true, ...more }
    return this.put([job], { queue, useTable: true })[0]
  }

  job(id, more = {}) {
    return this.call('get', { by: 'id', name: id, ...more })
  }

  /** Waits until the job has this state. A state of `parked` means `delayed` with `waitsFor`. */
  reaches(id, state, more = {}, ms = 30_000) {
    for (let waited = 0, step = 5; ; waited += step, step = Math.min(2 * step, ms / 30)) {
      const job = this.job(id, more)
      if ((job?.waitsFor ? 'parked' : job?.state) === state) return job
      if (waited > ms) throw new Error(`${id} is not ${state}: ${JSON.stringify(job)}`)
      this.pass(step)
    }
  }

  resultOf(id, more = {}, ms = undefined) {
    return decoded(this.reaches(id, 'done', more, ms).result)
  }

  signal(id, signal, value, more = {}) {
    return this.call('signal', { by: 'id', name: id, signal, value: encoded(value), ...more })
  }
}
