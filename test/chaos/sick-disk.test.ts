// A leader or a follower whose disk hangs, is slow or is frozen, while a stream with extents grows and is read.
// Writes resume within 10 s, the node keeps within its memory, and it catches up by itself.
//
// SLOTCAST_SICK_MIB says how much is written during each fault. 1024 is twice the memory of a node.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { Prng } from '../sim/prng.ts'
import { fullTest } from '../support/full.ts'
import { Connection, Refused } from './connection.ts'
import { delayedDisk, FAULTS, type Fault } from './soak/faults.ts'
import { awaitCaughtUp, checkReplicas } from './soak/replicas.ts'
import { KiB, MiB, NODE_MEMORY_BYTES, SICK_NODE, Stage, WRITE_MS } from './soak/stage.ts'
import { CheckedStream } from './soak/workloads/extents.ts'

const { SLOTCAST_SICK_MIB = '8' } = process.env
const FLOW = { entryBytes: 128 * KiB, restMs: 20, backlog: 24 }
const SETTINGS = {
  storage: {
    snapshot_log_bytes: 8 * MiB,
    log_tail_bytes: MiB,
    extent_bytes: MiB,
    extent_cache_bytes: MiB,
  },
}
const DISKS: Readonly<Record<string, Fault>> = {
  hung: FAULTS['hung-disk'],
  slow: delayedDisk(() => 1_000),
  frozen: FAULTS['frozen-disk'],
}
const ANSWERS = ['MOVED', 'INDOUBT', 'TRYAGAIN', 'CLUSTERDOWN']

/** A client that stays with the sick node must not wait for its disk. */
async function stayWithSickNode(stage: Stage, key: string): Promise<void> {
  const connection = await Connection.open(stage.cluster.respPort(SICK_NODE))
  stage.repeat(`${key} at the sick node`, { restMs: 50, limitMs: WRITE_MS }, async () => {
    for (const reply of await Promise.all(['INCR', 'GET'].map(word => connection.ask([word, key]))))
      if (reply instanceof Refused) assert.ok(ANSWERS.includes(reply.word), reply.text)
  })
}

function peakMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1')
  return Math.round(Number(/^VmHWM:\s*(\d+)/m.exec(status)?.[1]) / KiB)
}

async function story(stage: Stage, fault: Fault): Promise<void> {
  const { cluster } = stage
  const node = cluster.node(SICK_NODE)
  await cluster.awaitHome()
  // The sick node leads the shard of the last tag, and follows that of the first.
  const tags = (await cluster.keyOfEach('t')).slice(SICK_NODE - 2).map(key => `{${key}}`)
  const client = await stage.connect()
  const streams = tags.map(tag => new CheckedStream(client, `${tag}long`, FLOW))
  await Promise.all(streams.map(stream => stream.start(stage)))
  // On a frozen file system, the first file that a node creates blocks its event loop. It is then like a paused one.
  if (!fault.needsLoopDisk) for (const tag of tags) await stayWithSickNode(stage, `${tag}n`)
  const before = peakMiB(node.pid)
  const hold = async (): Promise<void> => {
    for (let mib = 0; mib < Number(SLOTCAST_SICK_MIB); mib += 8) {
      const goals = streams.map(({ added }) => added + (4 * MiB) / FLOW.entryBytes)
      await stage.until(
        () => streams.every(({ added }, i) => added >= (goals[i] as number)),
        '8 MiB are written',
      )
    }
    await stage.awaitWrites()
  }
  await fault.run({ stage, node, random: new Prng('unused'), hold })
  await awaitCaughtUp(stage, tags)
  await stage.stopLoops()
  const peak = peakMiB(node.pid)
  stage.note(
    `slowest write ${stage.takeSlowestWrite().ms} ms; peak memory from ${before} to ${peak} MiB`,
  )
  assert.ok(peak * MiB < NODE_MEMORY_BYTES, `the sick node took ${peak} MiB`)
  for (const stream of streams) await stream.check()
  await checkReplicas(stage)
}

const skip = process.platform !== 'linux' && 'it needs Linux'

for (const [name, fault] of Object.entries(DISKS))
  fullTest(`a node with a ${name} disk, which leads one shard and follows another`, { skip }, t => {
    const hasLoopDisk = fault.needsLoopDisk ?? false
    const say = (line: string): void => t.diagnostic(line)
    return Stage.run(
      { settings: SETTINGS, hasSwitchboard: false, hasLoopDisk, say },
      async stage => {
        if (hasLoopDisk && typeof stage.disk === 'string') t.skip(stage.disk)
        else await story(stage, fault)
      },
    )
  })
