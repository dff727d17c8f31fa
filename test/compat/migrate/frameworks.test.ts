// BullMQ and Celery run under load on a real Redis, are cut over, and finish on Slotcast.
//
// It needs their packages and up to two minutes, so it runs only with SLOTCAST_TEST_FULL=1.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startCluster } from '../../../src/testing/cluster.ts'
import { startForwarder } from '../../support/forwarder.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { Scratch } from '../../support/rdb-files.ts'
import { eventually, until } from '../../support/until.ts'
import { RedisServer } from '../conformance/server-target.ts'
import { Crew } from '../frameworks/campaign/crew.ts'
import { PARTICIPANTS } from '../frameworks/campaign/participants.ts'
import { DELAY_MS, DELAYED_EVERY, judge } from '../frameworks/campaign/verdict.ts'
import { environmentOf } from '../frameworks/targets.ts'
import { migrate } from './command-line.ts'

const JOBS_A_SECOND = 40
/** Of each framework, in each stage of the move. */
const STAGE_JOBS = 100
/** Over the time after which the frameworks deliver the job of a lost worker again. */
const DRAIN_MS = 240_000
const skip = RedisServer.missing || ONLY_FULL

test('BullMQ and Celery lose no job in a cut-over', { skip }, async t => {
  const participants = PARTICIPANTS.filter(({ name }) => name === 'bullmq' || name === 'celery')
  for (const { install } of participants) assert.equal(await install(), false)
  const directory = new Scratch().path
  const workDir = ['--work-dir', `${directory}/move`]
  const redis = await RedisServer.start(['--dir', directory, '--repl-diskless-sync-delay', '0'])
  t.after(() => redis.stop())
  const cluster = await startCluster({ nodes: 1, slots: false })
  t.after(() => cluster.stop())
  const forwarder = await startForwarder(redis.port)
  const crews = participants.map(
    participant =>
      new Crew(participant, directory, {
        ...environmentOf({ mode: 'plain', ports: [forwarder.port], database: 0 }, participant.name),
        CAMPAIGN_RATE: `${JOBS_A_SECOND}`,
        CAMPAIGN_DELAYED_EVERY: `${DELAYED_EVERY}`,
        CAMPAIGN_DELAY_MS: `${DELAY_MS}`,
      }),
  )
  t.after(() => Promise.all(crews.map(crew => crew.stop())))
  const stage = (): Promise<unknown> =>
    Promise.all(
      crews.map(crew => {
        const wanted = crew.journal.jobs.length + STAGE_JOBS
        return until(() => crew.journal.jobs.length >= wanted, 'more jobs', DRAIN_MS, 200)
      }),
    )
  await Promise.all(crews.map(crew => crew.start()))
  await stage()
  const follower = migrate(cluster, [
    'follow',
    '--from',
    `redis://127.0.0.1:${redis.port}`,
    ...workDir,
  ])
  t.after(() => follower.child.kill('SIGKILL'))
  await eventually(() => follower.said().includes('following') || follower.child.exitCode !== null)
  await stage()
  const verified = await migrate(cluster, ['verify', ...workDir]).ended
  assert.equal(verified.code, 0, verified.stdout + verified.stderr + follower.said())
  await stage()
  const { code, json, stdout, stderr } = await migrate(cluster, ['cutover', ...workDir, '--json'])
    .ended
  assert.equal(code, 0, stdout + stderr)
  forwarder.pointAt(cluster.nodes[0]?.port ?? 0)
  await stage()
  for (const crew of crews) {
    await crew.stopProducer()
    const isDrained = () => crew.journal.jobs.every(job => job.runs.length > 0)
    await until(isDrained, `all jobs of ${crew.participant.name}`, DRAIN_MS, 500)
    const { acknowledged, repeated } = judge(crew.journal, [], crew.participant.habits)
    t.diagnostic(
      `${crew.participant.name}: ${acknowledged} jobs, none lost, ${repeated.length} run twice`,
    )
  }
  t.diagnostic(`writes were paused for ${json.pausedMs} ms`)
  follower.child.kill('SIGTERM')
  assert.equal((await follower.ended).code, 0, follower.said())
})
