// Sends jobs with ids through one node by the commands that the libraries use, at the least cost for the client.
//
// Job n has an id of 36 bytes and a result that both follow from n, so any job can be checked later.

import { REMEMBER_DEFAULT } from '../src/machine/stream/jobs/format.ts'
import type { LocalCluster } from '../test/chaos/cluster.ts'
import { expectCount } from './contender.ts'
import { command, Pipe } from './pipe.ts'

export const IDS_QUEUE = 'ids'
const BATCH_JOBS = 1_000
/** The producer waits while it is so far ahead of the worker. */
const AHEAD_JOBS = 8_000
const SILENT_MS = 120_000
const ENTRY_ID = /\n(\d{13}-\d+)\r/g

const idOf = (n: number): string => `00000000-0000-4000-8000-${String(n).padStart(12, '0')}`
const resultOf = (n: number): string => `{"n":${String(n).padStart(12, '1')}}`

function addCommand(from: number, count: number): Buffer {
  const packed = ['\x03\x04data\x02id\x0bkeep-result']
  for (let n = from; n < from + count; n += 1) packed.push(`\0\x0c{"to":"ann"}\x24${idOf(n)}\x011`)
  const head = ['XADDMANY', IDS_QUEUE, count, 'JOB', REMEMBER_DEFAULT, 'TABLE', '*', 'PACKED']
  return command(...head, packed.join(''))
}

export class IdsLoad {
  added = 0
  done = 0
  readonly #cluster: LocalCluster
  readonly #node: number

  constructor(cluster: LocalCluster, node = 1) {
    this.#node = node
    this.#cluster = cluster
  }

  async with<T>(use: (pipe: Pipe) => Promise<T>): Promise<T> {
    const pipe = await Pipe.open(this.#cluster.respPort(this.#node), SILENT_MS)
    return await use(pipe).finally(() => pipe.close())
  }

  async ask(...words: readonly (string | number)[]): Promise<string> {
    return (await this.with(pipe => pipe.ask(...words))).latin1Slice()
  }

  /** A number in the reply to XJOB DESCRIBE. */
  async figure(name: string): Promise<number> {
    const reply = await this.ask('XJOB', 'DESCRIBE', IDS_QUEUE)
    return Number(new RegExp(`\\n${name}\\r\\n:(\\d+)`).exec(reply)?.[1])
  }

  /** @param mayGoOn resolves when the next batch may be sent */
  addUpTo(count: number, mayGoOn: () => Promise<unknown> | null = () => null): Promise<void> {
    return this.with(async pipe => {
      while (this.added < count) {
        const batch = Math.min(BATCH_JOBS, count - this.added)
        await pipe.exchange(addCommand(this.added, batch), 1)
        this.added += batch
        await mayGoOn()
      }
    })
  }

  /** Jobs come in the order of their adds, which tells their results. */
  workUpTo(count: number, afterEach: () => void = () => {}): Promise<void> {
    return this.with(async pipe => {
      while (this.done < count) {
        const wanted = ['COUNT', Math.min(BATCH_JOBS, count - this.done), 'BLOCK', SILENT_MS / 2]
        const read = ['XREADGROUP', 'GROUP', 'workers', 'bench-worker-1', ...wanted]
        const reply = await pipe.ask(...read, 'STREAMS', IDS_QUEUE, '>')
        const entries = Array.from(reply.latin1Slice().matchAll(ENTRY_ID), ([, id]) => id)
        const acks = entries.map(
          (id = '', i) =>
            `$${id.length}\r\n${id}\r\n$5\r\nVALUE\r\n$18\r\n${resultOf(this.done + i)}\r\n`,
        )
        const head = command('XACK', IDS_QUEUE, 'workers', 'RESULTS').latin1Slice().slice(2)
        const bytes = Buffer.from(`*${4 + 3 * acks.length}${head}${acks.join('')}`, 'latin1')
        const acked = (await pipe.exchange(bytes, 1)).latin1Slice(1)
        expectCount('acks', Number(acked), entries.length)
        this.done += entries.length
        afterEach()
      }
    })
  }

  /** Adds jobs, and finishes each soon after. */
  async passUpTo(count: number): Promise<void> {
    let wake = (): void => {}
    const mayGoOn = (): Promise<void> | null =>
      this.added - this.done < AHEAD_JOBS ? null : new Promise(resolve => (wake = resolve))
    await Promise.all([this.addUpTo(count, mayGoOn), this.workUpTo(count, () => wake())])
  }

  /** Checks that so many jobs of all ages are duplicates, and that the done ones have their results. */
  checkSamples(count: number): Promise<void> {
    return this.with(async pipe => {
      for (let i = 0; i < count; i += 1) {
        const n = Math.floor(((this.added - 1) * i) / (count - 1))
        const added = (await pipe.exchange(addCommand(n, 1), 1)).latin1Slice()
        const job = (await pipe.ask('XJOB', 'GET', IDS_QUEUE, 'ID', idOf(n))).latin1Slice()
        if (!added.endsWith(':1\r\n')) throw new Error(`job ${n} was added again`)
        if (!job.includes(n < this.done ? resultOf(n) : 'waiting'))
          throw new Error(`job ${n} is ${JSON.stringify(job)}`)
      }
    })
  }
}
