// Jobs in a work queue with a managed group: leases, nacks, dead letters, redrives, delays and order per key.

import type { Outcome } from '../support/checkers/history.ts'
import { JobHistory } from '../support/checkers/job-checker.ts'
import {
  type Answer,
  answerOf,
  deliveredOf,
  type Entry,
  itemsOf,
  msOf,
  wordsOf,
} from '../support/delivery/answers.ts'
import { Jobs } from '../support/delivery/jobs.ts'
import { Actor, type Stage } from './actor.ts'
import type { Ending, Task } from './client.ts'
import type { Prng } from './prng.ts'

export const JOBS = new Jobs('{jobs}')
/** From this build below its level, or from an earlier build. */
const TOO_EARLY = /^!ERR (not before all nodes are upgraded|unknown subcommand 'CFGSET')/

/** What the actors of jobs know together. */
export class JobSite {
  readonly history = new JobHistory()
  readonly leaseMs: number
  readonly maxDeliveries: number
  readonly isOrdered: boolean
  /** Whether there is a plain group, too, which reads at the end. */
  readonly isAudited: boolean
  /** The commands that must still succeed before any other. A cluster of an earlier level refuses them. */
  readonly opening: string[]
  /** The latest time that an actor has seen in an ID. */
  clock = 0
  /** Where memory is short, this field makes delayed jobs large enough to move to disk. */
  readonly delayedPadding: string

  constructor(prng: Prng, isMemoryShort: boolean) {
    this.delayedPadding = isMemoryShort ? ` pad ${'.'.repeat(9_000)}` : ''
    this.leaseMs = prng.pick([100, 400, 1500])
    this.maxDeliveries = prng.pick([0, 2, 4])
    this.isOrdered = prng.chance(0.6)
    this.isAudited = prng.chance(0.5)
    const settings = [
      `LEASE ${this.leaseMs} MAXDELIVERIES ${this.maxDeliveries}`,
      prng.pick(['BACKOFF 0 0', 'BACKOFF 20 200']),
      prng.pick(['', '', 'MAXINFLIGHT 8', 'PREFETCH 4', 'RATE 10 100']),
      prng.pick(['', 'CONSUMERTTL 500 HISTORY 20']),
      this.isOrdered ? 'ORDERBY k' : '',
    ]
    const groups = this.isAudited ? ['workers', 'audit'] : ['workers']
    this.opening = [
      ...groups.map(group => `XGROUP CREATE ${JOBS.key} ${group} 0 MKSTREAM`),
      `XGROUP CFGSET ${JOBS.key} workers ${settings.join(' ')}`,
      `XCFGSET ${JOBS.key} MAXLEN 0 ACKED`,
    ]
  }

  get isOpen(): boolean {
    return this.opening.length === 0
  }

  delivered({ t0, t1 }: Ending, answer: Answer): Entry[] {
    const jobs = deliveredOf(answer)
    for (const job of jobs) this.history.deliveries.push({ t0, t1, job })
    return jobs
  }

  finished({ t0, t1, outcome, attempts, reply }: Ending, job: Entry, token: string): void {
    const refused: Outcome = attempts === 1 ? 'fail' : 'info'
    const isRefused = outcome === 'ok' && reply === null
    this.history.finishes.push({ t0, t1, job, token, outcome: isRefused ? refused : outcome })
  }
}

export function jobTask(line: string, more: Partial<Task> = {}): Task {
  return { args: wordsOf(line), key: JOBS.key, producer: null, repeatable: true, block: 0, ...more }
}

abstract class JobActor extends Actor {
  protected readonly site: JobSite
  readonly #producer: string | null
  #sequence = 0

  constructor(stage: Stage, prng: Prng, id: number, site: JobSite, producer: string | null) {
    super(stage, prng, id)
    this.site = site
    this.#producer = producer
  }

  /** A task that is sent again only in a producer session. */
  protected once(): Partial<Task> {
    this.#sequence += 1
    const id = this.#producer
    return {
      repeatable: false,
      producer: id === null ? null : { id, epoch: 1, sequence: this.#sequence },
    }
  }

  /** A node that has not heard of the cluster's level yet refuses the command: its outcome is `fail`. */
  protected send(
    line: string,
    more: Partial<Task>,
    note: (ending: Ending, answer: Answer) => void,
  ): void {
    this.perform(jobTask(line, { expects: ['ERR', 'BUSYGROUP'], ...more }), ending => {
      const answer = answerOf(ending.reply)
      if (!String(answer).startsWith('!ERR')) return note(ending, answer)
      if (!TOO_EARLY.test(String(answer)))
        this.stage.violations.push(`${line} was answered ${answer}`)
      note({ ...ending, outcome: ending.attempts > 1 || more.producer ? 'info' : 'fail' }, null)
    })
  }
}

/** Sets the stream up, and then redrives dead letters and pauses the group. */
export class Foreman extends JobActor {
  override start(): void {
    this.rest()
  }

  protected act(): void {
    const { opening } = this.site
    const [line] = opening
    if (line !== undefined)
      this.send(line, {}, ({ outcome }) => outcome === 'ok' && opening.shift())
    else if (this.prng.chance(0.1))
      this.send(`XGROUP REDRIVE ${JOBS.key} workers COUNT 2`, {}, () => {})
    else if (this.prng.chance(0.03))
      this.send(`XGROUP CFGSET ${JOBS.key} workers PAUSE 150`, {}, () => {})
    else this.rest()
  }
}

export class JobWriter extends JobActor {
  protected act(): void {
    const { site, prng } = this
    if (!site.isOpen || prng.chance(0.3)) {
      this.rest()
      return
    }
    const value = this.nextValue()
    const at = site.clock + prng.below(1500)
    const form = prng.pick(['*', '*', `DELAY ${prng.between(1, 800)} *`, `AT ${at} * at ${at}`])
    const key = prng.chance(0.8) ? `k ${prng.below(6)}` : ''
    const pad = form === '*' ? '' : site.delayedPadding
    this.send(
      `XADD ${JOBS.key} ${form} v ${value}${pad} ${key}`,
      this.once(),
      ({ outcome }, id) => {
        site.history.adds.push({ value, outcome })
        if (outcome === 'ok') site.clock = msOf(id)
      },
    )
  }
}

/** Finishes most jobs. It renews, fails or forgets the others. */
export class JobWorker extends JobActor {
  readonly #name = `w${this.client.id}`
  #hands: Entry[] = []
  #isReading = false

  crash(): void {
    this.#hands = []
    this.client.die()
  }

  protected act(): void {
    const job = this.#hands.shift()
    if (job !== undefined) this.#handle(job)
    else if (this.site.isOpen && !this.#isReading) this.#read()
    else this.rest()
  }

  #read(): void {
    const block = this.blockMs()
    this.#isReading = true
    this.send(JOBS.read(this.#name, 3, block), { block }, (ending, answer) => {
      this.#isReading = false
      this.#hands.push(...this.site.delivered(ending, answer))
    })
  }

  #handle(job: Entry): void {
    const { history } = this.site
    const { id } = job
    const what = this.prng.chance(0.6)
      ? 'finish'
      : this.prng.pick(['forget', 'forget', 'renew', 'renew', 'FAIL', 'FAIL', 'SILENT', 'FATAL'])
    if (what === 'finish') {
      const token = this.nextValue()
      const more = { ...this.once(), repeatable: true }
      this.send(JOBS.finish(job, token), more, ending => this.site.finished(ending, job, token))
    } else if (what === 'renew') {
      this.send(JOBS.renew(this.#name, [id]), {}, ({ t0, t1 }, answer) => {
        if (itemsOf(answer).length > 0) history.renewals.push({ t0, t1, id })
        this.#hands.push(job)
      })
    } else if (what === 'forget') {
      this.rest()
    } else {
      history.nacks.push({ id, mode: what, t0: this.stage.world.scheduler.now / 1000 })
      this.send(JOBS.nack(this.#name, what, id), this.once(), () => {})
    }
  }
}
