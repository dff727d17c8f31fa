// The loads of the phase `scale`. Each keeps a fixed number of jobs or commands in flight until it is stopped.

import { partitionKeysOf } from '../src/base/partitions.ts'
import { connect } from '../src/client/index.ts'
import { VALUE_BYTES } from './bench-context.ts'
import { DATA, QUEUE } from './job-loads.ts'
import { command, Pipe } from './pipe.ts'
import { pause } from './processes.ts'

/** Each place in flight has keys of its own, so that all partitions get about as many jobs. */
const KEYS_PER_PLACE = 16
const PIPES_PER_NODE = 4
const STREAM_LENGTH = 1_000
const RAMP_MS = 250
const DRAIN_MS = 60_000
const HANDOVER_PAUSE_MS = 50

export type Load = {
  /** Jobs or commands that are complete. */
  count(): number
  /** @throws if any has failed, or the counts are wrong */
  stop(): Promise<void>
}

/** One worker for each node. A job is added whenever one reaches its handler. @param partitions 0: none */
export async function jobLoad(
  addresses: readonly string[],
  partitions: number,
  perNode: number,
  silenceMs: number,
): Promise<Load> {
  const client = await connect(addresses.join(), { silenceMs })
  const queue = client.queue<{ number: number }>(QUEUE, partitions > 0 ? { partitions } : {})
  await queue.configure({})
  const places = perNode * addresses.length
  const open = new Set<number>()
  let handled = 0
  let isStopped = false
  let failure: unknown = null
  const add = (number: number): void => {
    open.add(number)
    const order = `key-${number % (places * KEYS_PER_PLACE)}`
    queue.add({ ...DATA, number }, { order, deadlineMs: DRAIN_MS }).catch(error => {
      failure ??= error
    })
  }
  const handle = ({ data: { number } }: { data: { number: number } }): void => {
    if (!open.delete(number)) failure ??= new Error(`job ${number} ran twice`)
    handled += 1
    if (!isStopped) add(number + places)
  }
  const workers = addresses.map(() => queue.work(handle, { concurrency: perNode }))
  // All at once would starve many cold nodes on few cores.
  for (let number = 0; number < places; number += 1) {
    add(number)
    if (number % 64 === 0) await pause(RAMP_MS)
  }
  const drain = async (): Promise<void> => {
    isStopped = true
    const end = performance.now() + DRAIN_MS
    while (open.size > 0 && failure === null && performance.now() < end) await pause(50)
    if (failure !== null) throw failure
    await Promise.all(workers.map(worker => worker.close()))
    const { waiting, running, dead } = (await queue.describe()).counts
    if (open.size + waiting + running + dead > 0)
      throw new Error(`${open.size} jobs never ran; ${waiting + running + dead} are not done`)
  }
  return { count: () => handled, stop: () => drain().finally(() => client.close()) }
}

/** Pipelines to streams in evenly spaced slots. Redirects lead each connection from `port` to its primary. */
export function xaddLoad(port: number, nodes: number, perNode: number): Load {
  const depth = Math.ceil(perNode / PIPES_PER_NODE)
  let added = 0
  let isStopped = false
  const write = async (key: string, at: number): Promise<void> => {
    const one = command(
      'XADD',
      key,
      'MAXLEN',
      '~',
      STREAM_LENGTH,
      '*',
      'item',
      'x'.repeat(VALUE_BYTES),
    )
    const batch = Buffer.concat(Array.from({ length: depth }, () => one))
    const pipe = await Pipe.open(at, DRAIN_MS)
    try {
      for (; !isStopped; added += depth) await pipe.exchange(batch, depth)
    } catch (error) {
      const { message } = error as Error
      const moved = /^MOVED .*:(\d+)$/.exec(message)
      if (moved !== null) return write(key, Number(moved[1]))
      // A node that the quota has made slow hands its shard over. A batch that fails meanwhile does not count.
      if (!/^(CLUSTERDOWN|INDOUBT|TRYAGAIN) /.test(message)) throw error
      await pause(HANDOVER_PAUSE_MS)
      if (!isStopped) return write(key, at)
    } finally {
      pipe.close()
    }
  }
  // Only the hash tags: these streams are no partitions.
  const keys = partitionKeysOf('stream', nodes * PIPES_PER_NODE).map(key =>
    key.slice(key.indexOf('{')),
  )
  const ends = Promise.allSettled(keys.map(key => write(key, port)))
  return {
    count: () => added,
    stop: async () => {
      isStopped = true
      for (const end of await ends) if (end.status === 'rejected') throw end.reason
    },
  }
}
