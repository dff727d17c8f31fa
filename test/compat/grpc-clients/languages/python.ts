// examples/python, on the package in clients/python. pip installs that as a user would, outside the checkout.

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, globSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { directory, has, type Language } from './language.ts'

export const { SLOTCAST_PYTHON: PYTHON = 'python3' } = process.env
const INSTALL_MS_MAX = 240_000
const SOURCES = ['pyproject.toml', 'requirements-dev.txt', 'src/**/*.{py,pyi,typed}']

export const PACKAGE = fileURLToPath(new URL('../../../../clients/python', import.meta.url))

/** A virtual environment with the package and whatever else `pip install` gets from `more`. */
function environment(...more: readonly string[]): { python: string; build(): void } {
  const hash = createHash('sha256').update(JSON.stringify([PYTHON, process.getuid?.(), more]))
  for (const file of globSync(SOURCES, { cwd: PACKAGE }).sort())
    hash.update(file).update(readFileSync(join(PACKAGE, file)))
  const folder = join(tmpdir(), `slotcast-python-${hash.digest('hex').slice(0, 16)}`)
  return { python: join(folder, 'bin/python'), build: () => install(folder, [PACKAGE, ...more]) }
}

/** The folder gets its name only when it is complete, so several processes may install at once. */
function install(folder: string, requirements: readonly string[]): void {
  if (existsSync(folder)) return
  const half = mkdtempSync(`${folder}-half-`)
  const run = (...args: string[]) =>
    execFileSync(PYTHON, args, { cwd: PACKAGE, encoding: 'utf8', timeout: INSTALL_MS_MAX })
  try {
    // The outer pip does the work, which saves installing one into each environment.
    run('-m', 'venv', '--without-pip', half)
    const pip = ['-m', 'pip', '--python', join(half, 'bin/python'), '--disable-pip-version-check']
    run(...pip, 'install', '--quiet', '--no-compile', ...requirements)
    renameSync(half, folder)
  } catch (error) {
    if (!existsSync(folder)) throw error
  } finally {
    rmSync(half, { recursive: true, force: true })
  }
}

const plain = environment()

/** Has the package after `python.build()`. */
export const CLIENT_PYTHON = plain.python

/** Has the linters, pytest, OpenTelemetry and the drivers of PostgreSQL too. */
export const tools = environment('--requirement', 'requirements-dev.txt')

/** Has what examples/fastapi and examples/django need, and the library of Django's Redis cache. */
export const frameworks = environment(
  'redis==8.2.1',
  ...['fastapi', 'django'].flatMap(name =>
    readFileSync(`${directory(name)}requirements.txt`, 'utf8')
      .trim()
      .split('\n'),
  ),
)

export function tracesCommand(): string[] {
  tools.build()
  return [tools.python, join(import.meta.dirname, '../python/traces.py')]
}

export const python: Language = {
  name: 'python',
  missing() {
    if (!has(PYTHON, '-c', 'import sys, venv; assert sys.version_info >= (3, 15)'))
      return `${PYTHON} is not there, or is older than 3.15`
    return has(PYTHON, '-c', 'import pip') ? false : `${PYTHON} has no pip`
  },
  build: plain.build,
  command: [CLIENT_PYTHON, `${directory('python')}main.py`],
  jobCommands() {
    plain.build()
    const program = [CLIENT_PYTHON, join(import.meta.dirname, '../python/jobs.py')]
    return { 'python-sync': [...program, 'sync'], 'python-asyncio': [...program, 'asyncio'] }
  },
}
