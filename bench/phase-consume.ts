// One consumer that reads and acknowledges a backlog: the TypeScript client's `consume`, beside XREADGROUP and XACK over
// RESP with as many entries in flight.

import { connect } from '../src/client/index.ts'
import { type Context, ourContender, startCluster } from './bench-context.ts'
import type { Leader } from './cluster.ts'
import { compete, cpuOf, type Driven, perSecond } from './contender.ts'
import { acknowledge, ENTRIES, fillStream, GROUP, idsIn, KEY } from './group-loads.ts'
import { command, Pipe } from './pipe.ts'
import { pause } from './processes.ts'
import { ask, hasRedis } from './redis.ts'
import { least, makeRow } from './report.ts'
import { ratios } from './statistics.ts'

const IN_FLIGHT = 256
const CONSUMER = 'worker'
/** The backlog is in extents, whose readers are paced until no node has seen another client for two seconds. */
export const ALONE_MS = 2_600
const READS = { consume, group: readGroup }

export async function consumePhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.skip('redis-benchmark is not installed')
    return
  }
  const cluster = await startCluster(context, 'consume')
  try {
    const contenders = [
      await ourContender(cluster, KEY, backlogDrive('consume')),
      await ourContender(cluster, KEY, backlogDrive('group')),
    ]
    const [grpc = [], resp = []] = await compete(contenders, context.plan)
    context.row(
      makeRow({
        phase: 'consume',
        what: `entries read and acknowledged, ${IN_FLIGHT} in flight, Consume : RESP`,
        unit: '/s',
        ours: perSecond(grpc),
        peer: perSecond(resp),
        judged: ratios(perSecond(grpc), perSecond(resp)),
        bound: least(1),
        cpu: { ...cpuOf(grpc), ...cpuOf(resp, 'peer ') },
      }),
    )
  } finally {
    await cluster.stop()
  }
}

/** The first round fills the stream. Each has a new group, and ends early if it has read all entries. */
export function backlogDrive(through: keyof typeof READS) {
  const read = READS[through]
  return async (seconds: number, leader: Leader): Promise<Driven> => {
    if ((await ask(leader.resp, ['EXISTS', KEY])).startsWith(':0')) await fillStream(leader.resp)
    await ask(leader.resp, ['XGROUP', 'DESTROY', KEY, GROUP])
    await ask(leader.resp, ['XGROUP', 'CREATE', KEY, GROUP, '0'])
    await pause(ALONE_MS)
    const from = performance.now()
    const commands = await read(from + seconds * 1_000, leader)
    return { commands, seconds: (performance.now() - from) / 1_000 }
  }
}

async function consume(until: number, { grpc }: Leader): Promise<number> {
  const client = await connect({ seeds: [`127.0.0.1:${grpc}`] })
  const options = { group: GROUP, consumer: CONSUMER, streams: [KEY], credit: IN_FLIGHT }
  let count = 0
  for await (const delivery of client.consume(options)) {
    const acked = delivery.ack()
    count += 1
    if (count < ENTRIES && performance.now() < until) continue
    await acked
    break
  }
  await client.close()
  return count
}

async function readGroup(until: number, { resp }: Leader): Promise<number> {
  const counts = await Promise.all([readHalf(until, resp), readHalf(until, resp)])
  return counts[0] + counts[1]
}

/** Consume, too, has two halves of its credit in flight. */
async function readHalf(until: number, port: number): Promise<number> {
  const pipe = await Pipe.open(port)
  const read = command(
    'XREADGROUP',
    'GROUP',
    GROUP,
    CONSUMER,
    'COUNT',
    IN_FLIGHT / 2,
    'STREAMS',
    KEY,
    '>',
  )
  let ids = idsIn(await pipe.exchange(read, 1))
  let count = 0
  while (ids.length > 0 && performance.now() < until) {
    const ack = Buffer.from(acknowledge(ids, 0, ids.length))
    count += ids.length
    ids = idsIn(await pipe.exchange(Buffer.concat([ack, read]), 2))
  }
  pipe.close()
  return count
}
