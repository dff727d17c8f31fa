import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { settingsOf } from '../../../src/outbox/database-url.ts'
import { dialerOf } from '../../../src/outbox/dial.ts'
import { LIBPQ_NAMES } from '../../../src/outbox/url-parameters.ts'

const HOME = { HOME: '/nonexistent' }
const URL = 'postgres://ann:hunter2@db/shop'

test('a URL may have escapes, the name of a driver, a socket, an IPv6 address or keywords', () => {
  const cases = {
    'postgresql+psycopg://ann:a%2Fb@c+d@db:6432/shop': 'ann|a/b@c+d|db|6432|shop',
    'jdbc:postgresql://[::1]:5/shop?user=ann&password=a+b': 'ann|a+b|::1|5|shop',
    'postgres://ann:1?#%zz@a:1,[::1],%2Frun:3': 'ann|1?#%zz|a,::1,/run|1,,3|ann',
    'postgres://db:5?user=ann@corp&password=a@b#': 'ann@corp|a@b#|db|5|ann@corp',
    'postgres://bob@db/x?host=/run/postgresql&dbname=shop&user=ann': 'ann||/run/postgresql||shop',
    [String.raw`host = db user=ann password='a \'b' dbname=s\ p`]: "ann|a 'b|db||s p",
  }
  for (const [url, parts] of Object.entries(cases)) {
    const { user, password, host, port, dbname } = settingsOf(url, HOME, assert.fail)
    assert.equal([user, password, host, port, dbname].join('|'), parts)
  }
})

test('a wrong URL is refused with its fault, and without its password', () => {
  const cases: [string, RegExp, Record<string, string>?][] = [
    ['mysql://ann:hunter2@db/shop', /must have the form/],
    ["host=db password='hunter2", /must have the form/],
    ['postgres://ann:12/hunter2@db/shop', /%2F/],
    ['postgres://ann:12?hunter2=x@db/shop', /%3F/],
    ['postgres://ann:hunter2/shop', /port/],
    ['postgres://ann:hunter2@::1/shop', /port/],
    [`${URL}?host=a,b,c&port=1,2`, /port must have one entry/],
    [`${URL}?hostaddr=db`, /hostaddr must be/],
    [`${URL}?user=a%00options`, /user holds a zero byte/],
    [`${URL}?password=a&tlshunter2`, /a parameter after the password/],
    [`${URL}?sslmode=yes`, /sslmode must be/],
    [`${URL}?sslrootcert=/absent.pem`, /sslrootcert: ENOENT/],
    [`${URL}?sslmode=require&sslcrl=/absent.pem`, /sslcrl .*need sslrootcert/],
    [`${URL}?sslmode=verify-full&sslcrl=/absent.pem`, /sslcrl: ENOENT/],
    [`${URL}?host=/run&requirepeer=postgres`, /requirepeer/],
    [`${URL}?schema=a&currentSchema=b`, /different schemas/],
    [URL, /PGGSSENCMODE/, { PGGSSENCMODE: 'require' }],
    [URL, /PGTARGETSESSIONATTRS/, { PGTARGETSESSIONATTRS: 'standby' }],
  ]
  const byName = `sslmod SSLMODE ssl_mode ssl-mode sslMode amp;sslmode PGSSLMODE chanel_binding hots prot
    requireauth pasword shema current_schema searchpath database username unix_sock sslidentity useSSL tls
    sslfactory sslhostnameverifier socketFactory authenticationPluginClassName targetServerType readOnly ssl
    sslaccept oauth_client_secret scram_client_key replication sslcertmode min_protocol_version require_auth
    ssl_min_protocol_version connect_timeout`
  for (const name of byName.split(/\s+/)) cases.push([`${URL}?${name}=hunter2`, RegExp(name)])
  for (const query of ['target_session_attrs=prefer-standby', 'currentSchema=a,b', 'schema=a"b'])
    cases.push([`${URL}?${query}`, RegExp(`${query.split('=')[0]} must`)])
  for (const [url, fault, variables] of cases)
    assert.throws(
      () => dialerOf(url, { ...HOME, ...variables }, assert.fail),
      ({ message, code }: NodeJS.ErrnoException) =>
        code === 'CONFIG' && fault.test(message) && !message.includes('hunter2'),
      url,
    )
})

test('harmless parameters of other drivers get one warning, which quotes no piece of a password', () => {
  const warningsOf = (query: string): string[] => {
    const warnings: string[] = []
    dialerOf(`${URL}?${query}`, HOME, text => warnings.push(text))
    return warnings
  }
  const names =
    `connection_limit pgbouncer pool_timeout socket_timeout statement_cache_size pool supa
    pool_max_conns connectTimeout socketTimeout sslResponseTimeout prepareThreshold reWriteBatchedInserts
    stringtype tcpKeepAlive TimeZone charset encoding serverVersion uselibpqcompat statement_timeout
    client_encoding sslcompression prepared_statements binary_parameters timeout`.split(/\s+/)
  assert.deepEqual(warningsOf(names.map(name => `${name}=1`).join('&')), [
    `the database's URL: the relay ignores ${names.join(', ')}`,
  ])
  assert.match(
    warningsOf('password=a&b=c&hunter2').join(),
    /ignores a parameter after the password$/,
  )
})

test("other drivers' parameters choose the schema and the sslmode", () => {
  const of = (query: string, variables = {}) =>
    settingsOf(`${URL}?${query}`, { ...HOME, ...variables }, assert.fail)
  const schemas = {
    '': null,
    'schema=public': 'public',
    'schema=Shop': 'Shop',
    'currentSchema=public,extensions': 'public',
    'currentSchema=Shop,%20public': 'shop',
    'search_path=%22Shop%22': 'Shop',
    'search_path="$user",public': null,
  }
  for (const [query, schema] of Object.entries(schemas)) assert.equal(of(query).schema, schema)
  const modes = {
    'ssl=true': 'verify-full',
    'ssl=True': 'verify-full',
    'ssl=true&sslmode=require': 'require',
    'ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory': 'require',
    'ssl=verify-ca': 'verify-ca',
    'sslmode=require&sslaccept=strict': 'verify-full',
    'sslrootcert=system': 'verify-full',
  }
  for (const [query, mode] of Object.entries(modes)) assert.equal(of(query).sslmode, mode, query)
  assert.equal(of('ssl=true', { PGSSLMODE: 'disable' }).sslmode, 'verify-full')
  assert.equal(of('ssl=verify-full', { PGSSLMODE: 'require' }).sslmode, 'verify-full')
  assert.equal(of('sslmode=', { PGSSLMODE: 'require' }).sslmode, 'require')
  assert.equal(of('channelBinding=require').channel_binding, 'require')
})

test('the manual says what becomes of each parameter of libpq', () => {
  const page = readFileSync(
    `${import.meta.dirname}/../../../docs/reference/database-url.md`,
    'utf8',
  )
  assert.deepEqual(
    LIBPQ_NAMES.filter(name => !RegExp(`\`${name}[\`=]`).test(page)),
    [],
  )
})
