// The whole terminal as a screen that is drawn in place. The terminal is as before when the process ends.

import { writeSync } from 'node:fs'

const CSI = '\x1b['
/** The alternate screen, no cursor, and no wrapping of long lines. */
const ENTER = `${CSI}?1049h${CSI}?25l${CSI}?7l`
const LEAVE = `${CSI}?7h${CSI}?25h${CSI}?1049l`
const CTRL_C = '\x03'
const CTRL_D = '\x04'
const CTRL_Z = '\x1a'
/** Exit codes as the shell would report them. */
const ENDING_SIGNALS = { SIGHUP: 129, SIGINT: 130, SIGQUIT: 131, SIGTERM: 143 }

export type Size = { readonly columns: number; readonly rows: number }

/** For a terminal that tells none. */
const USUAL: Size = { columns: 80, rows: 24 }

export class Screen {
  readonly #lines: (size: Size) => readonly string[]
  #isEntered = false

  /**
   * Takes the terminal until the process ends. `q`, Ctrl-C and Ctrl-D end it with exit code 0.
   *
   * @param lines what to show, without control characters. It is asked again when the size changes
   * @param pressed gets the other keys
   */
  constructor(lines: (size: Size) => readonly string[], pressed: (key: string) => void) {
    this.#lines = lines
    process.once('exit', () => this.leave())
    for (const [signal, code] of Object.entries(ENDING_SIGNALS))
      process.on(signal, () => process.exit(code))
    process.on('SIGCONT', () => this.#enter())
    process.stdout.on('resize', () => this.draw())
    if (process.stdin.isTTY)
      process.stdin.setEncoding('utf8').on('data', (keys: string) => {
        // Arrows and the like begin with an escape.
        for (const key of keys.startsWith('\x1b') ? '' : keys) {
          if (key === 'q' || key === CTRL_C || key === CTRL_D) process.exit(0)
          else if (key === CTRL_Z) this.#suspend()
          else pressed(key)
        }
      })
    this.#enter()
  }

  static get size(): Size {
    return {
      columns: process.stdout.columns || USUAL.columns,
      rows: process.stdout.rows || USUAL.rows,
    }
  }

  draw(): void {
    const { size } = Screen
    const lines = this.#lines(size).slice(0, size.rows)
    const filled = Array.from({ length: size.rows }, (_, i) => lines[i] ?? '')
    const cut = filled.map(line => `${CSI}2K${line.slice(0, size.columns).toWellFormed()}`)
    process.stdout.write(`${CSI}H${cut.join('\r\n')}`)
  }

  /** Gives the terminal back. */
  leave(): void {
    if (!this.#isEntered) return
    this.#isEntered = false
    try {
      if (process.stdin.isTTY) process.stdin.setRawMode(false)
      writeSync(process.stdout.fd, LEAVE)
    } catch {
      // The terminal is gone.
    }
  }

  #enter(): void {
    if (process.stdin.isTTY) process.stdin.setRawMode(true)
    if (!this.#isEntered) process.stdout.write(ENTER)
    this.#isEntered = true
    this.draw()
  }

  #suspend(): void {
    this.leave()
    // As the terminal does it outside of raw mode: for the whole job, which may include `npx`.
    process.kill(0, 'SIGTSTP')
    this.#enter()
  }
}
