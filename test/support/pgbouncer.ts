// A real PgBouncer on a free port of 127.0.0.1, in front of a PostgreSQL of the tests.

import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import pg from 'pg'
import { reservedPorts } from './ports.ts'
import { PASSWORD, unprivileged } from './postgres.ts'
import { Watched } from './watched.ts'

type Server = { readonly port: number }
type Pooling = { readonly mode?: 'transaction' | 'session'; readonly poolSize?: number }

export type PgBouncer = Awaited<ReturnType<typeof startPgBouncer>>

export async function startPgBouncer(
  database: Server,
  { mode = 'transaction', poolSize = 20 }: Pooling = {},
) {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-pgbouncer-'))
  chmodSync(directory, 0o755)
  const [users, settings] = [join(directory, 'users'), join(directory, 'pgbouncer.ini')]
  const [port = 0] = await reservedPorts(1)
  const urlOf = (name: string): string =>
    `postgres://postgres:${PASSWORD}@127.0.0.1:${port}/${name}`

  // A RELOAD moves only the databases that are named. By default, a failed login would refuse all clients for 15 s.
  const settingsFor = (server: Server): string => `[databases]
postgres = host=127.0.0.1 port=${server.port}
* = host=127.0.0.1 port=${server.port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = ${users}
admin_users = postgres
pool_mode = ${mode}
default_pool_size = ${poolSize}
server_login_retry = 1
`
  writeFileSync(users, `"postgres" "${PASSWORD}"\n`)
  writeFileSync(settings, settingsFor(database))
  const pooler = new Watched(unprivileged('/usr/sbin/pgbouncer', [settings]).flat())

  /** Runs a command of the console, such as PAUSE or SHOW POOLS, on a connection of its own. */
  async function admin(command: string): Promise<pg.QueryResultRow[]> {
    const client = new pg.Client(urlOf('pgbouncer'))
    client.on('error', () => {})
    await client.connect()
    return (await client.query(command).finally(() => client.end())).rows
  }

  /** Clients stay connected. Each gets the new server once it has given back its connection to the old one. */
  async function pointAt(server: Server): Promise<void> {
    writeFileSync(settings, settingsFor(server))
    await admin('RELOAD')
  }

  function stop(): void {
    process.off('exit', stop)
    pooler[Symbol.dispose]()
    rmSync(directory, { recursive: true, force: true })
  }

  process.once('exit', stop)
  await pooler.prints(['listening on'])
  const log = (): string => pooler.output
  return { url: urlOf('postgres'), port, admin, pointAt, log, stop, [Symbol.dispose]: stop }
}
