// A program that adds jobs and runs workers with one of the clients. It reads and prints lines of JSON.
//
// Its handler tells `started`. It sleeps for the `sleepMs` of the job's data, and returns if it is `lost` meanwhile. It
// throws an error with the text `fail`, or an unrecoverable one with the text `reject`. Otherwise it tells `finished`.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { until } from '../../support/until.ts'

const WAIT_MS_MAX = 30_000

export class JobProgram {
  readonly name: string
  /** What it has printed, each with the time `at`. */
  readonly events = []
  /** Resolves with its exit code, or the name of a signal. */
  readonly ended: Promise<number | string>
  readonly #child
  readonly #adds = new Map()
  #errors = ''
  #tag = 0

  private constructor(name: string, [file, ...args]: readonly string[]) {
    this.name = name
    this.#child = spawn(file, args)
    this.#child.stdin.on('error', () => {})
    this.#child.stderr.on('data', text => {
      this.#errors += text
    })
    createInterface(this.#child.stdout).on('line', line => {
      const event = { ...JSON.parse(line), at: performance.now() }
      this.events.push(event)
      this.#adds.get(event.tag)?.(event)
    })
    this.ended = once(this.#child, 'close').then(([code, signal]) => {
      for (const answer of this.#adds.values()) answer({ text: `it ended: ${this.#errors}` })
      return code ?? signal
    })
  }

  static async start(name: string, command: readonly string[]): Promise<JobProgram> {
    const program = new JobProgram(name, command)
    await program.until('ready', undefined)
    return program
  }

  /** @returns the ID of the entry */
  async add(queue: string, data: unknown, options = {}): Promise<string> {
    if (this.#child.exitCode !== null) throw new Error(`${this.name} ended: ${this.#errors}`)
    const tag = ++this.#tag
    this.#say({ do: 'add', tag, queue, data, ...options })
    const { entryId, text } = await new Promise(answer => this.#adds.set(tag, answer))
    this.#adds.delete(tag)
    if (entryId === undefined) throw new Error(`${this.name} could not add a job: ${text}`)
    return entryId
  }

  work(queue: string, options = {}): void {
    this.#say({ do: 'work', queue, concurrency: 1, ...options })
  }

  told(event: string, queue?: string) {
    return this.events.filter(each => each.event === event && each.queue === queue)
  }

  /** Waits for `count` such events. @returns all of them */
  async until(event: string, queue: string | undefined, count = 1) {
    const holds = () => {
      const [failure] = this.told('failed')
      if (failure !== undefined) throw new Error(`${this.name} failed: ${failure.text}`)
      if (this.#child.exitCode) throw new Error(`${this.name} ended: ${this.#errors}`)
      return this.told(event, queue).length >= count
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
