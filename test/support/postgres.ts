// A real PostgreSQL on a free port of 127.0.0.1, with its data in a temporary folder. It also serves TLS if asked to.

import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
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
import { freePort } from './ports.ts'
import { POSTGRES } from './redis-servers.ts'
import { until } from './until.ts'

export const PASSWORD = 'postgres-secret-4711'
const NOBODY = 65_534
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

async function prepare(tls?: Tls) {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-postgres-'))
  const own = (path: string): string => {
    if (IS_ROOT) chownSync(path, NOBODY, NOBODY)
    chmodSync(path, 0o700)
    return path
  }
  const data = join(own(directory), 'data')
  const passwordFile = join(directory, 'password')
  writeFileSync(passwordFile, PASSWORD)
  const [initdb, words] = unprivileged(join(dirname(POSTGRES.path), 'initdb'), [
    ...['-D', data, '-U', 'postgres', '-E', 'UTF8', '--locale=C', '--no-sync'],
    ...['--auth=scram-sha-256', `--pwfile=${own(passwordFile)}`],
  ])
  await promisify(execFile)(initdb, words, { cwd: directory })
  const port = await freePort()
  const settings = [`port=${port}`, 'listen_addresses=127.0.0.1', 'unix_socket_directories=']
  if (tls !== undefined) {
    copyFileSync(tls.certificate, join(data, 'server.crt'))
    copyFileSync(tls.key, join(data, 'server.key'))
    own(join(data, 'server.crt'))
    own(join(data, 'server.key'))
    settings.push('ssl=on')
  }
  return { directory, data, port, settings }
}

export async function startPostgres(tls?: Tls) {
  const { directory, data, port, settings } = await prepare(tls)
  const url = `postgres://postgres:${PASSWORD}@127.0.0.1:${port}/postgres`
  const logPath = join(directory, 'log')
  const log = openSync(logPath, 'a')
  let server: ReturnType<typeof spawn> | null = null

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
    const ended = once(server, 'exit')
    // A stopped server starts no further process.
    server.kill('SIGSTOP')
    const children = execFileSync('pgrep', ['-P', String(server.pid)], { encoding: 'utf8' })
    server.kill('SIGKILL')
    for (const pid of children.trim().split('\n'))
      try {
        process.kill(Number(pid), 'SIGKILL')
      } catch {
        // The process has ended by itself.
      }
    await ended
    server = null
  }

  const quit = (): boolean | undefined => server?.kill('SIGQUIT')
  async function stop(): Promise<void> {
    process.off('exit', quit)
    if (server?.exitCode === null) await Promise.all([once(server, 'exit'), quit()])
    server = null
    rmSync(directory, { recursive: true, force: true })
  }

  process.once('exit', quit)
  await start()
  return { url, port, directory, connect, sql, kill, start, stop }
}
