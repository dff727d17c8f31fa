// Reads `slotcast://user:password@host:port,host:port/database`, or only its addresses.
//
// No error repeats the text, which may have a password.

import type { AccessOptions } from './credentials.ts'
import { UsageError } from './errors.ts'

export const DEFAULT_PORT = 7101

const PARTS =
  /^(?:(?<scheme>[a-z][a-z\d+.-]*):\/\/)?(?:(?<login>.*)@)?(?<hosts>[^/?#]*)(?<rest>.*)$/is
const HOST = /^(?<name>\[[\da-f:.]+\]|[\w.-]+)(?::(?<port>\d+))?$/i

type UrlOptions = AccessOptions & { readonly seeds: readonly string[]; readonly database?: number }

/** @throws UsageError */
export function optionsOfUrl(url: string): UrlOptions {
  const { scheme = 'slotcast', login, hosts = '', rest = '' } = PARTS.exec(url.trim())?.groups ?? {}
  const lower = scheme.toLowerCase()
  if (lower !== 'slotcast' && lower !== 'slotcasts')
    throw new UsageError(
      `the client speaks gRPC, so its URL begins with slotcast:// or slotcasts://, not ${scheme}://, and has a node's gRPC port (by default ${DEFAULT_PORT})`,
    )
  if (!/^(?:\/\d*)?$/.test(rest))
    throw new UsageError('only the number of a database may follow the addresses of a URL')
  return {
    seeds: hosts.split(',').map(seedOf),
    ...(lower === 'slotcasts' && { tls: true }),
    ...(login !== undefined && loginOf(login)),
    ...(rest.length > 1 && { database: Number(rest.slice(1)) }),
  }
}

function seedOf(host: string, i: number): string {
  const { name, port = DEFAULT_PORT } = HOST.exec(host.trim())?.groups ?? {}
  if (name === undefined) throw new UsageError(`address ${i + 1} of the URL is not host:port`)
  return `${name}:${port}`
}

function loginOf(login: string): AccessOptions {
  const [username = '', ...rest] = login.split(':')
  try {
    return {
      ...(username !== '' && { username: decodeURIComponent(username) }),
      ...(rest.length > 0 && { password: decodeURIComponent(rest.join(':')) }),
    }
  } catch {
    throw new UsageError('the login in the URL has a % that begins no escape; write it as %25')
  }
}
