// A small file system in memory. A file beside the data takes the space and gives it back.

import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  mkdtempSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'

const MOUNT = 'mount'
const UNMOUNT = 'umount'

/** A file system of its own, or why there is none. */
function mountSmall(
  sizeMiB: number,
): { directory: string; why: null } | { directory: null; why: string } {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-full-'))
  const options = ['-t', 'tmpfs', '-o', `size=${sizeMiB}m`, 'tmpfs', directory]
  const { status, stderr } = spawnSync(MOUNT, options, { encoding: 'utf8' })
  if (status === 0) return { directory, why: null }
  rmdirSync(directory)
  return { directory: null, why: `no small file system: ${stderr?.trim() || 'mount failed'}` }
}

export class SmallDisk {
  readonly directory: string

  constructor(directory: string) {
    this.directory = directory
  }

  get #ballast(): string {
    return join(this.directory, 'ballast')
  }

  get free(): number {
    const { bavail, bsize } = statfsSync(this.directory)
    return bavail * bsize
  }

  /** Takes space until `left` bytes are free. */
  fill(left: number): void {
    rmSync(this.#ballast, { force: true })
    try {
      writeFileSync(this.#ballast, Buffer.alloc(Math.max(0, this.free - left), 1))
    } catch (error) {
      // The node has taken some of the space meanwhile, so none is left either way.
      if (left > 0 || (error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    }
  }

  /** Keeps `left` bytes free whatever the node does, until the result is disposed of. */
  keepFull(left: number): Disposable {
    const timer = setInterval(() => {
      try {
        appendFileSync(this.#ballast, Buffer.alloc(Math.max(0, this.free - left), 1))
        const lack = left - this.free
        if (lack > 0) truncateSync(this.#ballast, Math.max(0, statSync(this.#ballast).size - lack))
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
      }
    }, 20)
    return {
      [Symbol.dispose]: () => {
        clearInterval(timer)
        this.empty()
      },
    }
  }

  empty(): void {
    rmSync(this.#ballast, { force: true })
  }

  unmount(): void {
    spawnSync(UNMOUNT, [this.directory])
    rmdirSync(this.directory)
  }
}

/** Runs `scenario` with a small file system, or skips the test where none can be made. */
export async function withSmallDisk(
  t: TestContext,
  sizeMiB: number,
  scenario: (disk: SmallDisk, directory: string) => Promise<void>,
): Promise<void> {
  const { directory, why } = mountSmall(sizeMiB)
  if (directory === null) {
    t.skip(why)
    return
  }
  const disk = new SmallDisk(directory)
  try {
    await scenario(disk, directory)
  } finally {
    disk.unmount()
  }
}
