// Checks whether a Go module can be built here: the version of the compiler, and the dependencies.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

const DOWNLOAD_MS_MAX = 240_000

/** Why the module in a folder cannot be built, or false. */
export function missingGo(module: string): string | false {
  // Run it outside of the module: an old version cannot read its go.mod.
  const told = go('/', 'env', 'GOVERSION')
  if (told.status !== 0) return 'there is no go'
  const [version, wanted] = [versionIn(told.stdout), versionIn(wantedBy(module))]
  if (version < wanted) return `${told.stdout.trim()} is older than ${wantedBy(module)}`
  const download = go(module, 'mod', 'download')
  if (download.status === 0) return false
  return `its modules cannot be had: ${download.stderr?.trim().split('\n').at(-1)}`
}

/** Runs the installed compiler, and never downloads another one. */
function go(cwd: string, ...args: readonly string[]) {
  const env = { ...process.env, GOTOOLCHAIN: 'local' }
  return spawnSync('go', args, { cwd, env, encoding: 'utf8', timeout: DOWNLOAD_MS_MAX })
}

/** The line `go 1.27.0` of go.mod. */
function wantedBy(module: string): string {
  return /^go \S+$/m.exec(readFileSync(join(module, 'go.mod'), 'utf8'))?.[0] ?? 'go'
}

/** 1.27 as 1027. 0: there is no version in the text. */
function versionIn(text: string): number {
  const [, major = 0, minor = 0] = /(\d+)\.(\d+)/.exec(text) ?? []
  return Number(major) * 1_000 + Number(minor)
}
