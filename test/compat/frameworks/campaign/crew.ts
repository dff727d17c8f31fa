// The processes of one framework in a campaign. A worker that ends is started again, as a service manager would do.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../../../support/until.ts'
import { killGroup } from '../program.ts'
import { type Journal, readJournal } from './journal.ts'
import { type Participant, WORKERS } from './participants.ts'
import { resumption } from './verdict.ts'

const RESTART_MS = 500
/** Far over what a program needs to start or to end: machines that test are busy. */
const STEP_MS_MAX = 120_000

export class Crew {
  readonly participant: Participant
  /** How often a worker has ended by itself. */
  restarts = 0
  readonly #paths: { readonly journal: string; readonly end: string; readonly log: string }
  readonly #environment: NodeJS.ProcessEnv
  readonly #running = new Set<ChildProcess>()
  #producer: ChildProcess | null = null
  #isOver = false

  /** @param environment the target and the rate */
  constructor(participant: Participant, directory: string, environment: object) {
    this.participant = participant
    const path = (ending: string) => join(directory, `${participant.name}.${ending}`)
    this.#paths = { journal: path('journal'), end: path('end'), log: path('log') }
    writeFileSync(this.#paths.journal, '')
    const files = { CAMPAIGN_JOURNAL: this.#paths.journal, CAMPAIGN_END: this.#paths.end }
    this.#environment = { ...process.env, ...environment, ...files }
  }

  get journal(): Journal {
    return readJournal(this.#paths.journal)
  }

  /** Starts the processes, and waits until the first job has run or the lock was held. */
  async start(): Promise<void> {
    const { habits, workers = WORKERS } = this.participant
    const isLock = habits === null
    for (let i = 0; i < workers; i += 1) this.#supervise(isLock ? ['contend', String(i)] : ['work'])
    if (!isLock) this.#producer = this.#spawn(['produce'])
    await this.awaitProgress(0)
  }

  /** Waits until a job has run that was added after `since`, or the lock was taken after it. */
  awaitProgress(since: number): Promise<void> {
    return this.#until('progress', () => Number.isFinite(resumption(this.journal, since)))
  }

  async stopProducer(): Promise<void> {
    writeFileSync(this.#paths.end, '')
    if (this.#producer !== null) await this.#awaitEnd(this.#producer, 'the producer')
  }

  /** Ends the workers. Then the framework notes the jobs that it still has. */
  async finish(): Promise<void> {
    await this.stop()
    if (this.#producer !== null) await this.#awaitEnd(this.#spawn(['list']), 'the list of jobs')
  }

  async stop(): Promise<void> {
    this.#isOver = true
    const ends = [...this.#running].map(child => once(child, 'exit'))
    this.kill()
    await Promise.all(ends)
  }

  kill(): void {
    for (const { pid } of this.#running) killGroup(pid)
  }

  #supervise(args: readonly string[]): void {
    if (this.#isOver) return
    this.#spawn(args).once('exit', () => {
      if (this.#isOver) return
      this.restarts += 1
      setTimeout(() => this.#supervise(args), RESTART_MS)
    })
  }

  #spawn(args: readonly string[]): ChildProcess {
    const [file = '', ...first] = this.participant.command
    const log = openSync(this.#paths.log, 'a')
    // In a process group of its own, which its children share.
    const child = spawn(file, [...first, ...args], {
      stdio: ['ignore', log, log],
      env: this.#environment,
      detached: true,
    })
    closeSync(log)
    this.#running.add(child)
    return child.once('exit', () => {
      this.#running.delete(child)
      killGroup(child.pid)
    })
  }

  async #awaitEnd(child: ChildProcess, what: string): Promise<void> {
    await this.#until(`the end of ${what}`, () => !this.#running.has(child))
    if (child.exitCode !== 0) throw new Error(`${what} has failed; see ${this.#paths.log}`)
  }

  #until(what: string, holds: () => boolean): Promise<void> {
    return until(holds, `${what} (see ${this.#paths.log})`, STEP_MS_MAX, 500)
  }
}
