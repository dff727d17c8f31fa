// Scenarios on a state machine alone. Time passes only when a scenario lets it, and everything is on time.

import assert from 'node:assert/strict'
import { Wait } from '../../../src/base/wait.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import type { Answer, Expected } from './answers.ts'
import { Leader, shown } from './leader.ts'
import { type Blocked, Stage } from './stage.ts'

type Waiter = { readonly line: string; outcome: Reply | Wait }

export class MachineStage extends Stage {
  readonly #leader = new Leader()
  readonly #waiters: Waiter[] = []

  protected async send(line: string): Promise<Answer> {
    const answer = this.#leader.run(line)
    this.#settle()
    return answer
  }

  protected async transact(lines: readonly string[]): Promise<Answer> {
    const answer = this.#leader.transact(lines)
    this.#settle()
    return answer
  }

  protected async block(
    line: string,
    check: (answer: Answer, expected: Expected) => void,
  ): Promise<Blocked> {
    const waiter = { line, outcome: this.#leader.outcome(line) }
    this.#waiters.push(waiter)
    this.#settle()
    const waits = async () => assert.ok(waiter.outcome instanceof Wait, `${line} still waits`)
    return {
      waits,
      gets: async (expected, moment) => {
        if (moment !== undefined) {
          await this.reach(moment - 1)
          await waits()
          await this.reach(moment)
        }
        check(shown(waiter.outcome), expected)
      },
    }
  }

  async reach(moment: number): Promise<void> {
    const leader = this.#leader
    while (leader.now < moment) {
      const due = this.#waiters.map(
        ({ outcome }) => (outcome instanceof Wait && outcome.dueAt) || moment,
      )
      leader.now = Math.min(moment, leader.machine.alarms.next, ...due)
      this.#settle()
    }
  }

  async before(moment: number, steps: () => Promise<void>): Promise<void> {
    await steps()
    assert.ok(this.#leader.now < moment, 'the steps are in time')
  }

  async turns(moment: number, line: string, early: Expected, late: Expected): Promise<void> {
    await this.is(line, early)
    await this.reach(moment - 1)
    await this.is(line, early)
    await this.reach(moment)
    await this.is(line, late)
  }

  async eventually(line: string, expected: Expected): Promise<void> {
    await this.is(line, expected)
  }

  /** Rings the alarms, and runs the waiting commands that a replica would run, until nothing is left to do. */
  #settle(): void {
    for (let rounds = 0; ; rounds += 1) {
      assert.ok(rounds < 100, 'waiting commands come to rest')
      this.#leader.ring()
      const ready = this.#leader.machine.blocking.takeReadyKeys()
      const woken = this.#waiters.filter(waiter => this.#isWoken(waiter, ready))
      if (woken.length === 0) return
      for (const waiter of woken) waiter.outcome = this.#leader.outcome(waiter.line, true)
    }
  }

  #isWoken({ outcome }: Waiter, ready: readonly string[] | 'all'): boolean {
    if (!(outcome instanceof Wait)) return false
    const { machine, now } = this.#leader
    if (ready === 'all' || (outcome.dueAt > 0 && outcome.dueAt <= now)) return true
    return outcome.keys.some(
      key => ready.includes(key) && machine.blocking.servable(key, outcome.queue, now) > 0,
    )
  }
}
