// The real servers that tests compare with, migrate from and back up to. `.ci/run` installs them.

import { existsSync } from 'node:fs'
import { join } from 'node:path'

export const INSTALLED = join(import.meta.dirname, '../../.tmp/servers')

export type ServerProgram = {
  readonly name: string
  /** Its tools, such as `redis-cli`, are in the same folder. */
  readonly path: string
  /** Why it cannot run, or false: what node:test takes for `skip`. */
  readonly missing: string | false
}

function program(name: string, variable: string, usual: string): ServerProgram {
  const path = process.env[variable] ?? usual
  return { name, path, missing: !existsSync(path) && `${name} is not installed; set ${variable}` }
}

/** The last one whose scripts ignore `min-replicas-to-write`. */
export const REDIS_6 = program(
  'Redis 6.2.6',
  'REDIS_6_SERVER',
  `${INSTALLED}/redis6/bin/redis-server`,
)
export const REDIS_7 = program('Redis 7.0', 'REDIS_SERVER', '/usr/bin/redis-server')
export const REDIS_8 = program('Redis 8.8', 'REDIS_8_SERVER', `${INSTALLED}/redis/bin/redis-server`)
export const VALKEY = program(
  'Valkey 9.1',
  'VALKEY_SERVER',
  `${INSTALLED}/valkey/bin/valkey-server`,
)
export const SEAWEEDFS = program('SeaweedFS', 'SEAWEEDFS_SERVER', `${INSTALLED}/seaweedfs/bin/weed`)
export const POSTGRES = program(
  'PostgreSQL',
  'POSTGRES_SERVER',
  `${INSTALLED}/postgres/bin/postgres`,
)
