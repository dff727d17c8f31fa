// Limits the CPU time or memory of a benchmark's own processes, by a cgroup of either version. That usually takes root.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = '/sys/fs/cgroup'
const IS_UNIFIED = existsSync(join(ROOT, 'cgroup.controllers'))
/** Short, so that a process is slow rather than often paused. */
const PERIOD_US = 20_000
/** The kernel takes no quota below 1 ms. */
export const PERCENT_MIN = (100 * 1_000) / PERIOD_US

type Limit = {
  readonly controller: 'cpu' | 'memory'
  readonly files: Readonly<Record<string, string | number>>
}

/** @param percent of a core */
export function cpuLimit(percent: number): Limit {
  const us = Math.round((PERIOD_US * percent) / 100)
  const files = IS_UNIFIED
    ? { 'cpu.max': `${us} ${PERIOD_US}` }
    : { 'cpu.cfs_period_us': PERIOD_US, 'cpu.cfs_quota_us': us }
  return { controller: 'cpu', files }
}

/** Without swap. The kernel's cache of files counts, and what a process had before it was added does not. */
export function memoryLimit(bytes: number): Limit {
  const files = IS_UNIFIED
    ? { 'memory.max': bytes, 'memory.swap.max': 0 }
    : { 'memory.limit_in_bytes': bytes, 'memory.swappiness': 0 }
  return { controller: 'memory', files }
}

const open = new Set<Cgroup>()
let made = 0
// A cgroup would outlive an interrupted run.
process.once('exit', () => {
  for (const group of open) group.end()
})

function ownGroup(controller: string): string {
  const line = IS_UNIFIED ? '^0::(.*)$' : `^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`
  const path = new RegExp(line, 'm').exec(readFileSync('/proc/self/cgroup', 'latin1'))?.[1] ?? ''
  return join(ROOT, IS_UNIFIED ? '' : controller, path)
}

export class Cgroup {
  readonly #own: string
  readonly #directory: string

  /** The limit is for all of `pids` together. */
  constructor(pids: readonly number[], { controller, files }: Limit) {
    made += 1
    this.#own = ownGroup(controller)
    // In version 2, a group with processes cannot limit groups below it.
    this.#directory = join(IS_UNIFIED ? ROOT : this.#own, `slotcast-bench-${process.pid}-${made}`)
    mkdirSync(this.#directory)
    open.add(this)
    for (const [file, value] of Object.entries(files)) this.#set(file, value)
    for (const pid of pids) this.add(pid)
  }

  /** @returns null, or why `limit` cannot be set here */
  static obstacle(limit: Limit): string | null {
    try {
      new Cgroup([], limit).end()
      return null
    } catch (error) {
      return (error as Error).message
    }
  }

  add(pid: number): void {
    this.#set('cgroup.procs', pid)
  }

  #set(file: string, value: string | number): void {
    writeFileSync(join(this.#directory, file), String(value), { flag: 'r+' })
  }

  end(): void {
    open.delete(this)
    const pids = readFileSync(join(this.#directory, 'cgroup.procs'), 'latin1').match(/\d+/g)
    for (const pid of pids ?? []) {
      try {
        writeFileSync(join(this.#own, 'cgroup.procs'), pid)
      } catch {
        // It ended meanwhile.
      }
    }
    rmdirSync(this.#directory)
  }
}
