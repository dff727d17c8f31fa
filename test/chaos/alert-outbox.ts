// The causes of the alerts of the outbox, for alerts.test.ts.

import { SlotcastProcess } from '../integration/slotcast-process.ts'
import { freePort } from '../support/ports.ts'
import type { Postgres } from '../support/postgres.ts'
import type { Story } from './alert-story.ts'

/** Starts a relay that Prometheus watches, and gives it a row that it must reject. */
export async function troubledRelay(story: Story, database: Postgres): Promise<Disposable> {
  const schema = new SlotcastProcess(['outbox', 'schema'])
  await schema.ended
  // The last line tells how the process has ended.
  await database.sql(schema.lines.slice(0, -1).join('\n'))
  const metrics = `127.0.0.1:${await freePort()}`
  const flags = ['--address', story.cluster.grpcAddress(1), '--metrics', metrics]
  using ends = new DisposableStack()
  const relay = new SlotcastProcess(['outbox', 'run', database.url, ...flags])
  ends.defer(() => void relay.child.kill('SIGKILL'))
  await relay.line(/^ready/)
  story.prometheus.watchRelay(metrics)
  await database.sql(`INSERT INTO slotcast_outbox (queue, data) VALUES ('mail', '1')`)
  await story.prometheus.awaitData('slotcast_outbox_jobs_total == 1')
  await story.begin('OutboxRowsRejected')
  await database.sql(`INSERT INTO slotcast_outbox (queue, data) VALUES ('', '2')`)
  await story.fires('OutboxRowsRejected')
  return ends.move()
}

/** The cluster has lost its majority, so a row waits. Then the relay loses its database too. */
export async function strandedRows(story: Story, database: Postgres): Promise<void> {
  // A relay that cannot store a job gives up its lock for a while.
  await story.begin('OutboxRowsWait', 'OutboxWithoutRelay')
  await database.sql(
    `INSERT INTO slotcast_outbox (queue, data, inserted_at) VALUES ('mail', '3', now() - interval '1 minute')`,
  )
  await story.fires('OutboxRowsWait')
  await database.kill()
  await story.fires('OutboxWithoutRelay')
}
