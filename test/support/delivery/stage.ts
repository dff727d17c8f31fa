// What a scenario of delivery is written against: a state machine with a simulated clock, or a real cluster.
//
// All times are the server's, in Unix ms. The machine is held to the millisecond. A cluster may be late, never early.

import assert from 'node:assert/strict'
import { type Answer, assertFits, deliveredOf, type Expected, mapOf, msOf } from './answers.ts'

export type Scenario = {
  readonly name: string
  /** For XGROUP CFGSET q g, after `BACKOFF 0 0`. Absent: the group is plain. */
  readonly settings?: string
  /** The fields of the entries 1-0, 2-0 and so on. A number: so many entries with the field `n`. */
  readonly entries: number | readonly string[]
  readonly play: (stage: Stage) => Promise<void>
}

/** A command that waits. */
export type Blocked = {
  /** Asserts that it has no answer so far. */
  waits(): Promise<void>
  /** Asserts that it gets `expected` at `moment`. Absent: now. */
  gets(expected: Expected, moment?: number): Promise<void>
}

/** `read a` stands for this, and its reply for the IDs in it. `read a COUNT 1` adds options. */
function expanded(line: string): string {
  const [, consumer, options = ''] = /^read (\S+)(.*)$/.exec(line) ?? []
  return consumer === undefined
    ? line
    : `XREADGROUP GROUP g ${consumer} COUNT 10${options} STREAMS q >`
}

function shortened(line: string, answer: Answer): Answer {
  if (!line.startsWith('read ') || !Array.isArray(answer)) return answer
  return deliveredOf(answer)
    .map(({ id }) => id)
    .join(' ')
}

export abstract class Stage {
  protected abstract send(line: string): Promise<Answer>
  protected abstract transact(lines: readonly string[]): Promise<Answer>
  /** @param check asserts the answer */
  protected abstract block(
    line: string,
    check: (answer: Answer, expected: Expected) => void,
  ): Promise<Blocked>

  /** Returns at `moment`. */
  abstract reach(moment: number): Promise<void>
  /** Runs steps whose answers hold only before `moment`. A cluster that is too late plays the scenario again. */
  abstract before(moment: number, steps: () => Promise<void>): Promise<void>
  /** Asserts that the answer of `line` is `early` until `moment`, and `late` from then on. */
  abstract turns(moment: number, line: string, early: Expected, late: Expected): Promise<void>
  /** Asserts the answer once the alarms that are due have rung. */
  abstract eventually(line: string, expected: Expected): Promise<void>

  /** The time that the log has now. */
  async now(): Promise<number> {
    await this.send('DEL {q}:clock')
    return msOf(await this.send('XADD {q}:clock * at now'))
  }

  async ask(line: string): Promise<Answer> {
    return shortened(line, await this.send(expanded(line)))
  }

  /** Asserts the answer. @returns it as text */
  async is(line: string, expected: Expected): Promise<string> {
    const answer = await this.ask(line)
    assertFits(answer, expected, line)
    return String(answer)
  }

  /** Asserts some fields of a map. */
  async has(line: string, expected: Readonly<Record<string, Expected>>): Promise<void> {
    const map = mapOf(await this.ask(line))
    for (const [name, value] of Object.entries(expected)) {
      assert.ok(name in map, `${line} has ${name}`)
      assertFits(map[name] ?? null, value, `${line}: ${name}`)
    }
  }

  /** Asserts the answers of commands in one transaction. @returns the time at which all of them ran */
  async atOnce(...steps: readonly (readonly [string, Expected])[]): Promise<number> {
    const lines = steps.map(([line]) => expanded(line))
    const answers = await this.transact([...lines, 'DEL {q}:clock', 'XADD {q}:clock * at now'])
    assert.ok(Array.isArray(answers), String(answers))
    for (const [i, [line, expected]] of steps.entries())
      assertFits(shortened(line, answers[i]), expected, line)
    return msOf(answers.at(-1))
  }

  /** Sends a read with BLOCK 0 on a connection of its own. */
  blocked(line: string): Promise<Blocked> {
    return this.block(expanded(`${line} BLOCK 0`), (answer, expected) =>
      assertFits(shortened(line, answer), expected, `${line} BLOCK 0`),
    )
  }

  async play({ settings, entries, play }: Scenario): Promise<void> {
    await this.is('XGROUP CREATE q g 0 MKSTREAM', 'OK')
    if (settings !== undefined) {
      const backoff = settings.includes('BACKOFF') ? '' : 'BACKOFF 0 0'
      await this.is(`XGROUP CFGSET q g ${backoff} ${settings}`, 'OK')
    }
    const all =
      typeof entries === 'number'
        ? Array.from({ length: entries }, (_, i) => `n ${i + 1}`)
        : entries
    for (const [i, fields] of all.entries())
      await this.is(`XADD q ${i + 1}-0 ${fields}`, `${i + 1}-0`)
    await play(this)
  }
}
