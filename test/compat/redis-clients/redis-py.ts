// Installs redis-py from PyPI, since Debian's is too old to know sharded channels.

import { existsSync, mkdirSync, renameSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { has, programPath, type RedisClient, run } from './client.ts'

const VERSION = '8.2.1'
/** Kept between runs. */
const CACHE = fileURLToPath(new URL('../../../.tmp/clients/', import.meta.url))
export const TARGET = `${CACHE}redis-py-${VERSION}`
export const { SLOTCAST_PYTHON: PYTHON = 'python3' } = process.env
const FETCH = ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', '--retries=1']

/** @param program a file of programs/ */
export function redisPy(program: string): RedisClient {
  return {
    name: 'redis-py',
    missing() {
      if (!has(PYTHON, '-c', '')) return `there is no ${PYTHON}`
      if (existsSync(TARGET)) return false
      if (!has(PYTHON, '-m', 'pip', '--version')) return `${PYTHON} has no pip`
      const isThere = has(PYTHON, ...FETCH, '--dry-run', '--target', TARGET, `redis==${VERSION}`)
      return isThere ? false : `pip does not get redis ${VERSION}`
    },
    build() {
      if (existsSync(TARGET)) return
      mkdirSync(CACHE, { recursive: true })
      const half = `${TARGET}.half`
      run(CACHE, PYTHON, ...FETCH, '--target', half, `redis==${VERSION}`)
      renameSync(half, TARGET)
    },
    command: ['/usr/bin/env', `PYTHONPATH=${TARGET}`, PYTHON, programPath(program)],
  }
}
