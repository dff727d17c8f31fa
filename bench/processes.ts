// Child processes of a benchmark: their output is kept for errors, and /proc has their CPU time and memory.

import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'

/** Linux reports CPU time in this unit, whatever the kernel's own. */
const CLOCK_TICKS_PER_SECOND = 100
const STOP_MS = 8_000
const CALM = { lookMs: 100, looksMax: 20, coresMax: 0.25 }
const OUTPUT_KEPT = 4_000

const running = new Set<Service>()

export class Service {
  readonly name: string
  readonly child: ChildProcess
  readonly ended: Promise<number | null>
  #output = ''

  constructor(
    name: string,
    program: string,
    args: readonly string[],
    options: { env?: NodeJS.ProcessEnv; cwd?: string } = {},
  ) {
    this.name = name
    this.child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options })
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#output = (this.#output + text).slice(-OUTPUT_KEPT)
      })
    }
    running.add(this)
    this.ended = new Promise(resolve => {
      const end = (code: number | null): void => {
        running.delete(this)
        resolve(code)
      }
      this.child.on('close', end)
      this.child.on('error', error => {
        this.#output += error.message
        end(null)
      })
    })
  }

  get pid(): number {
    return this.child.pid ?? 0
  }

  get output(): string {
    return this.#output
  }

  /** Resolves when `holds` does; rejects when the process ended or the time is over. */
  async until(holds: () => boolean | Promise<boolean>, seconds: number): Promise<void> {
    const end = performance.now() + seconds * 1000
    while (!(await holds())) {
      if (this.child.exitCode !== null || performance.now() > end) {
        throw new Error(`${this.name} does not come up:\n${this.#output}`)
      }
      await pause(50)
    }
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.child.kill(signal)
    const timer = setTimeout(() => this.child.kill('SIGKILL'), STOP_MS)
    await this.ended
    clearTimeout(timer)
  }
}

/** Ends what a failed phase left behind. */
export async function stopAll(): Promise<void> {
  await Promise.all([...running].map(service => service.stop()))
}

export function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}

/** CPU time of a process since its start, user and system, in seconds; good to 10 ms. */
export function cpuSeconds(pid: number): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return (Number(fields[11]) + Number(fields[12])) / CLOCK_TICKS_PER_SECOND
  } catch {
    return Number.NaN
  }
}

export function residentMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1')
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? Number.NaN) / 1024
}

/** Waits for its end. @returns the most resident memory that it has had */
export async function peakMiBOf({ pid, ended }: Service): Promise<number> {
  let kiB = 0
  const sampler = setInterval(() => {
    try {
      const status = readFileSync(`/proc/${pid}/status`, 'latin1')
      kiB = Math.max(kiB, Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0))
    } catch {
      // It ended meanwhile.
    }
  }, 100)
  await ended
  clearInterval(sampler)
  return kiB / 1024
}

/** The process and what it started, the deepest last. */
export function descendants(pid: number): number[] {
  const parents = new Map<number, number[]>()
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'latin1')
      const parent = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1])
      parents.set(parent, [...(parents.get(parent) ?? []), Number(name)])
    } catch {
      // It ended meanwhile.
    }
  }
  const found = [pid]
  for (const each of found) found.push(...(parents.get(each) ?? []))
  return found
}

/** Waits until the processes' memory has not moved by more than 1 % for three seconds. */
export async function settledMiB(pids: readonly number[], seconds: number): Promise<number[]> {
  const end = performance.now() + seconds * 1000
  let before = pids.map(residentMiB)
  let calm = 0
  while (calm < 3 && performance.now() < end) {
    await pause(1000)
    const now = pids.map(residentMiB)
    calm = now.every((mib, i) => Math.abs(mib - (before[i] ?? 0)) < mib / 100) ? calm + 1 : 0
    before = now
  }
  return before
}

/** Waits, for two seconds at most, until the processes together are nearly idle. */
export async function untilCalm(pids: readonly number[]): Promise<void> {
  const spentMs = (): number => pids.reduce((ms, pid) => ms + cpuSeconds(pid) * 1000, 0)
  for (let looks = 0; looks < CALM.looksMax; looks += 1) {
    const before = spentMs()
    await pause(CALM.lookMs)
    if (spentMs() - before <= CALM.lookMs * CALM.coresMax) return
  }
}

export function listens(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', () => resolve(false))
  })
}

/** Runs a program to its end. @throws when it fails */
export async function run(program: string, args: readonly string[]): Promise<string> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let out = ''
  let errors = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    out += text
  })
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors += text
  })
  const code = await new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', resolve)
  })
  if (code !== 0) throw new Error(`${program} ended with ${code}: ${errors || out}`)
  return out
}

/** Whether a program can be started at all. */
export function isInstalled(program: string): boolean {
  const paths = (process.env['PATH'] ?? '').split(':')
  return [...paths, '/usr/sbin'].some(path => {
    try {
      return readdirSync(path).includes(program)
    } catch {
      return false
    }
  })
}

/** CPU time of all threads, by the scheduler's own count. `cpuSeconds` is too coarse for an idle process. */
export function cpuMs(pid: number): number {
  const ns = readdirSync(`/proc/${pid}/task`).map(thread =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1'), 10),
  )
  return ns.reduce((sum, each) => sum + each, 0) / 1e6
}
