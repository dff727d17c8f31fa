// Ends test files that never end by themselves.
//
// `--test-timeout` ends a test that waits, not a loop that never yields, nor a file that a timer or a
// socket keeps open: the runner would wait for ever. A file that was silent for longer than any test may
// take is killed, so that the run ends and the summary names it.

import type { ChildProcess } from 'node:child_process'
import { subscribe } from 'node:diagnostics_channel'
import { resolve } from 'node:path'

const CHECK_MS = 1000
/** What a file may need beyond its longest test: to load, and to close what it opened. */
const GRACE_MS = 5000

/** The limit of one test as the runner was told it, in ms. */
function testTimeout(): number {
  const flag = process.execArgv.find(each => each.startsWith('--test-timeout='))
  return flag === undefined ? Number.POSITIVE_INFINITY : Number(flag.split('=')[1])
}

export class SilenceWatch {
  readonly limitMs = testTimeout() + GRACE_MS
  /** When each running test file was heard last, by its path. */
  readonly #heard = new Map<string, { process: ChildProcess; at: number }>()
  readonly #ended = new Set<string>()
  readonly #timer = setInterval(() => this.#check(), CHECK_MS)

  constructor() {
    subscribe('child_process', message => {
      const { process } = message as { process: ChildProcess }
      // Known after this event.
      setImmediate(() => {
        const word = process.spawnargs.findLast(each => /\.[cm]?[jt]s$/.test(each))
        if (word === undefined) return
        const file = resolve(word)
        this.#heard.set(file, { process, at: performance.now() })
        process.once('exit', () => this.#heard.delete(file))
      })
    })
    this.#timer.unref()
  }

  heard(file: string): void {
    const known = this.#heard.get(file)
    if (known !== undefined) known.at = performance.now()
  }

  /** Whether this file was ended here. */
  hasEnded(file: string): boolean {
    return this.#ended.has(file)
  }

  #check(): void {
    const latest = performance.now() - this.limitMs
    for (const [file, { process, at }] of this.#heard) {
      if (at > latest) continue
      this.#ended.add(file)
      process.kill('SIGKILL')
    }
  }
}
