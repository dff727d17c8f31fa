// `slotcast dev --temporary` as a child process. It ends with this process, and does not keep it alive.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'

const PROGRAM = fileURLToPath(new URL('../../bin/slotcast', import.meta.url))
/** Settings of the user's own cluster, and what test runners set for their Node.js, such as loaders and coverage. */
const NOT_INHERITED = /^(SLOTCAST_|NODE_|npm_)/
/** How much of the output is kept for an error. */
const OUTPUT_CHARS = 4000

/** The message of `slotcast dev` to its parent once all nodes are ready. Addresses are `host:port`. */
export type ClusterReport = {
  readonly dataDir: string
  readonly nodes: readonly {
    readonly name: string
    readonly advertise: Readonly<Record<'resp' | 'grpc' | 'admin', string>>
  }[]
}

export class DevProcess {
  readonly #child: ChildProcess
  readonly #ended: Promise<void>
  #output = ''

  constructor(flags: readonly string[], settings: Readonly<Record<string, string>>) {
    const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name))
    // The system closes the IPC channel however this process ends, and then the cluster stops.
    this.#child = spawn(PROGRAM, ['dev', '--temporary', ...flags], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      // A runner may kill this whole process group, and somebody must be left to delete the data.
      detached: true,
      env: { ...Object.fromEntries(inherited), ...settings },
    })
    const note = (text: string): void => {
      this.#output = (this.#output + text).slice(-OUTPUT_CHARS)
    }
    for (const stream of this.#streams) stream.setEncoding('utf8').on('data', note)
    this.#child.on('error', error => note(error.message))
    this.#ended = new Promise(resolve => {
      this.#child.once('exit', () => resolve()).once('error', () => resolve())
    })
  }

  /** The last lines that it printed. */
  get output(): string {
    return this.#output.trim()
  }

  /** Resolves when all nodes are ready. */
  ready(timeoutMs: number): Promise<ClusterReport> {
    return new Promise((resolve, reject) => {
      const fail = (why: string): void => {
        clearTimeout(timer)
        reject(new Error(`the Slotcast cluster ${why}:\n${this.output}`))
      }
      const timer = setTimeout(() => fail(`was not ready after ${timeoutMs} ms`), timeoutMs)
      // Unlike 'exit', this event comes after all output was read.
      this.#child.once('close', () => fail('did not start'))
      this.#child.once('message', report => {
        clearTimeout(timer)
        for (const handle of this.#handles) handle.unref()
        resolve(report as ClusterReport)
      })
    })
  }

  /** Resolves when the nodes have ended and their data is deleted. */
  async stop(): Promise<void> {
    for (const handle of this.#handles) handle.ref()
    // Unlike a signal, this is also handled in order while the program is still starting.
    if (this.#child.connected) this.#child.disconnect()
    await this.#ended
  }

  get #streams(): readonly Socket[] {
    return [this.#child.stdout, this.#child.stderr].flatMap(stream => (stream as Socket) ?? [])
  }

  get #handles(): readonly { ref(): void; unref(): void }[] {
    const { channel } = this.#child
    return [this.#child, ...this.#streams, ...(channel ? [channel] : [])]
  }
}
