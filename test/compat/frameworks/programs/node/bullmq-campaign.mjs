// BullMQ in a campaign, in the roles that campaign/participants.ts describes. Jobs have IDs.

import { appendFileSync, existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, Worker } from 'bullmq'
import { Cluster } from 'ioredis'
import { addresses, isCluster, options, queueName } from './connection.mjs'

const { CAMPAIGN_JOURNAL, CAMPAIGN_END, CAMPAIGN_RATE, CAMPAIGN_DELAYED_EVERY, CAMPAIGN_DELAY_MS } =
  process.env

const name = queueName('jobs')
// By default BullMQ waits at least a second before it connects again.
const again = () => 100
const connection = isCluster
  ? new Cluster(addresses, { clusterRetryStrategy: again })
  : { ...options, retryStrategy: again, sentinelRetryStrategy: again }

const note = (event, number) =>
  appendFileSync(CAMPAIGN_JOURNAL, `${event} ${number} ${Date.now()}\n`)
const complain = error => console.error(Date.now(), error.message)

async function add(queue, number) {
  const delay = number % Number(CAMPAIGN_DELAYED_EVERY) === 0 ? Number(CAMPAIGN_DELAY_MS) : 0
  for (;;) {
    try {
      return await queue.add('job', { number }, { jobId: `job-${number}`, delay })
    } catch (error) {
      complain(error)
      await sleep(100)
    }
  }
}

async function produce(queue) {
  for (let number = 0; !existsSync(CAMPAIGN_END); number += 1) {
    const due = sleep(1000 / Number(CAMPAIGN_RATE))
    note('add', number)
    await add(queue, number)
    note('added', number)
    await due
  }
}

async function list(queue) {
  for (const job of await queue.getJobs(['waiting', 'delayed', 'active', 'failed']))
    note('stored', job.data.number)
}

async function run(job) {
  note('ran', job.data.number)
  await sleep(20)
}

if (process.argv[2] === 'work') {
  new Worker(name, run, { connection, concurrency: 8 }).on('error', complain)
} else {
  const queue = new Queue(name, { connection }).on('error', complain)
  await (process.argv[2] === 'produce' ? produce(queue) : list(queue))
  process.exit(0)
}
