// The kernel's lock on a directory, flock(2). It holds between all containers of a machine and while its owner is
// paused, it ends with its owner, and it leaves nothing in the directory.
//
// Node.js has no call for it. macOS takes the lock while it opens the directory. Elsewhere the program `flock` takes it
// on a descriptor that it inherits. The lock belongs to the open directory, so it stays when that program has ended.

import { spawnSync } from 'node:child_process'
import { closeSync, constants, openSync } from 'node:fs'
import { OperationalError } from '../base/errors.ts'
import type { DirectoryLock } from '../storage/data-dir.ts'

/** Any number of processes can share a lock, but none while one has it exclusively. */
export type LockMode = 'shared' | 'exclusive'

/** O_SHLOCK and O_EXLOCK of macOS, for which Node.js has no names. */
const OPEN_FLAGS: Readonly<Record<LockMode, number>> = { shared: 0x10, exclusive: 0x20 }
const FLOCK_FLAGS: Readonly<Record<LockMode, string>> = { shared: '-s', exclusive: '-x' }
/** Services often run with a short PATH, or none. */
const SYSTEM_PATH = '/usr/bin:/bin'
/** Shortages pass, so these errors are no reason to run without the lock. */
const SHORTAGES: ReadonlySet<string> = new Set(['EAGAIN', 'ENOMEM', 'EMFILE', 'ENFILE'])
/** A process that was killed keeps its lock until the kernel has freed its memory. */
const ATTEMPTS = 5
const PAUSE_MS = 100

/**
 * Locks a directory that exists. Blocks for up to half a second.
 *
 * @returns null: another process has the lock
 * @throws OperationalError DISK: the directory cannot be opened, or the system is short of processes or memory
 */
export function lockDirectory(directory: string, mode: LockMode): DirectoryLock | null {
  const attempt = process.platform === 'darwin' ? lockByOpening : lockByProgram
  try {
    for (let left = ATTEMPTS - 1; ; left -= 1) {
      const lock = attempt(directory, mode)
      if (lock !== null || left === 0) return lock
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS)
    }
  } catch (error) {
    const text = `cannot lock ${directory}: ${(error as Error).message}`
    throw new OperationalError('DISK', text, error)
  }
}

function lockByOpening(directory: string, mode: LockMode): DirectoryLock | null {
  try {
    return held(openSync(directory, constants.O_RDONLY | constants.O_NONBLOCK | OPEN_FLAGS[mode]))
  } catch (error) {
    const { code, errno } = error as NodeJS.ErrnoException
    if (code === 'EAGAIN') return null
    // libuv has no name for the EOPNOTSUPP of macOS.
    if (code === 'ENOTSUP' || errno === -102) return missing('the file system has no locks')
    throw error
  }
}

function lockByProgram(directory: string, mode: LockMode): DirectoryLock | null {
  const descriptor = openSync(directory, 'r')
  // The options that util-linux and BusyBox have in common.
  const { status, signal, stderr, error } = spawnSync('flock', ['-n', FLOCK_FLAGS[mode], '3'], {
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
    env: { PATH: [SYSTEM_PATH, process.env['PATH']].filter(Boolean).join(':') },
    encoding: 'utf8',
  })
  if (status === 0) return held(descriptor)
  closeSync(descriptor)
  if (error !== undefined) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (SHORTAGES.has(code)) throw error
    return missing(`the program flock (util-linux or BusyBox) cannot be run: ${code}`)
  }
  if (signal !== null) throw new Error(`flock ended with ${signal}`)
  // A lock that is taken is the only failure without a message.
  if (status === 1 && stderr === '') return null
  return missing(stderr.trim() || `flock ended with code ${status}`)
}

function held(descriptor: number): DirectoryLock {
  let isHeld = true
  const release = (): void => {
    if (isHeld) closeSync(descriptor)
    isHeld = false
  }
  return { failure: null, release }
}

function missing(failure: string): DirectoryLock {
  return { failure, release: () => undefined }
}
