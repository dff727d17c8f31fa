// A stream that has many extents on a node with SMALL_EXTENTS, and the files of those.

import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Ask } from '../compat/migrate/every-type.ts'
import { until } from './until.ts'

export const SMALL_EXTENTS = { extent_bytes: '32KiB' }
const FILL = `for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  redis.call('XADD', KEYS[1], i .. '-1', 'n', string.rep(redis.sha1hex(tostring(i)), 8))
end`

/** The paths. */
export function extentFiles(dataDir: string): string[] {
  const directory = join(dataDir, 'extents')
  const names = existsSync(directory) ? readdirSync(directory).sort() : []
  return names.filter(name => name.endsWith('.ext')).map(name => join(directory, name))
}

/** Adds the entries `from`-1 to `to`-1, of 320 bytes each, and waits until most of them are in extents. */
export async function addEntries(
  ask: Ask,
  dataDir: string,
  key: string,
  from: number,
  to: number,
): Promise<void> {
  const before = new Set(extentFiles(dataDir))
  await ask('EVAL', FILL, '1', key, String(from), String(to))
  const added = (): number => extentFiles(dataDir).filter(path => !before.has(path)).length
  await until(() => added() >= (to - from) / 250, 'the extents are written', 20_000)
}

/** Flips a bit in the first block of an extent, or with `share` in a later one. */
export function damage(path: string, share = 0): void {
  const bytes = readFileSync(path)
  const at = 100 + Math.floor(bytes.length * share)
  assert.ok(at < bytes.length)
  bytes[at] = (bytes[at] as number) ^ 1
  writeFileSync(path, bytes)
}
