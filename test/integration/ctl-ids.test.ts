// Ids that are strings fill a real node: health warns first, and `ctl shorten-ids` cures it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { JobQueue } from '../../src/api/schemas/jobs.ts'
import type { Overview } from '../../src/api/schemas/overview.ts'
import type { QueuePage } from '../../src/api/schemas/queues.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { askAt, type Plain, Refused } from '../chaos/connection.ts'
import { ONLY_FULL } from '../support/full.ts'
import { eventually } from '../support/until.ts'
import { run, SLOTCAST } from './ctl-process.ts'

const settings = { limits: { memory_bytes_max: 128 * 1024 * 1024 } }
/** Such ids fill the node in a few hundred adds. */
const ID_BYTES = 60_000

test(
  'health names the queue whose ids fill a node, and shortening cures it',
  { skip: ONLY_FULL, timeout: 120_000 },
  () =>
    LocalCluster.run({ nodes: 1, settings }, async cluster => {
      const ctl = async (line: string, code = 0): Promise<string> => {
        const environment = { SLOTCAST_ADDRESS: cluster.grpcAddress(1) }
        const ended = await run([SLOTCAST, 'ctl', ...line.split(' ')], environment)
        assert.equal(ended.code, code, `${line}: ${ended.stdout}${ended.stderr}`)
        return ended.stdout + ended.stderr
      }
      const url = (path: string): string => `http://127.0.0.1:${cluster.httpPort(1)}/v1/${path}`
      const get = async <T>(path: string): Promise<T> =>
        (await fetch(url(path))).json() as Promise<T>
      const ask = (line: string): Promise<Plain> => askAt(cluster.respPort(1), line.split(' '))
      let added = 0
      const add = (): Promise<Plain> => {
        added += 1
        return ask(
          `XADD emails JOB 86400000 MAXLEN 0 * data 1 id ${`${added}`.padEnd(ID_BYTES, 'x')}`,
        )
      }

      await ctl('configure-queue emails --lease 1m')
      while (added < 300) assert.ok(Array.isArray(await add()))
      await eventually(async () =>
        /the queue emails has 300 ids/.test(`${(await get<Overview>('overview')).notes}`),
      )
      assert.match(
        await ctl('health'),
        /^The cluster is healthy.*^Warning: n1: .* emails .*shorten-ids.*TABLE/ms,
      )
      assert.match(await ctl('jobs emails'), /^Ids\n +remembered +300\n +memory +34\.\d MiB/m)
      assert.match(await ctl('queues'), /IDS +ID-MEMORY +ID-DISK.*\nemails .* 300 +34\.\d MiB/)
      const { ids } = await get<JobQueue>('streams/emails/queue')
      assert.equal(ids?.strings, 300)
      assert.deepEqual((await get<QueuePage>('queues?type=jobs')).queues[0]?.jobs?.ids, ids)

      let reply = await add()
      while (!(reply instanceof Refused) && added < 2_000) reply = await add()
      // The limit is lowered, so that the node stays full after a collection of its garbage.
      await ask(`CONFIG SET maxmemory ${100 * 1024 * 1024}`)
      assert.match(JSON.stringify(await add()), /OOM .* the ids of jobs take [\d.]+ MiB\."/)
      await eventually(async () => (await get<Overview>('overview')).verdict.level === 'bad')
      assert.match(await ctl('health', 10), /OOM.*shorten-ids.*^Warning: n1: .* the queue emails/ms)

      assert.match(await ctl('shorten-ids emails soon --yes', 1), /the time/)
      assert.match(await ctl('shorten-ids emails 1ms', 1), /outbox .* second job.*--yes/s)
      assert.match(await ctl('shorten-ids emails 0s', 1), /the time must be at least 1ms/)
      assert.match(await ctl('shorten-ids nope 1h --yes', 1), /there is no queue nope/)
      await ctl('shorten-ids emails 1ms --yes')
      assert.match(
        cluster.node(1).log,
        /"audit":true.*"XJOB","SHORTEN","emails","1"\],"outcome":"OK"/,
      )
      await eventually(async () => (await get<JobQueue>('streams/emails/queue')).ids?.count === 0)
      await eventually(async () => Array.isArray(await add()))

      const headers = { 'content-type': 'application/json' }
      const post = { method: 'POST', headers, body: '{"rememberMs":1}' }
      assert.equal((await fetch(url('streams/nope/queue/shorten'), post)).status, 404)
      assert.equal((await fetch(url('streams/emails/queue/shorten'), post)).status, 200)
      await eventually(async () => (await get<JobQueue>('streams/emails/queue')).ids?.count === 0)
    }),
)
