// Makes the disk of a node slow. A node loads it first: `--import=…/slow-disk.ts?DIRECTORY`.
//
// While DIRECTORY has a file whose name is the node's process id, each write that does not block the process takes as
// many milliseconds longer as the file says. The node itself is unchanged.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'

const LOOK_MS = 10
const path = join(decodeURIComponent(new URL(import.meta.url).search.slice(1)), String(process.pid))

function delayMs(): number {
  try {
    return fs.existsSync(path) ? Number(fs.readFileSync(path, 'utf8')) : 0
  } catch {
    // The test has just removed the file.
    return 0
  }
}

function delayed(write: (...args: unknown[]) => void): (...args: unknown[]) => void {
  return (...args) => {
    const since = performance.now()
    const look = (): void => {
      if (performance.now() - since < delayMs()) setTimeout(look, LOOK_MS)
      else Reflect.apply(write, fs, args)
    }
    look()
  }
}

for (const name of ['write', 'writev', 'fdatasync'] as const)
  Object.assign(fs, { [name]: delayed(fs[name] as (...args: unknown[]) => void) })
syncBuiltinESMExports()
