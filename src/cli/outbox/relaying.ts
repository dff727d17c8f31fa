// `slotcast outbox schema` and `run`.

import type { Command } from 'commander'
import { isoTime } from '../../base/clock.ts'
import { OperationalError } from '../../base/errors.ts'
import { Metrics } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import type { Client } from '../../client/client.ts'
import { ReplyError } from '../../client/errors.ts'
import { trimmed, unquoted } from '../../config/written.ts'
import { Connection } from '../../outbox/connection.ts'
import { dialerOf } from '../../outbox/dial.ts'
import { JobSender, REMEMBER_MS_MIN } from '../../outbox/job-sender.ts'
import { Relay } from '../../outbox/relay.ts'
import { RelayLock } from '../../outbox/relay-lock.ts'
import { schemaOf, tableNameOf } from '../../outbox/schema.ts'
import { OutboxTable } from '../../outbox/table.ts'
import { retryClock as clock } from '../../system/retry.ts'
import { safeText } from '../ctl/output/untrusted.ts'
import { durationOf } from '../duration-flag.ts'
import { connectTarget } from '../load-target.ts'
import { serveMetrics } from '../metrics-server.ts'
import { run, stopSignal } from '../run.ts'

type SchemaFlags = { readonly table: string }
type RunFlags = SchemaFlags & { readonly rememberIds?: string; readonly metrics?: string }

/** Rows that are not settled by then stay in the table, so the relay may end at any moment. */
const STOP_MS: Ms = 3_000

export function schemaCommand(flags: SchemaFlags): Promise<void> {
  return run({}, async () => void process.stdout.write(schemaOf(tableNameOf(flags.table))))
}

export function runCommand(
  command: Command,
  url: string | undefined,
  flags: RunFlags,
): Promise<void> {
  return run({}, async () => {
    const { rememberIds } = flags
    const rememberMs =
      rememberIds === undefined ? null : durationOf('--remember-ids', rememberIds, REMEMBER_MS_MIN)
    const dial = dialerOf(
      unquoted(trimmed(url ?? process.env['DATABASE_URL'] ?? '')),
      process.env,
      say,
    )
    const name = tableNameOf(flags.table, dial.schema)
    const connections = [new Connection(dial, clock), new Connection(dial, clock)] as const
    const table = new OutboxTable(connections[0], name, clock)
    const lock = new RelayLock(connections[1], name, clock)
    const sender = new JobSender(() => connectCluster(command), rememberMs)
    const metrics = new Metrics()
    const relay = new Relay({ table, lock, connections, sender, clock, say }, metrics)
    let server: Awaited<ReturnType<typeof serveMetrics>> | null = null
    try {
      await table.check()
      await sender.connect().catch(refuseIfPermanent)
      if (flags.metrics !== undefined) server = await serveMetrics(flags.metrics, metrics)
      const signal = stopSignal('the relay was stopped')
      signal.addEventListener('abort', () => setTimeout(() => process.exit(0), STOP_MS).unref())
      process.stdout.write(`ready: rows of ${name.text} become jobs\n`)
      await relay.run(signal)
    } finally {
      server?.close().closeAllConnections()
      for (const connection of connections) connection.close()
      await sender.close()
    }
  })
}

function connectCluster(command: Command): Promise<Client> {
  return connectTarget(command, 0, 'the cluster')
}

/** A cluster that is down may come later, but a wrong flag or login stays wrong. */
function refuseIfPermanent(error: unknown): void {
  const isDown = error instanceof OperationalError && error.code === 'PEER'
  if (!isDown || (error.cause instanceof ReplyError && !error.cause.retryable)) throw error
  say(`rows wait for ${error.message}`)
}

function say(text: string): void {
  process.stdout.write(`${isoTime(Date.now())} ${safeText(text)}\n`)
}
