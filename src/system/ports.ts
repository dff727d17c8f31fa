// The ports of a node for the system's clock, randomness and process table.

import { randomBytes, randomInt } from 'node:crypto'
import { createHistogram } from 'node:perf_hooks'
import type { Clock } from '../base/clock.ts'
import type { Random } from '../base/random.ts'
import type { Processes } from '../storage/data-dir.ts'
import { lockDirectory } from './directory-lock.ts'
import { describeProcess, holdsFile } from './processes.ts'

const NS_PER_MS = 1e6

/** How late timers run, in ns: the delay of the event loop. */
export const timerDelay = createHistogram()

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after: (delay, callback) => {
    const dueAt = performance.now() + delay
    const timer = setTimeout(() => {
      timerDelay.record(Math.max(1, Math.round((performance.now() - dueAt) * NS_PER_MS)))
      callback()
    }, delay)
    // Only open sockets keep the process alive.
    timer.unref()
    return { cancel: () => clearTimeout(timer) }
  },
  soon: callback => {
    setImmediate(callback)
  },
}

export const systemRandom: Random = {
  below: bound => (bound <= 1 ? 0 : randomInt(bound)),
  bytes: count => randomBytes(count),
}

/** The process table and the kernel's lock, for a node that locks its data directory. */
export const systemProcesses: Processes = {
  pid: process.pid,
  record: (pid, path) => (holdsFile(pid, path) ? describeProcess(pid) : null),
  lock: directory => lockDirectory(directory, 'exclusive'),
}

/** The process table for tools that only read a data directory. Their locks keep nodes out, but not each other. */
export const readingProcesses: Processes = {
  ...systemProcesses,
  lock: directory => {
    const lock = lockDirectory(directory, 'shared')
    // They would report a warning as damage of the data.
    return lock && { ...lock, failure: null }
  },
}
