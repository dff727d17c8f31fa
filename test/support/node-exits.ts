// Fails a test when a node exits although the test neither ended it nor called `expectExit`.
//
// Loading this file is enough, because it sees every child of the process. Nodes below `slotcast dev` and
// `slotcast join` are known by what those print, also through a shell or npm. compose/exits.ts is for containers.

import type { ChildProcess } from 'node:child_process'
import { subscribe } from 'node:diagnostics_channel'
import { basename } from 'node:path'
import type { Readable } from 'node:stream'

/** An exit code, or the name of a signal. */
export type Exit = number | string

const COMMAND = /(?:slotcast|start\.mjs|main\.[jt]s)\0(node|dev|join)(?:\0|$)/
const SUPERVISED_EXIT = /^(?:n\d+ ended|slotcast: \S+ ended) \((?:exit code (\d+)|(SIG\w+))\)/
const ORDERLY_SIGNALS: readonly unknown[] = ['SIGTERM', 'SIGINT', 'SIGHUP']
const OUTPUT_CHARS = 2_000

const watches = new WeakMap<ChildProcess, Watch>()
const running = new Map<number, Watch>()
/** For each process that the test has signalled and that is not its child: how it may end. */
const signalled = new Map<number, readonly Exit[]>()

/** A node that is still starting has no handlers, so it dies of any signal. */
function exitsAfter(signal: Exit = 'SIGTERM'): Exit[] {
  if (signal === 'SIGKILL' || signal === 9) return ['SIGKILL']
  return ORDERLY_SIGNALS.includes(signal) ? [0, signal] : []
}

class Watch {
  readonly expected: Exit[] = []
  report = (error: Error): void => {
    // An uncaught exception would run the test's cleanup while its body goes on to start further nodes.
    console.error(error.message)
    process.once('exit', () => {
      process.exitCode = 1
    })
  }
  /** How the child itself may end, after what the test did to it. */
  readonly #caused = new Set<Exit>()
  readonly #child: ChildProcess
  #output = ''
  #wasReady = false

  constructor(child: ChildProcess) {
    this.#child = child
    const kill = child.kill.bind(child)
    child.kill = signal => {
      this.noteSignal(signal)
      return kill(signal)
    }
    child.once('spawn', () => this.#begin())
  }

  noteSignal(signal?: Exit): void {
    for (const exit of exitsAfter(signal)) this.#caused.add(exit)
  }

  #begin(): void {
    const child = this.#child
    const { pid = 0, spawnargs } = child
    running.set(pid, this)
    const command = COMMAND.exec(spawnargs.join('\0'))?.[1]
    // A supervisor stops when its channel closes, or with --json its input.
    const endsByChannel = command === 'dev' && (child.connected || spawnargs.includes('--json'))
    for (const stream of [child.stdout, child.stderr]) if (stream) this.#overhear(stream)
    child.prependOnceListener('exit', (code, signal) => {
      running.delete(pid)
      // A supervisor that never was ready has refused to start, which no test can overlook.
      if (command === undefined || (command !== 'node' && !this.#wasReady)) return
      const exit = code ?? `${signal}`
      if (this.#caused.has(exit) || this.expected.includes(exit)) return
      if (exit === 0 && (endsByChannel || spawnargs.includes('--help'))) return
      const words = spawnargs.slice(spawnargs.lastIndexOf(command)).map(word => basename(word))
      this.#fail(`slotcast ${words.join(' ')} ended (${signal ?? `exit code ${code}`})`)
    })
  }

  /** A listener for 'data' would take the output away from a test that reads it later. */
  #overhear(stream: Readable): void {
    const push = stream.push.bind(stream)
    let rest = ''
    stream.push = (chunk: Buffer | null) => {
      const text = chunk?.toString('latin1') ?? ''
      this.#output = (this.#output + text).slice(-OUTPUT_CHARS)
      const lines = (rest + text).split('\n')
      rest = (lines.pop() ?? '').slice(0, OUTPUT_CHARS)
      for (const line of lines) this.#read(line)
      return push(chunk)
    }
  }

  #read(line: string): void {
    this.#wasReady ||= line.startsWith('ready: ')
    const [found, code, signal] = SUPERVISED_EXIT.exec(line) ?? []
    if (found === undefined || (line.startsWith('slotcast') && !this.#wasReady)) return
    const exit = signal ?? Number(code)
    if (this.expected.includes(exit) || this.#caused.has(exit)) return
    const [pid] = [...signalled].find(([, exits]) => exits.includes(exit)) ?? []
    if (pid === undefined) this.#fail(line)
    else signalled.delete(pid)
  }

  #fail(how: string): void {
    const output = this.#output.replace(/^/gm, '  ')
    this.report(new Error(`a node exited unexpectedly: ${how}\n${output}`.trimEnd()))
  }
}

function watchOf(child: ChildProcess): Watch {
  const watch = watches.get(child)
  if (watch === undefined)
    throw new Error('the process was started before node-exits.ts was loaded')
  return watch
}

/** From now on `child`, or a node that it supervises, may end in this way. */
export function expectExit(child: ChildProcess, exit: Exit): void {
  watchOf(child).expected.push(exit)
}

/** For a harness that fails the test itself. Otherwise the error is printed, and the test's file fails. */
export function onUnexpectedExit(child: ChildProcess, report: (error: Error) => void): void {
  watchOf(child).report = report
}

subscribe('child_process', message => {
  const child = (message as { process: ChildProcess }).process
  watches.set(child, new Watch(child))
})

const killProcess = process.kill.bind(process)
process.kill = (pid, signal) => {
  killProcess(pid, signal)
  const watch = running.get(Math.abs(pid))
  if (watch !== undefined) watch.noteSignal(signal)
  else if (exitsAfter(signal).length > 0) signalled.set(pid, exitsAfter(signal))
  return true
}
