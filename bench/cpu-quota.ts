// Limits the CPU time of a benchmark's own processes, with a cgroup of either version. That usually takes root.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = '/sys/fs/cgroup'
const IS_UNIFIED = existsSync(join(ROOT, 'cgroup.controllers'))
/** Short, so that a process is slow rather than often paused. */
const PERIOD_US = 20_000
/** The kernel takes no quota below 1 ms. */
export const PERCENT_MIN = (100 * 1_000) / PERIOD_US

const open = new Set<CpuQuota>()
let made = 0
// A cgroup would outlive an interrupted run.
process.once('exit', () => {
  for (const quota of open) quota.end()
})

function ownGroup(): string {
  const line = IS_UNIFIED ? /^0::(.*)$/m : /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m
  const path = line.exec(readFileSync('/proc/self/cgroup', 'latin1'))?.[1] ?? ''
  return join(ROOT, IS_UNIFIED ? '' : 'cpu', path)
}

export class CpuQuota {
  readonly #directory: string

  /** @param percent of a core, for all of `pids` together */
  constructor(pids: readonly number[], percent: number) {
    made += 1
    // In version 2, a group with processes cannot limit groups below it.
    this.#directory = join(IS_UNIFIED ? ROOT : ownGroup(), `slotcast-bench-${process.pid}-${made}`)
    mkdirSync(this.#directory)
    open.add(this)
    const us = Math.round((PERIOD_US * percent) / 100)
    if (IS_UNIFIED) this.#set('cpu.max', `${us} ${PERIOD_US}`)
    else {
      this.#set('cpu.cfs_period_us', PERIOD_US)
      this.#set('cpu.cfs_quota_us', us)
    }
    for (const pid of pids) this.#set('cgroup.procs', pid)
  }

  /** @returns null, or why no quota can be set here */
  static obstacle(): string | null {
    try {
      new CpuQuota([], PERCENT_MIN).end()
      return null
    } catch (error) {
      return (error as Error).message
    }
  }

  #set(file: string, value: string | number): void {
    writeFileSync(join(this.#directory, file), String(value), { flag: 'r+' })
  }

  end(): void {
    open.delete(this)
    const pids = readFileSync(join(this.#directory, 'cgroup.procs'), 'latin1').match(/\d+/g)
    for (const pid of pids ?? []) {
      try {
        writeFileSync(join(ownGroup(), 'cgroup.procs'), pid)
      } catch {
        // It ended meanwhile.
      }
    }
    rmdirSync(this.#directory)
  }
}
