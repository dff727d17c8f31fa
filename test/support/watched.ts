// A process whose output a test waits for.

import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { until } from './until.ts'

const WAIT_MS_MAX = 90_000
const CHARACTERS_SHOWN = 6_000

export class Watched implements Disposable {
  /** Both streams. */
  output = ''
  readonly child: ChildProcessWithoutNullStreams
  /** Resolves with its exit code, or the name of a signal. */
  readonly ended: Promise<number | string>
  #hasEnded = false

  constructor([file = '', ...args]: readonly string[]) {
    this.child = spawn(file, args)
    for (const stream of [this.child.stdout, this.child.stderr])
      stream.setEncoding('utf8').on('data', text => {
        this.output += text
      })
    this.ended = once(this.child, 'close').then(([code, signal]) => {
      this.#hasEnded = true
      return code ?? signal
    })
  }

  /** Waits until it has printed all of `texts`. */
  async prints(texts: readonly string[], withinMs = WAIT_MS_MAX): Promise<void> {
    const missing = () => texts.find(text => !this.output.includes(text))
    const fail = () => assert.fail(`no "${missing()}" in: ${this.output.slice(-CHARACTERS_SHOWN)}`)
    await until(() => this.#hasEnded || missing() === undefined, 'output', withinMs, 50).catch(fail)
    if (missing() !== undefined) fail()
  }

  [Symbol.dispose](): void {
    this.child.kill('SIGKILL')
  }
}
