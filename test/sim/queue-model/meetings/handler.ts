// One attempt of a job: asks for the cells of its plan as a library does, and compares the answers with earlier ones.

import type { Outcome } from '../../../../src/broker/jobs/work/frames.ts'
import { done } from '../../job-callers.ts'
import { type Book, QUEUE } from './book.ts'
import { type Cell, type Dice, type Job, type Passage, SIGNAL } from './jobs.ts'

const SLEEP_MS = 200
const THROWN = JSON.stringify({ type: 'Error', message: 'declined' })

export type Leased = { readonly token: string; readonly entry: string; readonly timeoutMs: number }

export type Attempt = {
  readonly job: Job
  readonly passage: Passage
  readonly leased: Leased
  readonly startedAt: number
  /** What its handler does when the model lets it go on. Null: it is not holding. */
  next: (() => void) | null
  isCancelled: boolean
}

/** What a handler needs of its worker (puppet.ts). */
type Puppet = {
  readonly isMended: boolean
  ask(attempt: Attempt, words: object, take: (answer: never) => void, call?: number): number
  finish(attempt: Attempt, outcome: Outcome): void
}

export class Handler {
  readonly #puppet: Puppet
  readonly #book: Book
  readonly #dice: Dice
  readonly #attempt: Attempt
  readonly #hold: (next: () => void) => void
  readonly #left: Cell[]

  /** @param hold calls `next` now, or when the model lets the handler go on */
  constructor(
    puppet: Puppet,
    book: Book,
    dice: Dice,
    attempt: Attempt,
    hold: (next: () => void) => void,
  ) {
    this.#puppet = puppet
    this.#book = book
    this.#dice = dice
    this.#attempt = attempt
    this.#hold = hold
    this.#left = [...attempt.job.plan]
  }

  run(): void {
    const cell = this.#left.shift()
    if (cell === undefined) this.#end()
    else if (cell === 'step') this.#step('charge', [])
    else if (cell === 'caught error') this.#catch()
    else if (cell === 'sleep') this.#ask('nap', { kind: cell, ms: SLEEP_MS }, () => this.run())
    else if (cell === 'signal') this.#waitFor()
    else this.#children()
    if (cell !== undefined) this.#attempt.job.features.add(cell)
  }

  #end(): void {
    const [puppet, attempt] = [this.#puppet, this.#attempt]
    const { job, leased } = attempt
    const finish = (): void => {
      if (!puppet.isMended && job.rejections-- > 0)
        puppet.finish(attempt, { kind: 'rejected', reason: 'rejected' })
      else if (!puppet.isMended && this.#dice.draws('failure', [0, 0.2]))
        puppet.finish(attempt, { kind: 'failed', reason: 'failed' })
      else puppet.finish(attempt, done(JSON.stringify(`${job} by ${leased.token}`)))
    }
    if (job.plan.length > 0) this.#hold(finish)
    else finish()
  }

  /** @param take gets every answer but `park` and an error */
  #ask(name: string, words: object, take: (answer) => void, call?: number, onError?): number {
    const [puppet, book, attempt] = [this.#puppet, this.#book, this.#attempt]
    const { job, passage } = attempt
    const hear = answer => {
      const text = answer.error?.text ?? answer.value ?? answer.failure ?? ''
      book.tell(`  ${job} gets ${name}: ${answer.kind} ${text}`)
      const isGone = attempt.isCancelled || !book.rowsOf(job).some(row => row.state === 'running')
      if (isGone || (answer.kind === 'error' && !answer.isPermanent))
        return puppet.finish(attempt, { kind: 'failed', reason: 'its call has failed' })
      if (answer.kind === 'error') {
        if (!onError?.(text)) book.fail('calls-succeed', `${name} of ${job} is refused: ${text}`)
        return puppet.finish(attempt, { kind: 'rejected', reason: text })
      }
      if (answer.kind !== 'park') return take(answer)
      if (passage.learned.has(name)) book.fail('learned-stays', `${job} waits for ${name} again`)
      if (name === SIGNAL && job.signal !== null && !job.mayRepeat)
        book.fail('signal-arrives', `${job} waits for the signal ${job.signal}, which was accepted`)
      job.waitsFor = name
      job.waitsAt.set(attempt.leased.entry, name)
      puppet.finish(attempt, { kind: 'parked', cells: [name] })
    }
    return puppet.ask(attempt, { name, caught: [], ...words }, hear, call)
  }

  #learn(name: string, text: string): void {
    const { job, passage } = this.#attempt
    const earlier = passage.learned.get(name)
    if (earlier !== undefined && earlier !== text)
      this.#book.fail('learned-stays', `${name} of ${job} was ${earlier}, and is now ${text}`)
    if (earlier !== undefined) this.#book.count('cells replayed')
    passage.learned.set(name, text)
  }

  #step(name: string, caught: readonly object[], onAnswer = () => {}): void {
    const { job, passage, leased } = this.#attempt
    const stored = ({ value }): void => {
      if (!passage.sent.has(`${value}`))
        this.#book.fail('fresh-steps', `${job} has got ${value}, which another passage has stored`)
      this.#learn(name, `${value}`)
      this.run()
    }
    const call = this.#ask(name, { kind: 'step', caught }, answer => {
      onAnswer()
      if (answer.kind === 'value') return stored(answer)
      if (passage.learned.has(name)) this.#learn(name, 'to run again')
      const value = JSON.stringify(`${job} ${name} ${leased.token}`)
      passage.sent.add(value)
      this.#ask(name, { kind: 'result', value: Buffer.from(value) }, stored, call)
    })
  }

  /** The step `card` throws, and the handler goes on with the step `wallet`. */
  #catch(): void {
    const { passage } = this.#attempt
    const call = this.#ask('card', { kind: 'step' }, answer => {
      if (answer.kind === 'thrown' || passage.learned.has('card')) {
        this.#learn('card', answer.kind === 'thrown' ? `${answer.value}` : 'to run again')
        return this.#step('wallet', [])
      }
      const isRecorded = this.#book.isUpgraded
      const caught = [{ name: 'card', error: Buffer.from(THROWN), previous: '' }]
      const goOn = (): void =>
        this.#step('wallet', caught, () => isRecorded && this.#learn('card', THROWN))
      this.#ask('card', { kind: 'failed' }, goOn, call)
    })
  }

  #waitFor(): void {
    const { job } = this.#attempt
    this.#ask(SIGNAL, { kind: 'signal' }, ({ value }) => {
      const must = job.mayRepeat ? null : job.signal
      if (must === null ? !job.signals.has(`${value}`) : must !== `${value}`)
        this.#book.fail('signal-arrives', `${job} has got the signal ${value}`)
      this.#learn(SIGNAL, `${value}`)
      this.run()
    })
  }

  #children(): void {
    const [book, puppet, attempt] = [this.#book, this.#puppet, this.#attempt]
    const { job, passage } = attempt
    const mayDiffer = passage.sent.has('parts') && !puppet.isMended
    passage.children ??= this.#dice.childrenOf(job)
    const differs = mayDiffer && this.#dice.draws('changed list', [0, 0.2])
    const children = differs ? passage.children.toReversed() : passage.children
    for (const child of children) book.jobs.set(child.data, child)
    const jobs = children.map(({ data, options: { order, delayMs, timeoutMs } }) => {
      return { data: Buffer.from(data), order, delayMs, timeoutMs }
    })
    book.tell(`  ${job} has the children ${children.map(each => `${each.data} ${each.lane}`)}`)
    const partitions = book.settings.partitions || undefined
    const take = ({ outcomes, failure }) => {
      for (const [i, child] of children.entries()) {
        const { state, result } = outcomes[i]
        const isTrue = state !== 'done' || `${result}`.startsWith(`"${child} by`)
        if (!isTrue) book.fail('learned-stays', `${job} has got ${result} for its child ${child}`)
        if (state === 'lost' && !child.isRemoved)
          book.fail('nothing-vanishes', `${job} is told that its child ${child} is lost`)
      }
      if (failure) return puppet.finish(attempt, { kind: 'rejected', reason: failure })
      this.#learn(
        'parts',
        outcomes
          .map(({ result }) => `${result}`)
          .sort()
          .join(),
      )
      this.run()
    }
    const isExpected = (text: string): boolean => {
      const why = differs && /differ/.test(text) ? 'changed lists' : /order/.test(text) && 'circles'
      if (why) book.count(`${why} refused`)
      return why !== false
    }
    this.#ask(
      'parts',
      { kind: 'children', queue: QUEUE, jobs, partitions },
      take,
      undefined,
      isExpected,
    )
    if (children.some(child => child.isStored)) passage.sent.add('parts')
  }
}
