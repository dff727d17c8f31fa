// `slotcast dev --json` as a child process. It ends with this process, and does not keep it alive.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { UsageError } from '../client/errors.ts'
import type { Answer } from './protocol.ts'

const PROGRAM = fileURLToPath(new URL('../../bin/slotcast', import.meta.url))
/** Test runners set these variables for their own Node.js, for example to add loaders and coverage. */
const NOT_INHERITED = /^(NODE_|npm_)/
/** How much of the output is kept for an error. */
const OUTPUT_CHARS = 4000

/** JSON would turn NaN and Infinity into null, which stands for the default. */
function keepNonFinite(_: string, value: unknown): unknown {
  return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
}

export class DevProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #answers: AsyncIterator<string>
  readonly #ended: Promise<void>
  #output = ''
  #waits = 0
  #isStopped = false

  constructor() {
    const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name))
    // The system closes standard input however this process ends, and then the cluster stops.
    this.#child = spawn(PROGRAM, ['dev', '--temporary', '--json'], {
      // A runner may kill this whole process group, and somebody must be left to delete the data.
      detached: true,
      env: Object.fromEntries(inherited),
    })
    const note = (text: string): void => {
      this.#output = (this.#output + text).slice(-OUTPUT_CHARS)
    }
    this.#child.stderr.setEncoding('utf8').on('data', note)
    this.#child.on('error', error => note(error.message))
    // A write to a program that has ended shows as a missing answer.
    this.#child.stdin.on('error', () => {})
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]()
    this.#ended = new Promise(resolve => this.#child.once('close', () => resolve()))
  }

  /** @param name of the caller, for errors */
  async ask<T>(name: string, request: unknown): Promise<T> {
    this.#child.stdin.write(`${JSON.stringify(request, keepNonFinite)}\n`)
    const line = await this.#waitFor(this.#answers.next())
    if (this.#isStopped) throw new UsageError('the cluster is stopped')
    if (line.done) {
      await this.#waitFor(this.#ended)
      throw new Error(`${name}: slotcast dev has ended:\n${this.#output.trim()}`)
    }
    const answer: Answer<T> = JSON.parse(line.value)
    if (answer.ok) return answer
    throw new (answer.code === 'usage' ? UsageError : Error)(`${name}: ${answer.error}`)
  }

  /** Resolves when the nodes have ended and their data is deleted. */
  stop(): Promise<void> {
    this.#isStopped = true
    this.#child.stdin.end()
    return this.#waitFor(this.#ended)
  }

  /** Keeps this process alive only until `promise` settles. */
  async #waitFor<T>(promise: Promise<T>): Promise<T> {
    const handles = [this.#child, ...(this.#child.stdio.slice(0, 3) as Socket[])]
    this.#waits += 1
    for (const handle of handles) handle.ref()
    try {
      return await promise
    } finally {
      this.#waits -= 1
      if (this.#waits === 0) for (const handle of handles) handle.unref()
    }
  }
}
