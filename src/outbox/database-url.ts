// Reads the database's URL, its service and the PG… variables, in the order of precedence that they have for psql.
//
// No message of this file quotes a value, since any part of a broken URL may be a piece of its password.

import { userInfo } from 'node:os'
import { serviceOf } from './service-file.ts'
import {
  CHOICES,
  isLibpq,
  LIBPQ_NAMES,
  type LibpqName,
  type Pair,
  refuse,
  translate,
  UNSUPPORTED,
  variableOf,
} from './url-parameters.ts'

/** Frameworks add the name of a driver to the scheme, as in `postgresql+psycopg://`. */
const SCHEME = /^(?:jdbc:)?postgres(?:ql)?(?:\+\w+)?:\/\//i
/** A password may hold a bare `@`, and a `?` that does not begin a parameter. */
const URL_PARTS = /^(?:((?:(?!\?\w+=)[^/@])*(?:@[^/?@]*)*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s
const HOST_AND_PORT = /^(?:\[([^\]]+)\]|([^:[\]#]*))(?::(.*))?$/s
const KEYWORD = /\s*([\w-]+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(?!')((?:[^\s\\]|\\.)*))\s*/gsy
const STRICT_MODES = ['require', 'verify-ca', 'verify-full']

export type Environment = Readonly<Record<string, string | undefined>>

/** A parameter that is not set is empty. */
export type Settings = Readonly<Record<LibpqName, string>> & {
  readonly schema: string | null
  /** The folder that has `.pgpass` and `.postgresql`. */
  readonly home: string
}

/**
 * @param url empty: only the variables count
 * @throws OperationalError CONFIG
 */
export function settingsOf(
  url: string,
  environment: Environment,
  warn: (text: string) => void,
): Settings {
  const pairs = SCHEME.test(url) ? pairsOfUrl(url.replace(SCHEME, '')) : pairsOfKeywords(url)
  const { given, schema, impliedMode } = translate(pairs, warn)
  const home = environment['HOME'] || account()?.homedir || '/nonexistent'
  const serviceName = given.get('service') ?? environment['PGSERVICE']
  const service = serviceName ? serviceOf(serviceName, environment, home) : null
  const settingOf = (name: LibpqName): string => {
    const variable = variableOf(name)
    const sources: [string | undefined, string][] = [
      [given.get(name), name],
      [service?.get(name), `${name} in the service file`],
      [variable === null ? undefined : environment[variable], `${variable} (${name})`],
    ]
    const choices = CHOICES[name]
    // An empty choice must not switch off what a variable demands.
    const [value = '', label] = sources.find(([it]) => (choices ? it : it !== undefined)) ?? []
    if (value === '') return ''
    if (value.includes('\0')) refuse(`${label} holds a zero byte`)
    if (UNSUPPORTED.test(name)) refuse(`the relay does not support ${label}`)
    if (choices?.includes(value) === false)
      refuse(`${label} must be ${choices.join(', ').replace(/, (?!.*,)/, ' or ')} for the relay`)
    return value
  }
  const set = Object.fromEntries(LIBPQ_NAMES.map(name => [name, settingOf(name)])) as Settings
  const user = set.user || account()?.username || refuse('it needs a user')
  const isSystem = set.sslrootcert === 'system'
  let sslmode = set.sslmode || (environment['PGREQUIRESSL']?.startsWith('1') ? 'require' : '')
  if (impliedMode !== null && !STRICT_MODES.includes(sslmode)) sslmode = impliedMode
  sslmode ||= isSystem ? 'verify-full' : 'prefer'
  if (isSystem && sslmode !== 'verify-full') refuse('sslrootcert=system needs sslmode=verify-full')
  if (set.sslnegotiation === 'direct' && !STRICT_MODES.includes(sslmode))
    refuse('sslnegotiation=direct needs sslmode=require, verify-ca or verify-full')
  return { ...set, user, dbname: set.dbname || user, sslmode, schema, home }
}

/** A container may run under a number that has no account. */
function account(): { readonly username: string; readonly homedir: string } | null {
  try {
    return userInfo()
  } catch {
    return null
  }
}

function pairsOfUrl(rest: string): Pair[] {
  const [, login = '', places = '', dbname = '', query = ''] = URL_PARTS.exec(rest) ?? []
  const parameters = query.split('&').flatMap(each => (each === '' ? [] : [cut(each, '=')]))
  const strange = parameters.filter(([name]) => !isLibpq(name))
  if (/[@#]/.test(dbname + strange.join()))
    refuse('write / ? # and @ in a password or parameter as %2F %3F %23 and %40')
  const hosts = places.split(',').map(place => {
    const [, address, name, port = ''] =
      HOST_AND_PORT.exec(place) ?? refuse('a host must be a name, or an IPv6 address in [ ]')
    return { host: address ?? name, port }
  })
  const [user, password] = cut(login, ':')
  const host = hosts.map(each => each.host).join()
  const port = hosts.map(each => each.port).join()
  const parts = Object.entries({ password, user, host, port, dbname }).filter(([, it]) => it !== '')
  return [...parts, ...parameters].map(([name, value]) => [decoded(name), decoded(value)])
}

function pairsOfKeywords(text: string): Pair[] {
  const found = [...text.matchAll(KEYWORD)]
  if (found.map(([whole]) => whole).join('') !== text)
    refuse('it must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE, or host=… dbname=…')
  return found.map(([, name = '', quoted, bare = '']) => [
    name,
    (quoted ?? bare).replace(/\\(.)/gs, '$1'),
  ])
}

function cut(text: string, separator: string): Pair {
  const [first = '', ...rest] = text.split(separator)
  return [first, rest.join(separator)]
}

/** A percent sign that begins no escape of UTF-8 stands for itself, as it does for `pg`. */
function decoded(text: string): string {
  return text.replace(/(?:%[\da-f]{2})+/gi, escapes => {
    try {
      return decodeURIComponent(escapes)
    } catch {
      return escapes
    }
  })
}
