// The life of `slotcast backup run`: rounds on a schedule, and beside them new bases, retention and verification.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Agent } from '../../backup/agent/agent.ts'
import type { Catalog, Verification } from '../../backup/store/catalog.ts'
import { prune } from '../../backup/store/retention.ts'
import { isoTime } from '../../base/clock.ts'
import { EXIT_REFUSED, OperationalError, Refused } from '../../base/errors.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import { counted, spellAge } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { asStoreError } from '../../objects/object-store.ts'

export type Schedule = {
  /** When the round after one at `last` begins. */
  readonly next: (last: Ms) => Ms
  readonly keepMs: Ms
  /** 0: never. */
  readonly verifyMs: Ms
  /** Names the store to `backup verify`. */
  readonly store: readonly string[]
}

const RETRY_MS: Ms = 1_000
const RETRY_MS_MAX: Ms = 60_000
const SLOW_MS: Ms = 30_000
const PRUNE_MS: Ms = 60 * 60_000
/** Between two looks at the notes of verifications. */
const VERIFY_RETRY_MS: Ms = 10 * 60_000
/** After a verification that began and left no result. It doubles with each further one. */
const UNFINISHED_MS: Ms = 60 * 60_000

/** Work beside the rounds, of which one runs at a time. */
type Duty = { isRunning: boolean; notBefore: Ms }

export class AgentLoop {
  readonly #agent: Agent
  readonly #schedule: Schedule
  readonly #say: (text: string) => void
  readonly #failures: Counter
  readonly #renewing: Duty = { isRunning: false, notBefore: 0 }
  readonly #pruning: Duty = { isRunning: false, notBefore: 0 }
  readonly #verifying: Duty = { isRunning: false, notBefore: 0 }
  #verification: Verification | null = null
  /** The store may refuse the note of a verification, which must not be repeated for that. */
  #verifiedAt: Ms = 0
  /** The start of the last unfinished verification that the operator was told of. */
  #toldStart: Ms = 0
  #needsAllBases = false
  #child: ChildProcess | null = null

  constructor(agent: Agent, schedule: Schedule, metrics: Metrics, say: (text: string) => void) {
    this.#agent = agent
    this.#schedule = schedule
    this.#say = say
    this.#failures = metrics.counter('backup_failures_total', 'Rounds and other work that failed.')
    metrics.gauge({
      name: 'backup_gaps_total',
      help: 'Gaps that this agent could not avoid.',
      read: () => agent.gaps,
    })
    metrics.series({
      name: 'backup_stored_timestamp_seconds',
      help: 'The time up to which this store has all writes.',
      read: () => (agent.storedAt === 0 ? [] : [[{}, agent.storedAt / 1000]]),
    })
    const verified = (name: string, help: string, read: (last: Verification) => number): void =>
      metrics.series({
        name,
        help,
        read: () => (this.#verification === null ? [] : [[{}, read(this.#verification)]]),
      })
    verified(
      'backup_verified_timestamp_seconds',
      'When the last verification ended.',
      ({ time }) => time / 1000,
    )
    verified('backup_damaged', '1 if the last verification found damage.', ({ isOk }) =>
      Number(!isOk),
    )
  }

  /** @throws only before the first round has succeeded, for what no retry can mend */
  async run(): Promise<never> {
    let catalog: Catalog | null = null
    for (let retryMs = 0; ;) {
      const began = Date.now()
      try {
        const time = await this.#round()
        if (catalog !== this.#agent.catalog || retryMs > 0)
          this.#say(`${this.#agent.catalog?.location} can restore ${isoTime(time)}`)
        catalog = this.#agent.catalog as Catalog
        retryMs = 0
        this.#beginDuties(catalog)
      } catch (error) {
        const isFinal = error instanceof Refused || (error as OperationalError).code === 'CONFIG'
        if (isFinal && catalog === null) throw error
        retryMs = Math.min(RETRY_MS_MAX, Math.max(RETRY_MS, 2 * retryMs))
        this.#failed(`the round has failed, and is tried again in ${retryMs / 1000} s`, error)
      }
      await (retryMs > 0 ? sleep(retryMs) : sleepUntil(this.#schedule.next(began), began))
    }
  }

  /** A store that hangs gives no error for a long time. */
  #round(): Promise<Ms> {
    const began = performance.now()
    const tell = (): void =>
      this.#say(`the round has not ended after ${spellAge(performance.now() - began)}`)
    const timer = setInterval(tell, SLOW_MS)
    return this.#agent.round(false).finally(() => clearInterval(timer))
  }

  stop(): void {
    this.#child?.kill()
  }

  #beginDuties(catalog: Catalog): void {
    const { keepMs, verifyMs } = this.#schedule
    this.#begin(this.#renewing, 'a new base could not be stored', RETRY_MS_MAX, async () => {
      const isFull = this.#needsAllBases
      await this.#agent.renewBases(isFull)
      if (isFull) this.#needsAllBases = false
      return 0
    })
    this.#begin(this.#pruning, 'old objects could not be removed', RETRY_MS_MAX, async () => {
      const removed = await prune(catalog, keepMs)
      if (removed > 0) this.#say(`removed ${counted(removed, 'old object')}`)
      return Math.min(PRUNE_MS, keepMs)
    })
    if (verifyMs > 0)
      this.#begin(this.#verifying, 'the verification could not finish', VERIFY_RETRY_MS, () =>
        this.#verify(catalog),
      )
  }

  /** @param work returns the time until it is due again */
  #begin(duty: Duty, failure: string, retryMs: Ms, work: () => Promise<Ms>): void {
    if (duty.isRunning || performance.now() < duty.notBefore) return
    duty.isRunning = true
    void work()
      .catch((error: unknown) => {
        this.#failed(failure, error)
        return retryMs
      })
      .then(ms => Object.assign(duty, { isRunning: false, notBefore: performance.now() + ms }))
  }

  /** A replay takes the memory of a shard and much time, so it gets a process of its own. */
  async #verify(catalog: Catalog): Promise<Ms> {
    const { verifyMs, store } = this.#schedule
    this.#verification = await catalog.lastVerification()
    const leftMs = (await this.#verificationDue(catalog)) - Date.now()
    // An operator may verify meanwhile, and the metrics should show that.
    if (leftMs > 0) return Math.min(leftMs, verifyMs, VERIFY_RETRY_MS)
    await catalog.noteVerificationStart(Date.now()).catch(asStoreError)
    const words = ['backup', 'verify', ...store, '--cluster', catalog.cluster, '--replay', '--json']
    const args = [...process.execArgv, process.argv[1] as string, ...words]
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] })
    this.#child = child
    const [output, [code, signal]] = await Promise.all([text(child.stdout), once(child, 'exit')])
    const report = output.startsWith('{') && code !== null ? JSON.parse(output) : {}
    if (report.damage === undefined || (code !== 0 && code !== EXIT_REFUSED))
      throw new OperationalError('DISK', report.error ?? `its process ended with ${code ?? signal}`)
    this.#verification = { time: Date.now(), isOk: code === 0 }
    this.#say(code === 0 ? 'verified the backup' : `the backup is damaged: ${report.damage[0]}`)
    // Otherwise the coming points could not be restored either.
    this.#needsAllBases ||= report.newest_is_restorable === false
    this.#verifiedAt = Date.now()
    return Math.min(verifyMs, VERIFY_RETRY_MS)
  }

  /** A replay that runs out of memory may take the agent's container with it, and must not do so after each restart. */
  async #verificationDue(catalog: Catalog): Promise<Ms> {
    const { verifyMs } = this.#schedule
    const ended = Math.max(this.#verification?.time ?? 0, this.#verifiedAt)
    const starts = (await catalog.verificationStarts()).filter(time => time > ended)
    const start = starts.at(-1)
    if (start === undefined) return ended + verifyMs
    const due = start + Math.min(verifyMs, UNFINISHED_MS * 2 ** (starts.length - 1))
    if (start !== this.#toldStart)
      this.#say(
        `the verification of ${isoTime(start)} has not finished, and the next is due at ${isoTime(due)}. If it was killed, give the agent more memory`,
      )
    this.#toldStart = start
    return due
  }

  #failed(what: string, error: unknown): void {
    if (!(error instanceof OperationalError || error instanceof Refused)) throw error
    this.#failures.add()
    this.#say(`${what}: ${error.message}`)
  }
}

/** Looks at the clock each minute, since it may be set. A clock that goes back to before `since` ends the wait. */
async function sleepUntil(time: Ms, since: Ms): Promise<void> {
  for (let now = Date.now(); now >= since && now < time; now = Date.now())
    await sleep(Math.min(time - now, RETRY_MS_MAX))
}
