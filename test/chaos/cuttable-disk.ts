// An ext4 file system in a file, whose power can be cut: it then forgets what was not synced.

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, fstatSync, mkdirSync, mkdtempSync, openSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'

/** EXT4_IOC_SHUTDOWN on descriptor 3, flushing neither data nor journal. Node.js has no `ioctl`. */
const SHUT_DOWN = "import fcntl, struct; fcntl.ioctl(3, 0x8004587d, struct.pack('I', 2))"

export class CuttableDisk {
  readonly directory: string
  readonly #image: string

  constructor(parent: string, sizeMiB: number) {
    this.directory = join(parent, 'mounted')
    this.#image = join(parent, 'image')
    mkdirSync(this.directory)
    execFileSync('mkfs.ext4', ['-q', '-b', '4096', this.#image, `${sizeMiB}m`], { stdio: 'pipe' })
    this.#mount()
  }

  /** Cuts the power, and mounts what is left. No process may have a file open. */
  cut(): void {
    const root = openSync(this.directory, 'r')
    try {
      // Anywhere else the call would stop the disk of the machine.
      assert.notEqual(fstatSync(root).dev, statSync(this.#image).dev, 'the image is mounted')
      execFileSync('python3', ['-c', SHUT_DOWN], { stdio: ['ignore', 'pipe', 'pipe', root] })
    } finally {
      closeSync(root)
    }
    execFileSync('umount', [this.directory])
    this.#mount()
  }

  #mount(): void {
    // Without this option ext4 writes a file that replaces another, even if it was not synced.
    const options = ['-o', 'loop,noauto_da_alloc']
    execFileSync('mount', [...options, this.#image, this.directory], { stdio: 'pipe' })
  }
}

/** Runs `scenario` with such a file system, or skips the test where none can be made. */
export async function withCuttableDisk(
  t: TestContext,
  sizeMiB: number,
  scenario: (disk: CuttableDisk) => Promise<void>,
): Promise<void> {
  const parent = mkdtempSync(join(tmpdir(), 'slotcast-power-'))
  let disk: CuttableDisk
  try {
    disk = new CuttableDisk(parent, sizeMiB)
  } catch (error) {
    rmSync(parent, { recursive: true })
    return t.skip(`no file system in a file: ${(error as Error).message}`)
  }
  try {
    await scenario(disk)
  } finally {
    spawnSync('umount', [disk.directory])
    rmSync(parent, { recursive: true })
  }
}
