// Makes a node write its log in its own thread. A node loads it first: `--import=…/inline-disk.ts`.
//
// The suite sends one command at a time to a node whose data is in memory. Handing each write to another thread and
// back costs more than the write. The node still hears of the end of a write in a later turn.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

for (const name of ['write', 'writev', 'fdatasync'] as const) {
  const inline = (...args: unknown[]): void => {
    const done = args.pop() as (error: unknown, result?: unknown) => void
    try {
      setImmediate(done, null, Reflect.apply(fs[`${name}Sync`], fs, args))
    } catch (error) {
      setImmediate(done, error)
    }
  }
  Object.assign(fs, { [name]: inline })
}
syncBuiltinESMExports()
