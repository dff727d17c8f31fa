// Servers that the benchmark downloads once, and keeps outside of the checkout.

import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

const CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'slotcast-bench')

/** @param fill makes the folder, which must not move afterwards. @returns the folder */
export async function downloaded(
  name: string,
  fill: (folder: string) => Promise<unknown>,
): Promise<string> {
  const folder = join(CACHE, name)
  const stamp = `${folder}.complete`
  if (existsSync(stamp) && existsSync(folder)) return folder
  for (const path of [stamp, folder]) rmSync(path, { recursive: true, force: true })
  mkdirSync(CACHE, { recursive: true })
  await fill(folder)
  writeFileSync(stamp, '')
  return folder
}
