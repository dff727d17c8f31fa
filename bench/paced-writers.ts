// A process that only writes, at a fixed rate, with the TypeScript client and ioredis in turns.
//
// A write does not wait for the one before it, and its latency counts from the time at which it was due. So a pause of
// a shard counts for every write that it holds up. The parent sends a `Task`, and then any message to get a `Writes`.

import { once } from 'node:events'
import { Cluster } from 'ioredis'
import { connect } from '../src/client/index.ts'

export type Task = {
  readonly seeds: readonly string[]
  readonly respPorts: readonly number[]
  readonly tags: readonly string[]
  readonly perSecond: number
}

/** What was answered since the last question. Times are in ms. */
export type Writes = {
  readonly client: number[]
  readonly ioredis: number[]
  /** How long after its time each write was begun: the share of this process and of its wait for a core. */
  readonly late: number[]
  readonly errors: string[]
}

const none = (): Writes => ({ client: [], ioredis: [], late: [], errors: [] })

const [{ seeds, respPorts, tags, perSecond }] = (await once(process, 'message')) as [Task]
const client = await connect({ seeds })
const redis = new Cluster(respPorts.map(port => ({ host: '127.0.0.1', port })))
// These are events of connections. Errors of commands reject their promises.
redis.on('error', () => {})
let writes = none()
process.on('message', () => {
  process.send?.(writes)
  writes = none()
})
process.on('disconnect', () => process.exit(0))

function write(n: number, dueAt: number): void {
  const library = n % 2 === 0 ? 'client' : 'ioredis'
  const key = `{${tags[(n >> 1) % tags.length]}}:paced-${library}`
  writes.late.push(performance.now() - dueAt)
  const reply =
    library === 'client'
      ? client.streams.append(key, { n: String(n) })
      : redis.xadd(key, '*', 'n', n)
  reply.then(
    () => writes[library].push(performance.now() - dueAt),
    error => writes.errors.push(`${library}: ${error}`),
  )
}

const since = performance.now()
const dueAt = (n: number): number => since + (n * 1000) / perSecond
let next = 0
setInterval(() => {
  for (; dueAt(next) <= performance.now(); next += 1) write(next, dueAt(next))
}, 1)
process.send?.(none())
