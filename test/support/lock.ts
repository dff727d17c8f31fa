// A lock between processes: a symbolic link to the ID of its holder.

import { readlinkSync, symlinkSync, unlinkSync } from 'node:fs'

const POLL_MS = 100

/** Blocks until no living process holds the lock, and holds it during `work`. */
export function withLock<T>(path: string, work: () => T): T {
  while (!take(path)) {
    // Under a second lock, or two waiters could each remove what the other has just taken.
    if (isAbandoned(path)) withLock(`${path}.break`, () => isAbandoned(path) && unlinkSync(path))
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS)
  }
  try {
    return work()
  } finally {
    unlinkSync(path)
  }
}

function take(path: string): boolean {
  try {
    symlinkSync(String(process.pid), path)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

function isAbandoned(path: string): boolean {
  try {
    process.kill(Number(readlinkSync(path)), 0)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT'
  }
}
