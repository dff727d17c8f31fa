// The relay's dialer beside the real psql: both get the same URL and variables, and must end up alike.

import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { createPrivateKey } from 'node:crypto'
import { once } from 'node:events'
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { userInfo } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { TLSSocket } from 'node:tls'
import { promisify } from 'node:util'
import { dialerOf } from '../../../src/outbox/dial.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { freePort } from '../../support/ports.ts'
import { PASSWORD, startPostgres, startStandby } from '../../support/postgres.ts'
import { POSTGRES } from '../../support/redis-servers.ts'
import { until } from '../../support/until.ts'

type Variables = Record<string, string>
/** A text is the server's answer to WHO. A pattern matches the relay's error, and psql must fail too. */
type Case = [url: string, outcome: string | RegExp, variables?: Variables]

const WHO = `SELECT concat_ws(' ', current_user, current_database(), current_schema,
  (SELECT coalesce(version, 'plain') FROM pg_stat_ssl WHERE pid = pg_backend_pid())) AS who`
const WAIT_MS = 60_000
const [tls, stranger] = await Promise.all([makeCertificates('certified'), makeCertificates()])
const [database, other] = await Promise.all([startPostgres(tls), startPostgres()])
after(() => Promise.all([database.stop(), other.stop()]))
const folder = dirname(tls.ca)
const account = userInfo().username

function file(name: string, text: string, mode = 0o600): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  chmodSync(path, mode)
  return path
}

const data = join(database.directory, 'data')
copyFileSync(tls.ca, join(data, 'ca.crt'))
chmodSync(join(data, 'ca.crt'), 0o644)
await database.sql('CREATE DATABASE shop')
await other.sql('CREATE DATABASE shop')
await other.sql('ALTER DATABASE shop SET default_transaction_read_only = on')
await database.sql(`CREATE SCHEMA sales; CREATE USER trusted; CREATE USER certified;
  CREATE USER "a:b" PASSWORD 'c:d\\e'; CREATE USER clear PASSWORD '${PASSWORD}';
  SET scram_iterations = 100001; CREATE USER hardened PASSWORD '${PASSWORD}'; RESET scram_iterations;
  CREATE USER tls_only; CREATE USER plain_only; SET password_encryption = md5; CREATE USER old PASSWORD '${PASSWORD}';
  ${account === 'postgres' ? '' : `CREATE USER "${account}" PASSWORD '${PASSWORD}'`}`)
await database.sql(`ALTER SYSTEM SET ssl_ca_file = 'ca.crt'`)
writeFileSync(
  join(data, 'pg_hba.conf'),
  `host all clear all password\nhost all trusted all trust\nhostssl all certified all cert
hostssl all tls_only all trust\nhostnossl all plain_only all trust\nhost all tls_only,plain_only all reject
host all all all md5\n`,
)
await database.sql('SELECT pg_reload_conf()')
const at = `127.0.0.1:${database.port}`
const elsewhere = `127.0.0.1:${other.port}`
const as = (user: string, query = '', hosts = at) =>
  `postgres://${user}:${PASSWORD}@${hosts}/postgres?${query}`
const url = (query = '', hosts = at) => as('postgres', query, hosts)
const SECURE = 'postgres postgres public TLSv1.3'
const PLAIN = 'postgres postgres public plain'
await until(async () => (await psql(as('trusted'), {})) !== null, 'the rules apply', WAIT_MS, 50)

async function psql(to: string, variables: Variables): Promise<string | null> {
  const program = join(dirname(POSTGRES.path), 'psql')
  const env = { HOME: folder, ...variables }
  return promisify(execFile)(program, ['-XAtw', '-c', WHO, ...(to ? [to] : [])], { env }).then(
    ({ stdout }) => stdout.trim(),
    error => (error.code === 2 ? null : Promise.reject(error)),
  )
}

async function relay(to: string, variables: Variables = {}): Promise<string> {
  const client = await dialerOf(to, { HOME: folder, ...variables }, assert.fail)()
  return (await client.query(WHO).finally(() => client.end())).rows[0].who
}

async function compare(cases: readonly Case[]): Promise<void> {
  for (const [to, outcome, variables = {}] of cases) {
    const what = `${to} ${JSON.stringify(variables)}`
    const [theirs, ours] = await Promise.all([
      psql(to, variables),
      relay(to, variables).catch((error: Error) => `failed: ${error.message}`),
    ])
    if (typeof outcome === 'string') assert.deepEqual([theirs, ours], [outcome, outcome], what)
    else {
      assert.equal(theirs, null, what)
      assert.match(ours, RegExp(`^failed: .*${outcome.source}`), `${what}: ${ours}`)
      assert.ok(!ours.includes(PASSWORD), what)
    }
  }
}

/** Serves on a free port, or on the path of a socket. */
async function serve(accept: (socket: Socket) => void, path?: string) {
  const open = new Set<Socket>()
  const server = createServer(socket => {
    open.add(socket)
    socket.on('error', () => {}).on('close', () => open.delete(socket))
    accept(socket)
  })
  await once(server.listen(path ? { path } : { port: 0, host: '127.0.0.1' }), 'listening')
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    allClosed: () => until(() => open.size === 0, 'all connections are closed', WAIT_MS, 10),
    [Symbol.dispose]: () => {
      server.close()
      for (const socket of open) socket.destroy()
    },
  }
}

function loginMessage(code: number, text = ''): Buffer {
  const head = Buffer.from([0x52, 0, 0, 0, 8 + text.length, 0, 0, 0, code])
  return Buffer.concat([head, Buffer.from(text)])
}
const ADMITTED = Buffer.concat([loginMessage(0), Buffer.from('Z\0\0\0\x05I')])

/** A server with TLS that gives these answers to the client's messages, and notes all but the first message. */
async function impostor(answers: readonly Buffer[]) {
  const heard: string[] = []
  const identity = { cert: readFileSync(stranger.certificate), key: readFileSync(stranger.key) }
  const server = await serve(socket =>
    socket.once('data', () => {
      socket.write('S')
      const secured = new TLSSocket(socket, { isServer: true, ...identity })
      let count = 0
      secured.on('error', () => {})
      secured.on('data', (bytes: Buffer) => {
        if (count > 0) heard.push(bytes.toString('latin1'))
        secured.write(answers[count++] ?? '')
      })
    }),
  )
  return Object.assign(server, { heard })
}

test('sslmode and the certificates mean what they mean to psql', async () => {
  const root = `sslrootcert=${tls.ca}`
  const own = `sslcert=${tls.clientCertificate}&sslkey=${tls.clientKey}`
  const cipher = { cipher: 'aes-256-cbc', passphrase: 'word' }
  const pem = createPrivateKey(readFileSync(tls.clientKey)).export({
    type: 'pkcs8',
    format: 'pem',
    ...cipher,
  })
  const locked = `${own}&sslmode=require&sslkey=${file('locked.key', String(pem))}`
  const renamed = `db.invalid:${database.port}`
  await compare([
    [url(), SECURE],
    [url('sslmode=require'), SECURE],
    [url('sslmode=allow'), PLAIN],
    [url(), PLAIN, { PGSSLMODE: 'disable' }],
    [url('', elsewhere), PLAIN],
    [url('sslmode=require', elsewhere), /does not support TLS/],
    [url('requiressl=1', elsewhere), /does not support TLS/],
    [url('', elsewhere), /does not support TLS/, { PGREQUIRESSL: '1' }],
    [as('tls_only', 'sslmode=allow'), 'tls_only postgres public TLSv1.3'],
    [as('plain_only'), 'plain_only postgres public plain'],
    [url('sslmode=verify-full'), SECURE, { PGSSLROOTCERT: tls.ca }],
    [url('sslmode=verify-full'), /certificate/],
    [url(`sslmode=verify-ca&sslrootcert=${stranger.ca}`), /certificate/],
    [url(`sslmode=require&sslrootcert=${stranger.ca}`), /certificate/],
    [url(`sslrootcert=${stranger.ca}`), PLAIN],
    [url('sslmode=require&sslrootcert=system'), /sslrootcert=system needs/],
    [url('sslrootcert=system'), /certificate/],
    [url('sslmod=verify-full'), /no parameter sslmod\b/],
    [url(`sslmode=verify-ca&${root}&hostaddr=127.0.0.1`, renamed), SECURE],
    [url(`sslmode=verify-full&${root}&hostaddr=127.0.0.1`, renamed), /altnames/],
    [url(`sslmode=verify-full&${root}&sslsni=0`, `localhost:${database.port}`), SECURE],
    [url('sslmode=require&sslnegotiation=direct'), SECURE],
    [url('sslnegotiation=direct'), /sslnegotiation=direct needs/],
    [url('ssl_max_protocol_version=TLSv1.2'), 'postgres postgres public TLSv1.2'],
    [url('ssl_min_protocol_version=TLSv1.3&ssl_max_protocol_version=TLSv1.2'), /is above/],
    [as('certified', own), 'certified postgres public TLSv1.3'],
    [as('certified', `${own}&sslmode=require&sslcertmode=disable`), /client certificate/],
    [as('certified', `${locked}&sslpassword=word`), 'certified postgres public TLSv1.3'],
    [as('certified', `${locked}&sslpassword=wrong`), /sslpassword/],
    [url('gssencmode=require'), /gssencmode/],
  ])
})

test('a revoked certificate is refused, also if it is revoked while the relay runs', async () => {
  const openssl = (...args: string[]) =>
    execFileSync(join(dirname(POSTGRES.path), 'openssl'), args, { encoding: 'utf8', stdio: 'pipe' })
  const index = file('index', '')
  const config = file('ca.cnf', `[ca]\ndefault_ca=c\n[c]\ndatabase=${index}\ndefault_md=sha256\n`)
  const authority = ['ca', '-config', config, '-cert', tls.ca, '-keyfile', tls.caKey]
  const list = () => openssl(...authority, '-gencrl', '-crldays', '2')
  const current = file('current.crl', list())
  const verified = (query: string) => url(`sslmode=verify-full&sslrootcert=${tls.ca}&${query}`)
  await compare([[verified(`sslcrl=${current}`), SECURE]])
  const dial = dialerOf(verified(`sslcrl=${current}`), { HOME: folder }, assert.fail)
  await (await dial()).end()
  openssl(...authority, '-revoke', tls.certificate)
  const revoked = list()
  file('current.crl', revoked)
  await assert.rejects(dial(), /revoked/)
  file(`lists/${openssl('crl', '-hash', '-noout', '-in', current).trim()}.r0`, revoked)
  file('home/.postgresql/root.crl', revoked)
  await compare([
    [verified(`sslcrl=${current}`), /revoked/],
    [verified('sslsni=1'), /revoked/, { PGSSLCRLDIR: join(folder, 'lists') }],
    [verified('sslsni=1'), /revoked/, { HOME: join(folder, 'home') }],
  ])
})

test('channel_binding and require_auth mean what they mean to psql', async () => {
  await compare([
    [url('sslmode=require&channel_binding=require'), SECURE],
    [url('channel_binding=require', elsewhere), /channel_binding=require/],
    [url('sslmode=disable'), /channel_binding=require/, { PGCHANNELBINDING: 'require' }],
    [as('clear', 'sslmode=require&channel_binding=require'), /channel_binding=require/],
    [as('trusted', 'channel_binding=require'), /channel_binding=require/],
    [url('require_auth=scram-sha-256&channel_binding=disable'), SECURE],
    [as('clear', 'require_auth=scram-sha-256'), /"password", which require_auth/],
    [as('clear', 'require_auth=md5,password'), 'clear postgres public TLSv1.3'],
    [as('old', 'require_auth=!password'), 'old postgres public TLSv1.3'],
    [as('old'), /"md5", which require_auth/, { PGREQUIREAUTH: '!password,!md5' }],
    [as('trusted', 'require_auth=!password'), 'trusted postgres public TLSv1.3'],
    [as('trusted', 'require_auth=!none'), /"none", which require_auth/],
    [as('trusted', 'require_auth=scram-sha-256'), /"none", which require_auth/],
    [as('hardened', 'channel_binding=require'), 'hardened postgres public TLSv1.3'],
    [url('require_auth=none'), /require_auth/],
    [url('require_auth=md5,!none'), /require_auth must/],
  ])
})

test('a server that fails the demands gets no password, and cannot skip the login', async () => {
  const demands = ['channel_binding=require', 'require_auth=scram-sha-256']
  const strict = (demand: string, host: string) => url(`sslmode=require&${demand}`, host)
  const [asksPlain, asksMd5, asksGss] = [loginMessage(3), loginMessage(5, 'salt'), loginMessage(7)]
  for (const answer of [asksPlain, asksMd5, asksGss, ADMITTED, ADMITTED.subarray(9)]) {
    using server = await impostor([answer])
    await compare(demands.map(demand => [strict(demand, server.host), /method|channel_binding/]))
    await server.allClosed()
    assert.deepEqual(server.heard, [])
  }
  const asksScram = loginMessage(10, 'SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0')
  for (const answer of [
    ADMITTED,
    asksPlain,
    Buffer.concat([loginMessage(12, 'v=AAAA'), ADMITTED]),
  ]) {
    using server = await impostor([asksScram, answer])
    await compare(demands.map(demand => [strict(demand, server.host), /SCRAM|SASL/]))
    await server.allClosed()
    assert.ok(!server.heard.join().includes(PASSWORD))
  }
  using server = await impostor([asksPlain, Buffer.from('E\0\0\0\x10C28P01\0Mno\0\0')])
  await compare([[url('sslmode=require', server.host), /no$/]])
  assert.equal(server.heard.filter(text => text.includes(PASSWORD)).length, 2)
})

test('services, password files and variables mean what they mean to psql', async () => {
  const place = { PGHOST: '127.0.0.1', PGPORT: String(database.port) }
  const all = { ...place, PGUSER: 'postgres', PGPASSWORD: PASSWORD, PGDATABASE: 'postgres' }
  const services = '[other]\nbad\n# note\n[shop]\n dbname=shop \ndbname=x\n[next]\nport=1\n'
  const PGSERVICEFILE = file('services', services)
  const PGSYSCONFDIR = dirname(file('etc/pg_service.conf', '[plain]\nsslmode=disable\n'))
  const lines = `#*:*:*:*:no\nlocalhost:*:*:*:no\n*:1:*:*:no\n*:*:shop:a\\:b:c\\:d\\\\e:x\r\n${at}:*:postgres:${PASSWORD}\r`
  const passfile = file('secrets/.pgpass', lines)
  const bare = `postgres://postgres@${at}/postgres`
  const SHOP = 'postgres shop public TLSv1.3'
  await compare([
    ['', SECURE, all],
    ['', SHOP, { ...all, PGSERVICEFILE, PGSERVICE: 'shop' }],
    ['postgres://?service=shop', SHOP, { ...all, PGSERVICEFILE }],
    ['service=shop dbname=postgres', SECURE, { ...all, PGSERVICEFILE }],
    ['service=plain', PLAIN, { ...all, PGSERVICEFILE, PGSYSCONFDIR, PGSSLMODE: 'require' }],
    ['service=absent', /service absent/, { ...all, PGSERVICEFILE }],
    ['service=other', /line 2 of the service file/, { ...all, PGSERVICEFILE }],
    ['service=plain', /service file: ENOENT/, { ...all, PGSERVICEFILE: '/absent', PGSYSCONFDIR }],
    [`${bare}?passfile=${passfile}`, SECURE],
    [bare, SECURE, { HOME: dirname(passfile) }],
    [`postgres://a%3Ab@${at}/shop`, 'a:b shop public TLSv1.3', { PGPASSFILE: passfile }],
    [`${bare}?passfile=${file('open', lines, 0o644)}`, /permissions are 0600/],
    [bare, /asks for a password/],
    [
      'dbname=shop',
      `${account} shop public TLSv1.3`,
      { ...place, PGPASSWORD: PASSWORD, USER: 'x' },
    ],
    [url('options=-c%20search_path%3Dsales'), 'postgres postgres sales TLSv1.3'],
    [url(), 'postgres postgres sales TLSv1.3', { PGOPTIONS: '-c search_path=sales' }],
    [url('options='), SECURE, { PGOPTIONS: '-c search_path=sales' }],
  ])
  const dial = dialerOf(bare, { HOME: folder, PGPASSFILE: file('turn', '*:*:*:*:no') }, assert.fail)
  await assert.rejects(dial(), { state: '28P01' })
  file('turn', `*:*:*:*:${PASSWORD}`)
  await (await dial()).end()
})

test('the variables of the process count only if they are passed', async t => {
  const own = {
    PGOPTIONS: '-c search_path=sales',
    PGREPLICATION: 'true',
    PGSSLNEGOTIATION: 'direct',
  }
  const before = process.env
  process.env = { ...before, ...own, PGPASSWORD: PASSWORD }
  t.after(() => {
    process.env = before
  })
  assert.equal(await relay(url()), SECURE)
  await assert.rejects(relay(`postgres://postgres@${at}`), /asks for a password/)
})

test('several hosts are tried as psql tries them, until one accepts writes', async () => {
  const closed = `127.0.0.1:${await freePort()}`
  const shop = (hosts: string, query = 'target_session_attrs=read-write') =>
    `postgres://postgres:${PASSWORD}@${hosts}/shop?${query}`
  const forward = (socket: Socket) => socket.pipe(connect(database.port, '127.0.0.1')).pipe(socket)
  using _ = await serve(forward, join(folder, '.s.PGSQL.7'))
  await compare([
    [url('', `${closed},${at}`), SECURE],
    [url('', `${elsewhere},${at}`), PLAIN],
    [url('load_balance_hosts=random', `${at},${closed}`), SECURE],
    [
      url(
        `host=a.invalid,b.invalid&hostaddr=127.0.0.1,127.0.0.1&port=${closed.slice(10)},${database.port}`,
      ),
      SECURE,
    ],
    [url('', `:${database.port}`), SECURE, { PGHOSTADDR: '127.0.0.1' }],
    [url('sslmode=require', `${encodeURIComponent(folder)}:7`), PLAIN],
    [shop(`${elsewhere},${at}`), 'postgres shop public TLSv1.3'],
    [shop(`${elsewhere},${closed}`), /as postgres: the server is read-only; cannot .*ECONNREFUSED/],
    [as('clear', '', `${elsewhere},${at}`), /password authentication failed/],
    [url('hostaddr=127.0.0.1', `${at},${at}`), /same number/],
  ])
  assert.equal(await relay(shop(`${elsewhere},${at}`, '')), 'postgres shop public TLSv1.3')
  await assert.rejects(relay(url('dbname=absent')), { state: '3D000' })
})

test('a standby is passed over until it is promoted', async t => {
  const standby = await startStandby(other)
  t.after(standby.stop)
  const behind = `127.0.0.1:${standby.port}`
  await compare([
    [url('target_session_attrs=primary', `${behind},${at}`), SECURE],
    [url('target_session_attrs=read-write', behind), /read-only standby/],
  ])
  assert.equal(await relay(url('', `${behind},${at}`)), SECURE)
  await standby.promote()
  await compare([[url('target_session_attrs=primary', `${behind},${at}`), PLAIN]])
})

test('a silent host gets one attempt, and its connection is closed', async () => {
  let attempts = 0
  using silent = await serve(socket => {
    attempts += 1
    socket.resume()
  })
  using paused = await impostor([ADMITTED])
  const [alone, second, theirs] = await Promise.all([
    relay(url('connect_timeout=1', paused.host)).catch((error: Error) => error.message),
    relay(url('', `${silent.host},${at}`)),
    psql(url('connect_timeout=5', `${silent.host},${at}`), {}),
  ])
  assert.match(alone, /no answer within 1000 ms/)
  assert.deepEqual([second, theirs, attempts], [SECURE, SECURE, 2])
  await Promise.all([silent.allClosed(), paused.allClosed()])
})
