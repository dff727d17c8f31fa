// The outside world of a handler. It replies to the items `ask` of a plan (job-program.ts), and notes their effects.
//
// Its rules depend on facts, and never on time. The name of an item becomes a fact once it has been asked, and a test may
// add other facts.

import type { JobProgram } from './job-program.ts'

export type Rule = {
  /** The CLASS that the item throws. Otherwise it gives its name. */
  readonly throws?: string
  readonly wrapped?: boolean
  /** It throws until this is a fact. By default it throws once. */
  readonly until?: string
  /** The reply waits until these are facts. */
  readonly after?: readonly string[]
}

export type Asked = { readonly name: string; readonly delivery: number; readonly ticket: number }
type Call = { readonly name: string; readonly delivery: number; readonly throws?: string }

export const CODE = 402

/** A step that has an effect in the world. */
export const effect = (name: string): object => ({ step: name, body: { ask: name } })

export class World {
  /** The items that have got their replies, in that order. */
  readonly calls: Call[] = []
  readonly #rules: Readonly<Record<string, Rule>>
  readonly #facts = new Set<string>()
  #open: { readonly program: JobProgram; readonly asked: Asked }[] = []

  constructor(rules: Readonly<Record<string, Rule>> = {}) {
    this.#rules = rules
  }

  /** The names of the calls that have succeeded. */
  get effects(): string[] {
    return this.calls.flatMap(({ name, throws }) => (throws ? [] : name))
  }

  /** All calls, with a `!` after those that have thrown. */
  get story(): string {
    return this.calls.map(({ name, throws }) => (throws ? `${name}!` : name)).join(' ')
  }

  /** From now on, it replies to these programs' handlers of `queue`. */
  serve(queue: string, ...programs: JobProgram[]): this {
    for (const program of programs)
      program.listen(event => {
        if (event.event === 'asked' && event.queue === queue) this.take(program, event)
      })
    return this
  }

  take(program: JobProgram, asked: Asked): void {
    this.#open.push({ program, asked })
    this.learn(asked.name)
  }

  /** The program has ended, so what it has asked for has no effect. */
  forget(ended: JobProgram): void {
    this.#open = this.#open.filter(({ program }) => program !== ended)
  }

  learn(fact: string): void {
    this.#facts.add(fact)
    const open = this.#open
    this.#open = []
    for (const { program, asked } of open) {
      const { name, delivery, ticket } = asked
      const { after = [], until, wrapped, ...rule } = this.#rules[name] ?? {}
      if (!after.every(each => this.#facts.has(each))) {
        this.#open.push({ program, asked })
        continue
      }
      const isOver = until ? this.#facts.has(until) : this.calls.some(call => call.name === name)
      const throws = isOver ? undefined : rule.throws
      this.calls.push({ name, delivery, throws })
      program.reply(ticket, throws ? { throws, code: CODE, wrapped } : { value: name })
    }
  }
}
