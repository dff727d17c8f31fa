// An ext4 file system in a file, which can fill up and freeze. It needs root.

import assert from 'node:assert/strict'
import { execFile, spawn, spawnSync } from 'node:child_process'
import { statfsSync, statSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { CuttableDisk } from './cuttable-disk.ts'

const run = promisify(execFile)
/** Waits for the end of its input. No signal ends a process that waits for a frozen disk. */
const UNMOUNT = 'read _; mountpoint "$0" || exit; fsfreeze --unfreeze "$0"; umount --lazy "$0"'

export class LoopDisk extends CuttableDisk {
  /** Thaws and unmounts the disk if the test is killed. */
  readonly #janitor = spawn('sh', ['-c', UNMOUNT, this.directory], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  #frozen: Promise<unknown> | null = null

  /** @returns the disk, or why there is none */
  static mount(parent: string, sizeMiB: number): LoopDisk | string {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'it needs root on Linux'
    try {
      return new LoopDisk(parent, sizeMiB)
    } catch (error) {
      return `it needs a loop mount: ${(error as Error).message.trim()}`
    }
  }

  get #ballast(): string {
    return join(this.directory, 'ballast')
  }

  /** Takes space until `left` bytes are free. With 0 it also takes the blocks that are reserved for root. */
  async fill(left: number): Promise<void> {
    const { bavail, blocks, bsize } = statfsSync(this.directory)
    const length = left === 0 ? blocks * bsize : bavail * bsize - left
    // If the space runs out, the file keeps what it got.
    await run('fallocate', ['--length', `${length}`, this.#ballast]).catch(error => {
      if (statfsSync(this.directory).bavail > 0) throw error
    })
  }

  empty(): Promise<void> {
    return rm(this.#ballast, { force: true })
  }

  /** Every call that changes a file waits until `thaw`. */
  async freeze(): Promise<void> {
    const { directory } = this
    // Anywhere else it would freeze the disk of the machine.
    assert.notEqual(statSync(directory).dev, statSync(dirname(directory)).dev, 'it is mounted')
    this.#frozen = run('fsfreeze', ['--freeze', directory])
    await this.#frozen
  }

  async thaw(): Promise<void> {
    const frozen = this.#frozen
    this.#frozen = null
    await frozen?.then(
      () => run('fsfreeze', ['--unfreeze', this.directory]),
      () => {},
    )
  }

  unmount(): void {
    this.#janitor.kill('SIGKILL')
    spawnSync('umount', ['--lazy', this.directory])
  }
}
