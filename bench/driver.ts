// A load in another language. It answers each line with a line of JSON, and lives through all rounds, so it stays warm.

import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'

export class Driver {
  readonly #name: string
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #lines: AsyncIterator<string>

  /** The program must end with its input. */
  constructor(name: string, [program = '', ...args]: readonly string[], env = process.env) {
    this.#name = name
    this.#child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], env })
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
    this.#child.stdin.on('error', () => {})
  }

  get pid(): number {
    return this.#child.pid as number
  }

  async ask<T>(line: string): Promise<T> {
    this.#child.stdin.write(`${line}\n`)
    const { done, value } = await this.#lines.next()
    if (done) throw new Error(`${this.#name} has ended during "${line}"`)
    return JSON.parse(value)
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL')
  }
}
