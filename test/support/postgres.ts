// A real PostgreSQL on a free port of 127.0.0.1, with its data in a temporary folder. It also serves TLS if asked to.
//
// A server can be the streaming standby of another, and the two can swap their roles.

import assert from 'node:assert/strict'
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  chmodSync,
  chownSync,
  copyFileSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import pg from 'pg'
import { reservedPorts } from './ports.ts'
import { POSTGRES } from './redis-servers.ts'
import { until } from './until.ts'

export const PASSWORD = 'postgres-secret-4711'
const NOBODY = 65_534
const USUAL = [
  'listen_addresses=127.0.0.1',
  'unix_socket_directories=',
  'max_prepared_transactions=4',
]
const START_MS = 120_000
const IS_ROOT = process.getuid?.() === 0

/** PostgreSQL and PgBouncer refuse to run as root. The capability lets them read a checkout below a private folder. */
export function unprivileged(program: string, args: readonly string[]): [string, string[]] {
  if (!IS_ROOT) return [program, [...args]]
  const user = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups', '--pdeathsig=KILL']
  const reading = ['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search']
  return ['setpriv', [...user, ...reading, program, ...args]]
}

export type Postgres = Awaited<ReturnType<typeof startPostgres>>

type Tls = { readonly certificate: string; readonly key: string }

/** A standby needs no more than this of the server that it follows. */
type Primary = {
  readonly port: number
  sql(text: string): Promise<pg.QueryResultRow[]>
}

type Replication = {
  /**
   * Commits wait for the standby. The standby inherits that, so after its promotion its commits wait until another
   * server follows it.
   */
  readonly synchronous?: boolean
}

function own(path: string): string {
  if (IS_ROOT) chownSync(path, NOBODY, NOBODY)
  chmodSync(path, 0o700)
  return path
}

async function runTool(name: string, args: readonly string[]): Promise<void> {
  const [program, words] = unprivileged(join(dirname(POSTGRES.path), name), args)
  await promisify(execFile)(program, words, { cwd: tmpdir(), timeout: START_MS })
}

export async function startPostgres(tls?: Tls) {
  const database = await stoppedServer(tls === undefined ? [] : ['ssl=on'])
  const data = join(database.directory, 'data')
  const passwordFile = join(database.directory, 'password')
  writeFileSync(passwordFile, PASSWORD)
  await runTool('initdb', [
    ...['-D', data, '-U', 'postgres', '-E', 'UTF8', '--locale=C', '--no-sync'],
    ...['--auth=scram-sha-256', `--pwfile=${own(passwordFile)}`],
  ])
  if (tls !== undefined) {
    copyFileSync(tls.certificate, join(data, 'server.crt'))
    copyFileSync(tls.key, join(data, 'server.key'))
    own(join(data, 'server.crt'))
    own(join(data, 'server.key'))
  }
  await database.start()
  return database
}

export async function startStandby(primary: Primary, replication?: Replication): Promise<Postgres> {
  const standby = await stoppedServer([])
  await standby.follow(primary, replication)
  return standby
}

async function copyAsStandby(primary: Primary, data: string, synchronous: boolean): Promise<void> {
  rmSync(data, { recursive: true, force: true })
  await primary.sql(`ALTER SYSTEM SET synchronous_standby_names = '${synchronous ? 'twin' : ''}'`)
  await primary.sql('SELECT pg_reload_conf()')
  const source = `host=127.0.0.1 port=${primary.port} user=postgres password=${PASSWORD}`
  const copying = ['--checkpoint=fast', '--no-sync', '--no-manifest']
  await runTool('pg_basebackup', ['-D', data, '-d', source, ...copying])
  const conninfo = `primary_conninfo = '${source} application_name=twin'\n`
  appendFileSync(join(data, 'postgresql.auto.conf'), conninfo)
  writeFileSync(join(data, 'standby.signal'), '')
  own(join(data, 'standby.signal'))
}

async function streams(primary: Primary, synchronous: boolean): Promise<void> {
  const streaming = `SELECT FROM pg_stat_replication WHERE application_name = 'twin'
      AND state = 'streaming' AND sync_state = '${synchronous ? 'sync' : 'async'}'`
  const isStreaming = async () => (await primary.sql(streaming)).length > 0
  await until(isStreaming, 'the standby streams', START_MS, 50)
}

async function killWithChildren(server: ChildProcess): Promise<void> {
  const ended = once(server, 'exit')
  // A stopped server starts no further process.
  server.kill('SIGSTOP')
  const children = execFileSync('pgrep', ['-P', String(server.pid)], { encoding: 'utf8' })
  // A backend that outlived the others would reveal a commit that still waits for the standby.
  for (const signal of ['SIGSTOP', 'SIGKILL'])
    for (const pid of children.trim().split('\n'))
      try {
        process.kill(Number(pid), signal)
      } catch {
        // The process has ended by itself.
      }
  server.kill('SIGKILL')
  await ended
}

async function stoppedServer(further: readonly string[]) {
  const directory = own(mkdtempSync(join(tmpdir(), 'slotcast-postgres-')))
  const data = join(directory, 'data')
  // The port stays reserved while the server is down.
  const [port = 0] = await reservedPorts(1)
  const settings = [`port=${port}`, ...USUAL, ...further]
  const url = `postgres://postgres:${PASSWORD}@127.0.0.1:${port}/postgres`
  const logPath = join(directory, 'log')
  const log = openSync(logPath, 'a')
  let server: ChildProcess | null = null

  async function connect(to = url): Promise<pg.Client> {
    const client = new pg.Client(to)
    client.on('error', () => {})
    await client.connect()
    return client
  }

  /** Runs on a connection of its own. @returns the rows of the last statement */
  async function sql(text: string, values?: unknown[]): Promise<pg.QueryResultRow[]> {
    const client = await connect()
    const results = await client.query(text, values).finally(() => client.end())
    return [results].flat().at(-1)?.rows ?? []
  }

  async function start(): Promise<void> {
    const isUp = (): Promise<boolean> => {
      // A new server ends at once while processes of a killed one still hold its shared memory.
      if (server === null || server.exitCode !== null) {
        const flags = ['-D', data, ...settings.flatMap(each => ['-c', each])]
        const [program, args] = unprivileged(POSTGRES.path, flags)
        server = spawn(program, args, { cwd: directory, stdio: ['ignore', log, log] })
      }
      return sql('SELECT 1').then(Boolean, () => false)
    }
    await until(isUp, 'PostgreSQL answers', START_MS, 100).catch(error => {
      throw new Error(`${error.message}\n${readFileSync(logPath, 'utf8').slice(-2_000)}`)
    })
  }

  /** Ends the server and all of its processes with SIGKILL. */
  async function kill(): Promise<void> {
    if (server?.pid === undefined || server.exitCode !== null) return
    await killWithChildren(server)
    server = null
  }

  /** Ends the server cleanly and keeps its data. Its standby gets all of its log first. */
  async function shutDown(): Promise<void> {
    if (server?.exitCode === null) await Promise.all([once(server, 'exit'), server.kill('SIGINT')])
    server = null
  }

  /** Makes this standby a primary. Its connections stay open. */
  async function promote(): Promise<void> {
    const [row] = await sql('SELECT pg_promote() AS done')
    assert.equal(row?.['done'], true, 'the standby was not promoted')
  }

  /** Replaces this server's data with a copy of `primary`, and starts it at its own address as a streaming standby. */
  async function follow(
    primary: Primary,
    { synchronous = false }: Replication = {},
  ): Promise<void> {
    await shutDown()
    await copyAsStandby(primary, data, synchronous)
    await start()
    await streams(primary, synchronous)
  }

  const quit = (): boolean | undefined => server?.kill('SIGQUIT')
  async function stop(): Promise<void> {
    process.off('exit', quit)
    if (server?.exitCode === null) await Promise.all([once(server, 'exit'), quit()])
    server = null
    rmSync(directory, { recursive: true, force: true })
  }

  process.once('exit', quit)
  return { url, port, directory, connect, sql, kill, start, shutDown, promote, follow, stop }
}
