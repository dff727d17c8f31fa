// The command line as a process for tests: its output and its exit.

import { type ChildProcess, spawn } from 'node:child_process'
import { connect } from 'node:net'
import { type Exit, expectExit } from '../support/node-exits.ts'
import { PROGRAM } from '../support/program.ts'

export class SlotcastProcess {
  readonly child: ChildProcess
  readonly lines: string[] = []
  readonly ended: Promise<{ code: number | null; signal: NodeJS.Signals | null }>
  readonly #waits: { pattern: RegExp; from: number; resolve: (line: string) => void }[] = []

  /**
   * @param openFiles as many files and sockets may be open (ulimit -n); 0: as here
   * @param place     another build's main file, the working directory, and a command that runs Node.js
   */
  constructor(
    args: readonly string[],
    environment: Record<string, string> = {},
    openFiles = 0,
    { main = PROGRAM, cwd = '.', wrapper = [] as readonly string[] } = {},
  ) {
    const limit = openFiles === 0 ? '' : `ulimit -n ${openFiles} && `
    const shell = ['-c', `${limit}exec "$0" "$@"`]
    this.child = spawn('/bin/sh', [...shell, ...wrapper, process.execPath, main, ...args], {
      cwd,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...environment },
    })
    for (const stream of [this.child.stdout, this.child.stderr]) {
      let rest = ''
      stream?.setEncoding('utf8').on('data', (text: string) => {
        const parts = (rest + text).split('\n')
        rest = parts.pop() ?? ''
        for (const line of parts) this.#take(line)
      })
    }
    this.ended = new Promise(resolve => {
      this.child.on('close', (code, signal) => {
        this.#take(`(ended with ${signal ?? code})`)
        resolve({ code, signal })
      })
    })
  }

  /** From now on the node, or one that this process supervises, may end by itself in this way. */
  expectExit(exit: Exit): this {
    expectExit(this.child, exit)
    return this
  }

  /** The first line from now on, or from line `from` on, that matches; rejects when the process ends first. */
  line(pattern: RegExp, from = 0): Promise<string> {
    return new Promise((resolve, reject) => {
      const found = this.lines.slice(from).find(line => pattern.test(line))
      if (found !== undefined) {
        resolve(found)
        return
      }
      this.#waits.push({ pattern, from, resolve })
      void this.ended.then(() => reject(new Error(`no ${pattern} in:\n${this.lines.join('\n')}`)))
    })
  }

  #take(line: string): void {
    this.lines.push(line)
    for (const { pattern, from, resolve } of this.#waits) {
      if (this.lines.length > from && pattern.test(line)) resolve(line)
    }
  }
}

/** Sends one command in RESP and resolves with what comes back first. */
export function ask(port: number, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1')
    socket.once('error', reject)
    socket.once('data', bytes => {
      socket.destroy()
      resolve(bytes.toString())
    })
    const bulks = args.map(word => `$${Buffer.byteLength(word)}\r\n${word}\r\n`)
    socket.write(`*${args.length}\r\n${bulks.join('')}`)
  })
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
