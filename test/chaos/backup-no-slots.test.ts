// BullMQ works in database 1 of three replicas without slots, until a FLUSHALL. A restored node finishes its jobs.
//
// It needs the packages of the frameworks, so it runs only with SLOTCAST_TEST_FULL=1.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Crew } from '../compat/frameworks/campaign/crew.ts'
import { PARTICIPANTS } from '../compat/frameworks/campaign/participants.ts'
import { environmentOf } from '../compat/frameworks/targets.ts'
import { askingAt } from '../compat/migrate/every-type.ts'
import { asking, runLines, WITHIN_MS } from '../support/backup/asking.ts'
import { jsonOf } from '../support/backup/command-line.ts'
import { contentsOf, SAMPLE_KEYS, SAMPLES } from '../support/backup/samples.ts'
import { startForwarder } from '../support/forwarder.ts'
import { ONLY_FULL } from '../support/full.ts'
import { Scratch } from '../support/rdb-files.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Connection } from './connection.ts'

const JOBS = 200
/** Every second job waits so long, and so is still to be done at the FLUSHALL. */
const DELAY_MS = 15_000

test('BullMQ finishes its jobs after a FLUSHALL is undone, and all databases are back', {
  skip: ONLY_FULL,
}, async t => {
  const [bullmq] = PARTICIPANTS
  assert.ok(bullmq?.name === 'bullmq' && (await bullmq.install()) === false)
  const store = new Scratch().path
  // Nobody connects before it points at a node.
  const forwarder = await startForwarder(0)
  const crew = new Crew(bullmq, new Scratch().path, {
    ...environmentOf({ mode: 'plain', ports: [forwarder.port], database: 1 }, bullmq.name),
    CAMPAIGN_RATE: '100',
    CAMPAIGN_DELAYED_EVERY: '2',
    CAMPAIGN_DELAY_MS: `${DELAY_MS}`,
  })
  t.after(() => crew.stop())
  const waiting = (): number => crew.journal.jobs.filter(({ runs }) => runs.length === 0).length
  const contents = new Map<number, unknown>()

  await LocalCluster.run({ noSlots: true }, async source => {
    const port = source.respPort(await source.leaderOf(''))
    const ask = askingAt(await Connection.open(port))
    const backUp = () => jsonOf('backup', 'now', store, '--address', source.grpcAddress(1))
    for (const database of [0, 3, 15]) {
      await runLines(ask, `SELECT ${database}`, ...SAMPLES, `INCRBY counter ${database}`)
      contents.set(database, await contentsOf(ask, SAMPLE_KEYS))
    }
    await backUp()
    forwarder.pointAt(port)
    await crew.start()
    await until(() => crew.journal.jobs.length >= JOBS, 'jobs', WITHIN_MS, 100)
    await crew.stopProducer()
    await ask('FLUSHALL')
    await backUp()
  })

  const lost = waiting()
  assert.ok(lost > 0)
  await LocalCluster.run({ nodes: 1, noSlots: true }, async target => {
    const { before } = await jsonOf('backup', 'find', store, '--command', 'FLUSHALL')
    await jsonOf('restore', store, '--address', target.grpcAddress(1), '--before', ...before)
    forwarder.pointAt(target.respPort(1))
    await until(() => waiting() === 0, 'all jobs have run', 2 * WITHIN_MS, 500)
    const ask = asking(target)
    for (const [database, expected] of contents) {
      await ask('SELECT', database)
      assert.deepEqual(await contentsOf(ask, SAMPLE_KEYS), expected)
    }
  })
  const { jobs } = crew.journal
  const twice = jobs.filter(({ runs }) => runs.length > 1).length
  t.diagnostic(`${jobs.length} jobs, ${lost} of them flushed: none lost, ${twice} run twice`)
})
