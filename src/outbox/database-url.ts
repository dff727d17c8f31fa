// Turns a URL and the PG… variables into settings for `pg`, with the meaning that they have for psql.
//
// No message of this file quotes the URL, since it may hold a password.

import { existsSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { type ConnectionOptions, getCACertificates } from 'node:tls'
import type { ClientConfig } from 'pg'
import { parseIntoClientConfig } from 'pg-connection-string'
import { OperationalError } from '../base/errors.ts'

/** Frameworks add the name of a driver to the scheme, as in `postgresql+psycopg://`. */
const URL_PARTS = /^(?:jdbc:)?postgres(?:ql)?(?:\+\w+)?:\/\/([^/?#]*)([^?]*)(?:\?(.*))?$/is
const CONNECT_SECONDS = 10

type Environment = Readonly<Record<string, string | undefined>>
/** Returns a parameter of the URL, or else its variable. */
type Setting = (name: string) => string | undefined

/**
 * @param url empty: only the variables count
 * @returns the settings to try in turn, since a mode such as `prefer` allows connections with and without TLS
 * @throws OperationalError CONFIG
 */
export function connectionsOf(url: string, environment: Environment): readonly ClientConfig[] {
  const [, authority, path = '', query = ''] = URL_PARTS.exec(url || 'postgres://') ?? []
  if (authority === undefined)
    return refuse('it must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE')
  if (/[@#]/.test(path + query))
    refuse('write / ? # and @ in a password or parameter as %2F %3F %23 and %40')
  if (authority.slice(authority.lastIndexOf('@') + 1).includes(','))
    refuse('it names several hosts; give one name that leads to the primary')
  const given = new URLSearchParams(query.replaceAll('+', '%2B'))
  const setting: Setting = name =>
    given.get(name) || environment[`PG${name.toUpperCase()}`] || undefined
  const others = new URLSearchParams([...given].filter(([name]) => !name.startsWith('ssl')))
  const parsed = parse(`postgres://${authority}${path}?${others}`)
  const database = given.get('dbname') ?? parsed.database
  const config: ClientConfig = {
    ...parsed,
    ...(database && { database }),
    fallback_application_name: 'slotcast outbox',
    connectionTimeoutMillis: 1_000 * (Number(setting('connect_timeout')) || CONNECT_SECONDS),
    keepAlive: true,
  }
  const host = config.host || environment['PGHOST'] || 'localhost'
  if (host.startsWith('/')) return [{ ...config, ssl: false }]
  // JDBC and `pg` write `ssl=true` for a verified connection.
  const isVerified = setting('sslrootcert') === 'system' || given.get('ssl') === 'true'
  const mode = setting('sslmode') ?? (isVerified ? 'verify-full' : 'prefer')
  return tlsChoicesOf(mode, host, setting).map(ssl => ({ ...config, ssl }))
}

function parse(url: string): ClientConfig {
  try {
    return parseIntoClientConfig(url)
  } catch {
    return refuse('its host, its port or one of its % escapes is not valid')
  }
}

function tlsChoicesOf(
  mode: string,
  host: string,
  setting: Setting,
): readonly (ConnectionOptions | false)[] {
  if (mode === 'disable') return [false]
  const isSystem = setting('sslrootcert') === 'system'
  const root = isSystem ? undefined : fileOf(setting, 'sslrootcert', 'root.crt')
  const cert = fileOf(setting, 'sslcert', 'postgresql.crt')
  const own = { cert, key: cert && fileOf(setting, 'sslkey', 'postgresql.key') }
  const base = { ...own, passphrase: setting('sslpassword'), host }
  const anyName = { ...base, ca: root, checkServerIdentity: (): undefined => undefined }
  const unverified = { ...base, rejectUnauthorized: false }
  switch (mode) {
    case 'allow':
      return [false, unverified]
    case 'prefer':
      return [unverified, false]
    case 'require':
      return [root === undefined ? unverified : anyName]
    case 'verify-ca':
      return root === undefined ? refuse('sslmode=verify-ca needs sslrootcert') : [anyName]
    case 'verify-full': {
      const usual = (['bundled', 'system', 'extra'] as const).flatMap(getCACertificates)
      return [{ ...base, ca: root ?? usual }]
    }
    default:
      return refuse('sslmode must be disable, allow, prefer, require, verify-ca or verify-full')
  }
}

/** @param usual the file in ~/.postgresql that is read if the setting is absent */
function fileOf(setting: Setting, name: string, usual: string): Buffer | undefined {
  const path = setting(name) ?? join(homedir(), '.postgresql', usual)
  if (setting(name) === undefined && !existsSync(path)) return undefined
  try {
    return readFileSync(path)
  } catch (error) {
    return refuse(`${name}: ${(error as Error).message}`)
  }
}

function refuse(why: string): never {
  throw new OperationalError('CONFIG', `the database's URL: ${why}`)
}
