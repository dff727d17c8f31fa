// The parameters of libpq 18 and of other drivers, and what the relay does with each (docs/reference/database-url.md).

import { OperationalError } from '../base/errors.ts'
import { editDistance } from '../base/nearest.ts'

/** These parameters decide the server, the table or the security of the connection. */
const DECIDING = [
  'host',
  'hostaddr',
  'port',
  'dbname',
  'user',
  'password',
  'passfile',
  'service',
  'options',
  'target_session_attrs',
  'load_balance_hosts',
  'replication',
  'min_protocol_version',
  'channel_binding',
  'require_auth',
  'requirepeer',
  'gssencmode',
  'sslmode',
  'sslnegotiation',
  'sslrootcert',
  'sslcrl',
  'sslcrldir',
  'sslsni',
  'sslcert',
  'sslkey',
  'sslpassword',
  'sslcertmode',
  'ssl_min_protocol_version',
  'ssl_max_protocol_version',
  'scram_client_key',
  'scram_server_key',
  'oauth_issuer',
  'oauth_client_id',
  'oauth_client_secret',
  'oauth_scope',
] as const
const TUNING = [
  'connect_timeout',
  'application_name',
  'fallback_application_name',
  'keepalives',
  'keepalives_idle',
] as const
const IGNORED = [
  'client_encoding',
  'keepalives_interval',
  'keepalives_count',
  'tcp_user_timeout',
  'sslcompression',
  'sslkeylogfile',
  'max_protocol_version',
  'krbsrvname',
  'gsslib',
  'gssdelegation',
] as const

export const LIBPQ_NAMES = [...DECIDING, ...TUNING, ...IGNORED] as const
export type LibpqName = (typeof LIBPQ_NAMES)[number]
export type Pair = readonly [name: string, value: string]

export const UNSUPPORTED = /^(?:oauth|scram)_/
/** The values that the relay can obey. It refuses the other values of libpq. */
export const CHOICES: Readonly<Partial<Record<LibpqName, readonly string[]>>> = {
  sslmode: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'],
  sslnegotiation: ['postgres', 'direct'],
  sslcertmode: ['disable', 'allow'],
  sslsni: ['0', '1'],
  channel_binding: ['disable', 'prefer', 'require'],
  gssencmode: ['disable', 'prefer'],
  target_session_attrs: ['any', 'read-write', 'primary'],
  load_balance_hosts: ['disable', 'random'],
  replication: ['0', 'false', 'off', 'no'],
  min_protocol_version: ['3.0'],
}

const WITHOUT_VARIABLE =
  /^(?:oauth_|scram_|keepalives|fallback_|tcp_|replication|sslpassword|sslkeylogfile)/

/** JDBC has these names for parameters of libpq. */
const ALIASES = new Map<string, LibpqName>([
  ['ApplicationName', 'application_name'],
  ['channelBinding', 'channel_binding'],
  ['requireAuth', 'require_auth'],
  ['gssEncMode', 'gssencmode'],
  ['sslNegotiation', 'sslnegotiation'],
])
const UNVERIFIED_FACTORY = 'org.postgresql.ssl.NonValidatingFactory'
const SYSTEM_FACTORY = 'org.postgresql.ssl.DefaultJavaSSLFactory'
/** The parameters of other drivers that the relay can obey, with these values. */
const FOREIGN_CHOICES = new Map<string, readonly string[]>([
  ['ssl', ['true', 'false', '1', '0', '', 'no-verify', ...(CHOICES.sslmode ?? [])]],
  ['sslaccept', ['strict', 'accept_invalid_certs']],
  ['sslfactory', ['org.postgresql.ssl.LibPQFactory', UNVERIFIED_FACTORY, SYSTEM_FACTORY]],
  ['targetServerType', ['any', 'primary', 'preferPrimary', 'master']],
  ['loadBalanceHosts', ['true', 'false']],
  ['readOnly', ['false']],
])
const AFTER_PASSWORD = 'a parameter after the password'
const SCHEMA_NAMES = ['schema', 'currentSchema', 'search_path']
const MEANT = [...DECIDING, ...SCHEMA_NAMES, 'requiressl', 'ssl', 'targetServerType']
/** A name of this kind, without capitals and separators, concerns the server or the security in some driver. */
const FOREIGN_DECIDING =
  /ssl|tls|cert|crypt|auth|secur|verif|(?:trust|key)store|socketfactory|cloudsql|^unixsock|^(?:socket(?:dir|path)?|server(?:name)?|hostname|address|portnumber|db|database(?:name)?|user(?:name|id)|uid|pass|pwd|servicefile|defaultschema|role|proxy\w*)$/

export type Translated = {
  readonly given: ReadonlyMap<string, string>
  readonly schema: string | null
  /** The sslmode that `ssl=…` asks for, if the URL has no sslmode. */
  readonly impliedMode: string | null
}

export function refuse(why: string): never {
  throw new OperationalError('CONFIG', `the database's URL: ${why}`)
}

export function variableOf(name: LibpqName): string | null {
  if (name === 'dbname') return 'PGDATABASE'
  if (name === 'application_name') return 'PGAPPNAME'
  if (name === 'connect_timeout') return 'PGCONNECT_TIMEOUT'
  return WITHOUT_VARIABLE.test(name) ? null : `PG${name.replaceAll('_', '').toUpperCase()}`
}

/** Turns the parameters of a URL into those of libpq. A later one replaces an earlier one. */
export function translate(pairs: readonly Pair[], warn: (text: string) => void): Translated {
  const given = new Map<string, string>()
  const foreign = new Map<string, string>()
  const ignored: string[] = []
  for (const [i, [written, text]] of pairs.entries()) {
    const name = ALIASES.get(written) ?? written
    // Python writes `ssl=True`, and JDBC takes any case.
    const value = name === 'ssl' ? text.toLowerCase() : text
    const choices = FOREIGN_CHOICES.get(name)
    if (choices?.includes(value) === false)
      refuse(`${name} must be one of ${choices.filter(Boolean).join(', ')} for the relay`)
    if (choices !== undefined || SCHEMA_NAMES.includes(name)) foreign.set(name, value)
    else if (name === 'requiressl') given.set('sslmode', value[0] === '1' ? 'require' : 'prefer')
    else if ((IGNORED as readonly string[]).includes(name)) ignored.push(name)
    else if (isLibpq(name)) given.set(name, value)
    else {
      // A bare `&` or space in a password makes its rest look like parameters, mostly without values.
      const last = pairs.slice(0, i).findLastIndex(([each]) => each.endsWith('password'))
      const isPiece = last >= 0 && value === ''
      refuseIfDeciding(name, isPiece ? AFTER_PASSWORD : name)
      ignored.push(isPiece || (last >= 0 && last === i - 1) ? AFTER_PASSWORD : name)
    }
  }
  if (foreign.get('loadBalanceHosts') === 'true') given.set('load_balance_hosts', 'random')
  const factory = foreign.get('sslfactory')
  if (foreign.get('sslaccept') === 'strict' || factory === SYSTEM_FACTORY) {
    if (given.get('sslmode') === 'disable')
      refuse(
        `sslmode=disable contradicts ${factory === SYSTEM_FACTORY ? 'sslfactory' : 'sslaccept'}`,
      )
    given.set('sslmode', 'verify-full')
  }
  const schemas = new Set(SCHEMA_NAMES.map(name => schemaOf(name, foreign.get(name) ?? '')))
  schemas.delete(null)
  if (schemas.size > 1) refuse('schema, currentSchema and search_path name different schemas')
  if (ignored.length > 0)
    warn(`the database's URL: the relay ignores ${[...new Set(ignored)].join(', ')}`)
  const ssl = foreign.get('ssl')
  // asyncpg calls the sslmode `ssl`.
  if (ssl && !given.get('sslmode') && CHOICES.sslmode?.includes(ssl)) given.set('sslmode', ssl)
  const impliedMode = given.get('sslmode') ? null : modeOf(ssl, factory)
  return { given, schema: [...schemas][0] ?? null, impliedMode }
}

export function isLibpq(name: string): boolean {
  return (LIBPQ_NAMES as readonly string[]).includes(name)
}

/** JDBC and `pg` write `ssl=true` for a verified connection. */
function modeOf(ssl: string | undefined, factory: string | undefined): string | null {
  if (ssl === undefined) return null
  if (ssl === 'false' || ssl === '0') return 'allow'
  if (ssl === 'no-verify') return 'require'
  return factory === UNVERIFIED_FACTORY ? 'require' : 'verify-full'
}

function refuseIfDeciding(name: string, shown: string): void {
  const plain = (text: string): string => text.toLowerCase().replace(/^amp;|^pg|[^a-z\d]/g, '')
  const sorted = (text: string): string => [...text].sort().join('')
  const word = plain(name)
  const distanceTo = (known: string): number =>
    sorted(word) === sorted(plain(known)) ? 0 : editDistance(word, plain(known))
  const [meant] = MEANT.filter(known => distanceTo(known) <= (known.length > 6 ? 2 : 1)).sort(
    (a, b) => distanceTo(a) - distanceTo(b),
  )
  if (meant !== undefined && shown === name)
    refuse(`there is no parameter ${name}. Did you mean ${meant}?`)
  if (meant !== undefined || (FOREIGN_DECIDING.test(word) && !word.endsWith('timeout')))
    refuse(`the relay does not support ${shown}. Use the parameters of psql`)
}

/** Prisma's `schema` is a name as it is. The other parameters are lists in SQL, which folds names without quotes. */
function schemaOf(name: string, value: string): string | null {
  if (value === '') return null
  const folded = (each: string): string => /^"(.*)"$/s.exec(each)?.[1] ?? each.toLowerCase()
  const [first = '', ...others] =
    name === 'schema' ? [value] : value.split(',').map(each => folded(each.trim()))
  // This list is PostgreSQL's own default.
  if (first === '$user' && others.join() === 'public') return null
  // Release 0.5 has worked with such a list, and a missing table is an error.
  if (first === 'public') return first
  if (!/^[\w-]{1,63}$/.test(first) || others.some(other => other !== 'public'))
    refuse(`${name} must name one schema, of letters, digits, _ and -`)
  return first
}
