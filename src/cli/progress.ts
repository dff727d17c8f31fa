// Shows on standard error how far a long step has come, and how long it will take.

import { spellAge } from '../base/readable.ts'

/** A terminal's line is rewritten. Anything else gets a new line each time, and so less often. */
const TERMINAL_MS = 250
const LOG_MS = 5_000
/** An estimate from less time says little. */
const ESTIMATE_AFTER_MS = 1_000
const CLEAR_LINE = '\r\x1b[K'

type Output = { readonly isTTY?: boolean; write(text: string): unknown }

export class Progress {
  readonly #output: Output
  readonly #now: () => number
  #step = ''
  #began = 0
  #shown = 0
  #hasLine = false

  constructor(output: Output = process.stderr, now: () => number = () => performance.now()) {
    this.#output = output
    this.#now = now
  }

  /** @param done the share of the step, 0 to 1 */
  readonly show = (step: string, done: number): void => {
    const now = this.#now()
    if (step !== this.#step) {
      this.#step = step
      this.#began = now
      this.#shown = now
    }
    const { isTTY } = this.#output
    if (now - this.#shown < (isTTY ? TERMINAL_MS : LOG_MS)) return
    this.#shown = now
    const spent = now - this.#began
    const leftMs = Math.max(1_000, (spent * (1 - done)) / done)
    const left = spent >= ESTIMATE_AFTER_MS && done > 0 ? `, about ${spellAge(leftMs)} left` : ''
    const line = `${step}: ${Math.floor(Math.min(done, 1) * 100)} %${left}`
    this.#output.write(isTTY ? `${CLEAR_LINE}${line}` : `${line}\n`)
    this.#hasLine = isTTY === true
  }

  /** Writes a line that stays. */
  readonly say = (text: string): void => {
    this.clear()
    this.#output.write(`slotcast: ${text}\n`)
  }

  clear(): void {
    if (this.#hasLine) this.#output.write(CLEAR_LINE)
    this.#hasLine = false
  }
}
