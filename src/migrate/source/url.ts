// Reads the URL of `--from`. No error repeats the text, which may have a password.

import { OperationalError } from '../../base/errors.ts'

const PARTS = /^(?:(?<scheme>[a-z+]+):\/\/)?(?:(?<login>.*)@)?(?<hosts>[^/?#]*)(?<rest>.*)$/is
const HOST = /^(?<name>\[[\da-f:.]+\]|[\w.-]+)(?::(?<port>\d{1,5}))?$/i
const SCHEME = /^(?:redis|valkey)(?<secure>s?)(?<sentinel>\+sentinel)?$/i
const REDIS_PORT = 6379
const SENTINEL_PORT = 26_379

export type SourceUrl = {
  /** host:port of servers, or of Sentinels. At least one. */
  readonly seeds: readonly string[]
  readonly isSecure: boolean
  readonly user: string | null
  /** The name by which Sentinels know the primary. Null: the seeds are no Sentinels. */
  readonly service: string | null
}

/** @throws OperationalError CONFIG */
export function parseSourceUrl(url: string): SourceUrl {
  const { scheme = 'redis', login = '', hosts = '', rest = '' } = PARTS.exec(url)?.groups ?? {}
  const kind = SCHEME.exec(scheme)?.groups
  if (kind === undefined) refuse('must begin with redis://, rediss:// or redis+sentinel://')
  if (/:./s.test(login))
    refuse(
      'takes no password, since others can see the arguments of a process: use --from-password-file or SLOTCAST_FROM_PASSWORD',
    )
  const isSentinel = kind['sentinel'] !== undefined
  if (isSentinel && !/^\/[^/?#]+$/.test(rest))
    refuse('needs the name of the primary: redis+sentinel://HOST:PORT/NAME')
  if (!isSentinel && !/^(?:\/0?)?$/.test(rest))
    refuse('must end with the port: all databases are read, unless --only-db names some')
  const seeds = hosts.split(',').map((host, i) => {
    const { name, port = isSentinel ? SENTINEL_PORT : REDIS_PORT } = HOST.exec(host)?.groups ?? {}
    if (name === undefined) refuse(`has an address that is not host:port (number ${i + 1})`)
    return `${name}:${port}`
  })
  return {
    seeds,
    isSecure: kind['secure'] !== '',
    user: decoded(login.replace(/:$/, '')) || null,
    service: isSentinel ? decoded(rest.slice(1)) : null,
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return refuse('has a % that is not followed by two hex digits')
  }
}

function refuse(text: string): never {
  throw new OperationalError('CONFIG', `--from ${text}`)
}
