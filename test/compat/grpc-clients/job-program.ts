// A program that adds jobs and runs workers with one of the clients. It reads orders `{do, queue, ...}` and prints
// events `{event, ...}`, as lines of JSON. Times are in milliseconds, and an option that is left out is not passed on.
//
//   JOB      data, id, tenant, order, delayMs, every {name, rule}, skipIfWaiting, timeoutMs, keepResult,
//            unique ('unfinished'), replace (true)
//   SETTINGS leaseMs, maxDeliveries, backoffMs [min, max], rate {count, perMs}, keepFinished, timeoutMs.
//            A rate of null and a timeoutMs of 0 are passed on as "no limit", and a keepFinished of 0 is passed on too
//   STORED   SETTINGS, paused, retentionMs (0: none), groups (a list)
//   LIMITS   concurrency (0: none), rate {count, perMs} or null, weight, paused
//   FILTER   tenant, idPrefix, errorContains, parked. A tenant of '' and a parked of false are passed on
//   COUNTS   delayed, waiting, running, done, dead, schedules
//   STATUS   id, tenant, state, data, deliveries, progress, result, error, worker, and addedAt, dueAt, startedAt,
//            endedAt as Unix times, waitsFor, parent {queue, id}, and cells [{name, kind, state, value,
//            children {queue, idPrefix, count, done, failed}}]. What a job lacks is left out, null, '' or 0
//
// Each order makes a new handle of its queue, with `partitions` and `rememberIdsMs` if it has those.
//
// `work` has `concurrency`, `group` and SETTINGS. With `queues` it works on those, `queue` being the first. A worker that
// ends with an error tells `failed {text}`. `add` has `tag`, JOB and `traceparent`, and tells `added {tag, entryId}` or
// `failed {tag, text}`. The programs of release 0.3 know only these two orders.
//
// All other orders have a `tag` too, and hundreds may be open at once. Each tells `answered {tag, value}`, or
// `refused {tag, text}` with the library's error. For `run` and `wait` that also has `why`: `dead`, `unknown` (also if
// removed), `dropped` (the result) or `timeout`. A node's error has its `reason`.
//
//   addMany         jobs: [JOB]           [{entryId, duplicate}]
//   run             data, id, waitMs      the result
//   wait            id, waitMs            the result, or null
//   get             id                    STATUS, or null
//   list            state, FILTER         [STATUS], of all pages
//   retryAll,       state, FILTER         how many
//   removeAll
//   retry, remove   id                    true or false
//   retry, remove   state                 the same, for the first job of that list
//   get, wait,      added                 the same, for the object at this index of what the last `addMany` of `queue`
//   retry, remove                         has returned. A library that takes only texts gets the job's id or entry
//   run, wait, get, tenant                the same, for a job of that tenant. With `added`, the job has its own tenant
//   retry, remove
//   signal          id or added, tenant,  `accepted`, `duplicate` or `late`. With `missing`, the value is what a map of the
//                   name, value, missing  language gives for a key that it lacks. With neither, the call has no value
//   schedules                             [{name, rule, data, dueAt}]; the rule is a text or a number
//   removeSchedule  name                  true or false
//   configure       STORED                anything
//   configure       maxRunning,           anything
//                   tenants: LIMITS
//   configureTenant name, LIMITS,         anything
//                   pausedForMs, reset
//   limits                                {maxRunning (0: none), tenants: LIMITS}, from `describe`
//   tenants                               [{name, waiting, running, dead, oldestWaitMs, settings: LIMITS}], of all pages
//   describe                              {counts: COUNTS, settings: STORED or null, partitions: [{key, counts}]}
//   deadLetters                           [{data, reason}]
//   deadIds         count, after          the IDs of those dead letters
//   redrive         count                 how many
//   cancel          entryId               true or false
//   seek            group, time (Unix)    anything
//   delete                                true or false
//   deleteGroup     group                 true or false
//   close           timeoutMs             anything, once the last worker of `queue` has closed
//
// The handler tells `started {queue, id, tenant, entryId, delivery, data, traceparent, idempotencyKey}`, with the job's
// own queue. Then it follows these fields of the job's data, in this order:
//
//   progress      reports it
//   blockMs       keeps its thread or event loop busy
//   plan          does its items one after another (see below)
//   hangMs        sleeps, and ignores its signal
//   sleepMs       sleeps until its signal fires. If that has fired by now, it tells `lost {queue, entryId}` and returns
//   laterMs       asks for a retry after this time, unless this program has done so for that queue and entry before
//   fail, reject  throws an error with this text, or an unrecoverable one
//
// Otherwise it tells `finished {queue, entryId}`. It returns a text of `resultBytes` letters x, or with `badResult` a value
// that JSON cannot hold, or else `result`. With a `plan` and no `result` it returns the list of the items' values.
//
//   step: NAME      value, resultBytes,   The step's function tells `ran {queue, entryId, name}`, and sleeps. Then it
//                   fail, sleepMs, body   throws `fail`, or returns the value or so many letters x, or does the item `body`
//                                         inside the step and returns its value. No value gives null
//   sleep: NAME     ms                    null
//   waitFor: NAME   timeoutMs             the signal's value, or null after the timeout
//   children: NAME  queue, partitions,    the list of the results, with null for none. `timeoutMs` is that of the whole
//                   jobs: [JOB],          wait. The job's `traceparent` is the active one during the call
//                   timeoutMs, laterJobs, From the job's second delivery on, `laterJobs` takes the place of `jobs`.
//                   rememberIdsMs         `partitions` and `rememberIdsMs` go to the handle of the children's queue
//   all: [items]                          the list of their values. They run concurrently, and an error of one is
//                                         thrown in the language's usual way (Promise.all, gather, errors.Join, allOf)
//   seq: [items]                          the list of their values. They run one after another
//   race: [items]   winners: [items]      They run concurrently. Once the first has ended (Promise.race, a channel,
//                                         FIRST_COMPLETED, anyOf), its error is thrown, or else the item of `winners`
//                                         with its index is done. It gives [index, value, that item's value]. The
//                                         losers are neither cancelled nor waited for, and their errors are ignored
//   try: item       catch: {CLASS: item}, the item's value. If its error or one of that error's causes has a CLASS of
//                   rethrow               `catch` (instanceof, except, errors.As), that item is done, and it gives
//                                         [CLASS, detail, that item's value]. With `rethrow` it then throws the `same`
//                                         error, or a `wrapped` one: a plain error 'wrapped' with that cause
//   detach: item                          null at once. Nobody awaits the item. Only in TypeScript and with asyncio
//   ask: NAME                             The test decides what happens. It tells `asked {queue, id, entryId, delivery,
//                                         name, ticket}` with a new number as the ticket, and waits for the order
//                                         `reply {ticket, value, throws, code, wrapped}`, which has no tag and no answer.
//                                         It gives the value, or throws the CLASS `throws` with the message NAME. With
//                                         `wrapped`, that is the cause of a plain error 'wrapped'. It ignores the job's signal
//
//   CLASS    Declined        a class of the program with the number `code`. Its detail is 'MESSAGE CODE'
//            Outage          another class of the program, and in Go a sentinel that is wrapped with %w. Its detail is ''
//            Error           the language's plain error, which no `catch` names
//            ChildrenFailed  the library's, which is only caught. Its detail is the children's states, joined by commas
//
// A loop is written out as a `seq`, or as a `try` in a `catch`, with the index in each name.
//
// An item with `catches` catches every error, also the one that parks the job. It then gives `{caught}` with the error's
// message, and for failed children also `outcomes: [{state, result, error, id}]`. For a job with a `plan`, the worker's
// hook for failures tells `failureHook {queue, entryId, text}`.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { until } from '../../support/until.ts'

const WAIT_MS_MAX = 30_000
/** The programs that have the item `detach`. */
export const CAN_DETACH = ['typescript', 'python-asyncio']

export class JobProgram {
  readonly name: string
  /** What it has printed, each with the time `at`. */
  readonly events = []
  /** Resolves with its exit code, or the name of a signal. */
  readonly ended: Promise<number | string>
  readonly #child
  /** The events by kind and queue, since dozens of waits poll them. */
  readonly #lists = new Map()
  readonly #calls = new Map()
  readonly #listeners = new Set<(event) => void>()
  #errors = ''
  #tag = 0

  private constructor(name: string, [file, ...args]: readonly string[], variables: object) {
    this.name = name
    this.#child = spawn(file, args, { env: { ...process.env, ...variables } })
    this.#child.stdin.on('error', () => {})
    this.#child.stderr.on('data', text => {
      this.#errors += text
    })
    createInterface(this.#child.stdout).on('line', line => {
      const event = { ...JSON.parse(line), at: performance.now() }
      this.events.push(event)
      this.#listOf(event.event, event.queue).push(event)
      this.#calls.get(event.tag)?.(event)
      for (const listener of this.#listeners) listener(event)
    })
    this.ended = once(this.#child, 'close').then(([code, signal]) => {
      for (const answer of this.#calls.values()) answer({ text: `it ended: ${this.#errors}` })
      return code ?? signal
    })
  }

  static async start(
    name: string,
    command: readonly string[],
    variables = {},
  ): Promise<JobProgram> {
    const program = new JobProgram(name, command, variables)
    await program.until('ready', undefined)
    return program
  }

  /** Its standard error, where its library logs warnings. */
  get log(): string {
    return this.#errors
  }

  /** @returns the ID of the entry */
  async add(queue: string, data: unknown, options = {}): Promise<string> {
    const { entryId, text } = await this.#call({ do: 'add', queue, data, ...options })
    if (entryId === undefined) throw new Error(`${this.name} could not add a job: ${text}`)
    return entryId
  }

  /** @returns the `value` of the answer. A refusal is thrown, with its `why` and `reason` */
  async ask(verb: string, queue: string, values = {}) {
    const {
      event,
      value = null,
      text,
      why,
      reason,
    } = await this.#call({ do: verb, queue, ...values })
    if (event === 'answered') return value
    throw Object.assign(new Error(`${this.name}: ${verb} on ${queue}: ${text}`), { why, reason })
  }

  async #call(order: object) {
    if (this.#child.exitCode !== null) throw new Error(`${this.name} ended: ${this.#errors}`)
    const tag = ++this.#tag
    this.#say({ ...order, tag })
    const answer = await new Promise(resolve => this.#calls.set(tag, resolve))
    this.#calls.delete(tag)
    return answer
  }

  work(queue: string, options = {}): void {
    this.#say({ do: 'work', queue, concurrency: 1, ...options })
  }

  /** Ends an item `ask`. */
  reply(ticket: number, outcome: object): void {
    this.#say({ do: 'reply', ticket, ...outcome })
  }

  /** Calls `listener` with each later event. @returns the function that ends this */
  listen(listener: (event) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  told(event: string, queue?: string) {
    return [...this.#listOf(event, queue)]
  }

  #listOf(event: string, queue?: string) {
    return this.#lists.getOrInsert(event, new Map()).getOrInsert(queue, [])
  }

  /** Waits for `count` such events. @returns all of them */
  async until(event: string, queue: string | undefined, count = 1) {
    const holds = () => {
      const [failure] = this.told('failed')
      if (failure !== undefined) throw new Error(`${this.name} failed: ${failure.text}`)
      if (this.#child.exitCode) throw new Error(`${this.name} ended: ${this.#errors}`)
      return this.#listOf(event, queue).length >= count
    }
    await until(holds, `${this.name}: ${count} times ${event} ${queue ?? ''}`, WAIT_MS_MAX, 20)
    return this.told(event, queue)
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name)
  }

  #say(order: object): void {
    this.#child.stdin.write(`${JSON.stringify(order)}\n`)
  }
}
