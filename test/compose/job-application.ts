// A producer and a worker for each protocol, run in a container and on the host.
//
//   node job-application.ts PLACE HOST
//
// It prints `added JOB` for each acknowledged job, and `done JOB`. A job is PLACE/PROTOCOL/QUEUE/NUMBER. Each place works
// off the jobs of the other. After SIGUSR2 it adds no more, and prints `stopped`.

import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from 'ioredis'
import { connect } from 'slotcast/client'

/** One in each shard. */
const TAGS = ['a', 'b', 'c']
const PAUSE_MS = 100

const [place, host = ''] = process.argv.slice(2)
const other = place === 'host' ? 'container' : 'host'
const client = await connect(`${host}:7101`, { connectMs: 30_000, deadlineMs: 30_000 })
const redis = new Cluster([{ host, port: 7001 }], {
  redisOptions: { commandTimeout: 2_000, connectTimeout: 1_000 },
})
redis.on('error', () => {})
let isStopping = false
process.on('SIGUSR2', () => (isStopping = true))

/** An application of Redis repeats a command whose connection broke. */
async function command(name: string, ...args: string[]): Promise<unknown> {
  for (;;) {
    try {
      return await redis.call(name, ...args)
    } catch (error) {
      if (`${error}`.includes('BUSYGROUP')) return null
      console.log(`retry ${error}`)
      await sleep(PAUSE_MS)
    }
  }
}

async function produce(route: string, add: (job: string) => Promise<unknown>) {
  for (let i = 0; !isStopping; i += 1) {
    const job = `${place}/${route}/${i}`
    await add(job)
    console.log(`added ${job}`)
    await sleep(PAUSE_MS)
  }
}

async function workOverRedis(key: string) {
  await command('xgroup', 'CREATE', key, 'workers', '0', 'MKSTREAM')
  for (;;) {
    // The pending entries include those of a reply that was lost.
    await command('xreadgroup', 'GROUP', 'workers', 'w', 'STREAMS', key, '>')
    const claimed = await command('xautoclaim', key, 'workers', 'w', '0', '0')
    for (const [id, [, job]] of (claimed as [string, [string, string[]][]])[1]) {
      console.log(`done ${job}`)
      await command('xack', key, 'workers', id)
    }
    await sleep(PAUSE_MS)
  }
}

const producers = TAGS.flatMap(tag => {
  client
    .queue(`{${tag}}grpc-${other}`)
    .work(job => console.log(`done ${job.data}`), { concurrency: 8, leaseMs: 5_000 })
  void workOverRedis(`{${tag}}resp-${other}`)
  const queue = client.queue(`{${tag}}grpc-${place}`)
  return [
    produce(`grpc/${tag}`, job => queue.add(job)),
    produce(`resp/${tag}`, job => command('xadd', `{${tag}}resp-${place}`, '*', 'job', job)),
  ]
})
await Promise.all(producers)
console.log('stopped')
