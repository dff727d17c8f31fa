// The loads for which there is a ledger.

import { sessionProtocol } from '../../src/cli/bench/grpc.ts'
import { redisDrive, VALUE_BYTES } from '../bench-context.ts'
import { bullmqDrives } from '../bullmq.ts'
import { type Cluster, type Leader, NODES } from '../cluster.ts'
import type { Driven } from '../contender.ts'
import { FLOWS, type Flow } from '../flows/plan.ts'
import { runFlow } from '../flows/round.ts'
import { ourSystem } from '../flows/systems.ts'
import { OUR_LOAD, ourLoad } from '../phase-brokers.ts'
import { backlogDrive } from '../phase-consume.ts'
import { manyStreams } from '../phase-durable.ts'
import { redisBenchmark, xadd } from '../redis.ts'
import { Listener, publishDrive } from './publishing.ts'

export const KEY = 'bench-ledger'
export type Drive = (seconds: number, leader: Leader) => Promise<Driven>

const VALUE = 'x'.repeat(VALUE_BYTES)
const FILL_COUNT = 1_000

/** What is asked again and again, and what fills the key for it. */
const COMMANDS: Readonly<Record<string, { args: string[]; fill?: string[] }>> = {
  xadd: { args: xadd(KEY, VALUE_BYTES) },
  lpush: { args: ['LPUSH', KEY, VALUE] },
  // Of a list that is moved from one end to the other: it stays as long as it is.
  rpop: { args: ['RPOPLPUSH', KEY, KEY], fill: ['LPUSH', KEY, VALUE] },
  lrange: { args: ['LRANGE', KEY, '0', '9'], fill: ['LPUSH', KEY, VALUE] },
  xrange: { args: ['XRANGE', KEY, '-', '+', 'COUNT', '10'], fill: xadd(KEY, VALUE_BYTES) },
  set: { args: ['SET', KEY, VALUE] },
  get: { args: ['GET', KEY], fill: ['SET', KEY, VALUE] },
}

export function driveOf(what: string, cluster: Cluster, clients: number, pipeline: number): Drive {
  const flow = FLOWS[what]
  if (flow !== undefined) return deliveries(cluster, flow)
  if (what === 'streams') {
    const drive = manyStreams(KEY, clients, pipeline)
    return (seconds, { resp }) => drive(seconds, resp)
  }
  if (what === 'bullmq') return jobs
  if (what === 'consume' || what === 'group') return backlogDrive(what)
  if (what === 'publish') return publishing(cluster, clients, pipeline)
  return what === 'session' ? sessions(clients, pipeline) : commands(what, clients, pipeline)
}

function commands(what: string, clients: number, pipeline: number): Drive {
  const { args, fill } = COMMANDS[what] ?? {}
  if (args === undefined)
    throw new Error(
      `one of ${Object.keys({ ...COMMANDS, ...FLOWS }).join(', ')}, streams, session, consume, group, publish, bullmq`,
    )
  const drive = redisDrive(args, clients, pipeline)
  return async (seconds, { resp: port }) => {
    if (fill !== undefined)
      await redisBenchmark({ port, command: fill, clients: 1, pipeline: 100, count: FILL_COUNT })
    return drive(seconds, port)
  }
}

/** A command is a delivery. The time to connect the consumers counts too, so rounds should be long. */
function deliveries(cluster: Cluster, flow: Flow): Drive {
  const { connect, cpuMs } = ourSystem(cluster)
  return async seconds => {
    const { latenciesMs } = await runFlow({ connect, cpuMs }, flow, seconds)
    return { commands: latenciesMs.length, seconds }
  }
}

/** XADD over gRPC. */
function sessions(clients: number, pipeline: number): Drive {
  const load = { ...OUR_LOAD, clients, pipeline, protocol: sessionProtocol, keyPrefix: KEY }
  return (seconds, { grpc }) => ourLoad({ ...load, address: `127.0.0.1:${grpc}`, seconds })
}

/** PUBLISH, with one subscriber on another node. */
function publishing(cluster: Cluster, clients: number, pipeline: number): Drive {
  let known: { readonly node: number; readonly drive: (seconds: number) => Promise<Driven> }
  return (seconds, { node, resp }) => {
    if (known?.node !== node) {
      const ear = new Listener(cluster.respPort((node % NODES) + 1))
      known = { node, drive: publishDrive(resp, ear, clients, pipeline) }
    }
    return known.drive(seconds)
  }
}

/** A command is a job of BullMQ that is added and done. */
async function jobs(seconds: number, { resp }: Leader): Promise<Driven> {
  const { add, work } = await bullmqDrives()
  const added = await add(seconds / 3, resp)
  const done = await work(0, resp)
  return { commands: done.commands, seconds: added.seconds + done.seconds }
}
