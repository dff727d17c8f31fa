// `slotcast ctl` as users start it, compiled, through pipes or in a terminal. It sees no context of the developer.

import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { eventually } from '../support/until.ts'

export const BIN = join(import.meta.dirname, '../../bin')
export const SLOTCAST = join(BIN, 'slotcast')
export const NO_TERMINAL =
  spawnSync('python3', ['--version']).error !== undefined && 'python3 is not installed'

export type Environment = Readonly<Record<string, string>>
type Ended = { readonly code: number | null; readonly stdout: string; readonly stderr: string }

/** A program with its output so far. */
export class Program {
  readonly child: ChildProcessWithoutNullStreams
  readonly ended: Promise<Ended>
  stdout = ''
  #stderr = ''
  #isOver = false

  /** @param environment all that it gets, but for PATH, which has `slotcast` */
  constructor([program = '', ...args]: readonly string[], environment: Environment) {
    const env = {
      PATH: `${BIN}:${process.env['PATH']}`,
      HOME: '/nonexistent',
      TERM: 'xterm',
      ...environment,
    }
    this.child = spawn(program, args, { env })
    this.child.stdin.on('error', () => {})
    this.child.stdout.setEncoding('utf8').on('data', text => (this.stdout += text))
    this.child.stderr.setEncoding('utf8').on('data', text => (this.#stderr += text))
    this.ended = new Promise(resolve =>
      this.child.on('close', code => {
        this.#isOver = true
        resolve({ code, stdout: this.stdout, stderr: this.#stderr })
      }),
    )
  }

  /** Waits until `holds`. Fails if the program ends before. */
  until(holds: () => boolean): Promise<void> {
    return eventually(() => {
      assert.ok(
        holds() || !this.#isOver,
        `it has ended: ${this.#stderr}${this.stdout.slice(-2_000)}`,
      )
      return holds()
    })
  }
}

/** Runs to the end, with `input` on standard input. */
export function run(args: readonly string[], environment: Environment, input = ''): Promise<Ended> {
  const program = new Program(args, environment)
  program.child.stdin.end(input)
  return program.ended
}

/** A program in a pseudo-terminal. */
export class Terminal extends Program {
  constructor(rows: number, columns: number, args: readonly string[], environment: Environment) {
    super(
      ['python3', join(import.meta.dirname, 'terminal.py'), `${rows}`, `${columns}`, ...args],
      environment,
    )
  }

  send(
    command: { keys: string } | { size: [rows: number, columns: number] } | { signal: number },
  ): void {
    this.child.stdin.write(`${JSON.stringify(command)}\n`)
  }
}
