// Scenarios on a real cluster. Each run has keys of its own, so many run at once.
//
// The machine may be busy. So what must happen is waited for, and the server's own time says whether it came early.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { Connection } from '../../chaos/connection.ts'
import { type Answer, answerOf, assertFits, type Expected, fits, wordsOf } from './answers.ts'
import { type Blocked, type Scenario, Stage } from './stage.ts'

const POLL_MS = 25
/** What has not happened after so long never will. */
const PATIENCE_MS = 40_000
const ATTEMPTS = 8
/** The leader of the keys has changed. */
const ELSEWHERE = /^!(MOVED|CLUSTERDOWN|INDOUBT|TRYAGAIN|UNBLOCKED|EXECABORT)/

/** The run says nothing about the server, and is made again. */
class Disturbed extends Error {}

let runs = 0

export async function playOnCluster(cluster: LocalCluster, scenario: Scenario): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    runs += 1
    const key = `queue${runs}`
    const stage = new ClusterStage(key, cluster.respPort(await cluster.leaderOf(key)))
    try {
      return await stage.play(scenario)
    } catch (error) {
      if (!(error instanceof Disturbed) || attempt === ATTEMPTS) throw error
    } finally {
      await stage.close()
    }
  }
}

class ClusterStage extends Stage {
  /** Stands for `q`. */
  readonly #key: string
  readonly #port: number
  readonly #connection: Promise<Connection>
  readonly #others: Connection[] = []

  constructor(key: string, port: number) {
    super()
    this.#key = key
    this.#port = port
    this.#connection = Connection.open(port)
  }

  async close(): Promise<void> {
    for (const connection of [await this.#connection, ...this.#others]) connection.close()
  }

  async #ask(connection: Connection, line: string): Promise<Answer> {
    const key = this.#key
    const words = wordsOf(line).map(word => (word === 'q' ? key : word.replace('{q}', `{${key}}`)))
    const answer = answerOf(await connection.ask(words, PATIENCE_MS))
    if (typeof answer === 'string' && ELSEWHERE.test(answer)) throw new Disturbed(answer)
    return JSON.parse(JSON.stringify(answer).replaceAll(key, 'q'))
  }

  protected async send(line: string): Promise<Answer> {
    return this.#ask(await this.#connection, line)
  }

  protected async transact(lines: readonly string[]): Promise<Answer> {
    const answers = await Promise.all(['MULTI', ...lines, 'EXEC'].map(line => this.send(line)))
    return answers.at(-1) ?? null
  }

  protected async block(
    line: string,
    check: (answer: Answer, expected: Expected) => void,
  ): Promise<Blocked> {
    const connection = await Connection.open(this.#port)
    this.#others.push(connection)
    const id = await connection.ask(['CLIENT', 'ID'])
    let isAnswered = false
    const answer = this.#ask(connection, line)
    const end = () => (isAnswered = true)
    answer.then(end, end)
    const isBlocked = async () =>
      / flags=\w*b/.test(String(await this.send(`CLIENT LIST ID ${id}`)))
    await this.#poll(async () => isAnswered || (await isBlocked()), `${line} is blocked`)
    return {
      waits: async () => {
        await this.now()
        if (isAnswered) assert.fail(`${line} was answered ${await answer}`)
      },
      gets: async (expected, moment = 0) => {
        check(await answer, expected)
        await this.#assertReached(moment, line)
      },
    }
  }

  async reach(moment: number): Promise<void> {
    for (let now = await this.now(); now < moment; now = await this.now()) await sleep(moment - now)
  }

  async before(moment: number, steps: () => Promise<void>): Promise<void> {
    const failure = await steps().catch((error: unknown) => error)
    if ((await this.now()) >= moment) throw new Disturbed('the steps came too late')
    if (failure !== undefined) throw failure
  }

  async turns(moment: number, line: string, early: Expected, late: Expected): Promise<void> {
    let answer: Answer = null
    await this.#poll(async () => {
      answer = await this.ask(line)
      return !fits(answer, early)
    }, `the answer of ${line} changes`)
    assertFits(answer, late, line)
    await this.#assertReached(moment, line)
  }

  eventually(line: string, expected: Expected): Promise<void> {
    return this.#poll(async () => fits(await this.ask(line), expected), `${line} is ${expected}`)
  }

  async #poll(holds: () => Promise<boolean>, what: string): Promise<void> {
    const end = performance.now() + PATIENCE_MS
    while (!(await holds())) {
      assert.ok(performance.now() < end, what)
      await sleep(POLL_MS)
    }
  }

  async #assertReached(moment: number, line: string): Promise<void> {
    const early = moment - (await this.now())
    assert.ok(early <= 0, `${line} was answered ${early} ms too early`)
  }
}
