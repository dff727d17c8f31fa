// Fetches and builds the programs of frameworks. Their packages are no dependencies of the project.

import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { missingGo } from '../../support/go.ts'
import { buildMaven, missingMaven } from '../../support/maven.ts'

/** Compilers on a busy machine, with packages that may have to be fetched. */
const BUILD_MS_MAX = 600_000

/** Runs a command while the flows of other frameworks go on. @throws with what it printed when it fails */
export async function run(cwd: string, file: string, ...args: readonly string[]): Promise<void> {
  await promisify(execFile)(file, args, { cwd, timeout: BUILD_MS_MAX })
}

/** An installation that several frameworks share: `install` is called once. */
export function once(install: () => Promise<string | false>): () => Promise<string | false> {
  let result: Promise<string | false> | undefined
  return () => {
    result ??= install()
    return result
  }
}

/** Installs the packages of the lock file in `folder`. @returns why they cannot be had, or false */
export async function installNpm(folder: string): Promise<string | false> {
  const lock = readFileSync(join(folder, 'package-lock.json'), 'utf8')
  const installed = join(folder, 'node_modules', '.installed-lock')
  if (existsSync(installed) && readFileSync(installed, 'utf8') === lock) return false
  try {
    await run(folder, 'npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund')
  } catch (error) {
    return `npm does not get the packages: ${(error as Error).message.split('\n')[1]}`
  }
  writeFileSync(installed, lock)
  return false
}

/** Builds the package `main` of a Go module as the file `binary`. @returns why it cannot be had, or false */
export async function installGo(
  module: string,
  binary: string,
  main = '.',
): Promise<string | false> {
  const missing = missingGo(module)
  if (!missing) await run(module, 'go', 'build', '-o', binary, main)
  return missing
}

/** Builds the Maven project in `folder`. @returns why it cannot be had, or false */
export async function installMaven(folder: string): Promise<string | false> {
  const missing = missingMaven(folder)
  if (!missing) buildMaven(folder)
  return missing
}
