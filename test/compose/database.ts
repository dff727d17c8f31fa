// A PostgreSQL with an outbox table, which containers find at host.docker.internal.
//
// It needs no image of its own, since the one that is installed here runs in the nodes' image. Its port is published
// only on the address of Docker's bridge, for which that name stands.

import { realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import { POSTGRES } from '../support/redis-servers.ts'
import { until } from '../support/until.ts'
import { runDocker } from './engine.ts'

const SHELL = ['--no-healthcheck', '--entrypoint=bash', 'slotcast:local', '-ec']
const INSIDE = 'postgres://app:secret@127.0.0.1/postgres'

/** `docker network inspect` does not always name the bridge's address, so a container looks it up. */
async function bridgeAddress(): Promise<string> {
  const lookUp = ['--add-host=bridge:host-gateway', ...SHELL, 'getent ahostsv4 bridge']
  return (await runDocker('run', '--rm', ...lookUp)).replace(/\s.*/s, '')
}

/** @param name the name of its container, which the caller removes */
export async function startDatabase(name: string) {
  // PostgreSQL looks for its files where it was installed, and not behind a link.
  const bin = dirname(realpathSync(POSTGRES.path))
  const start = `exec 2>&1
    ${bin}/initdb -D /tmp/db -U app -E UTF8 --no-sync -A scram-sha-256 --pwfile <(echo secret)
    echo 'host all all all scram-sha-256' >>/tmp/db/pg_hba.conf
    exec ${bin}/postgres -D /tmp/db -h 0.0.0.0 -k /tmp`
  const volume = `--volume=${dirname(bin)}:${dirname(bin)}:ro`
  const publish = `--publish=${await bridgeAddress()}::5432`
  await runDocker('run', '--detach', `--name=${name}`, publish, volume, ...SHELL, start)

  const sql = (text: string): Promise<string> =>
    runDocker('exec', name, `${bin}/psql`, INSIDE, '-c', text)
  const answers = (): Promise<boolean> => sql('SELECT 1').then(Boolean, () => false)
  await until(answers, 'PostgreSQL answers', 60_000, 250).catch(async error => {
    throw new Error(`${error.message}\n${await runDocker('logs', name)}`)
  })
  await sql(await runDocker('exec', name, 'slotcast', 'outbox', 'schema'))
  const port = (await runDocker('port', name, '5432')).trim().split(':').at(-1)
  return { url: `postgres://app:secret@host.docker.internal:${port}/postgres`, sql }
}
