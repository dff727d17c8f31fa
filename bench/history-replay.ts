// Reads a stream from its start as fast as it comes: as a new group that acknowledges, or as a plain reader.
//
// Replies are taken apart as they arrive, in one buffer. With a new one for each piece, this process would collect its
// garbage on all cores several times a second, and delay the writes whose latency is measured.

import { randomUUID } from 'node:crypto'
import { connect, type Socket } from 'node:net'
import { connect as connectClient } from '../src/client/index.ts'
import { type Reader, STALL_MS, WINDOW } from './history-plan.ts'
import { command } from './pipe.ts'

const CR = 0x0d
const READ_BYTES = 256 * 1024

export type History = {
  readonly port: number
  readonly grpcAddress: string
  readonly key: string
  readonly length: number
  readonly valueBytes: number
}

/** @returns entries a second of all its clients; they stop after `seconds`, or at the end */
export async function replay(
  history: History,
  reader: Reader,
  seconds = Number.POSITIVE_INFINITY,
): Promise<number> {
  const from = performance.now()
  const read = reader.through === 'consume' ? consume : readResp
  const counts = await Promise.all(
    Array.from({ length: reader.clients }, () => read(history, reader, from + seconds * 1000)),
  )
  return (counts.reduce((sum, count) => sum + count) * 1000) / (performance.now() - from)
}

async function consume(
  { grpcAddress, key, length }: History,
  { count }: Reader,
  until: number,
): Promise<number> {
  const client = await connectClient({ seeds: [grpcAddress] })
  const group = randomUUID()
  let received = 0
  try {
    await client.execute(['XGROUP', 'CREATE', key, group, '0'])
    for await (const delivery of client.consume({
      group,
      consumer: 'c',
      streams: [key],
      credit: count,
    })) {
      void delivery.ack()
      received += 1
      if (received === length || performance.now() > until) break
    }
  } finally {
    await client.close()
  }
  return received
}

/** Checks replies, and collects the IDs of each. */
class Replies {
  received = 0
  acknowledged = 0
  readonly #history: History
  readonly #onReply: (ids: readonly string[]) => void
  #ids: string[] = []
  #last = { ms: -1, sequence: -1 }
  /** Items that the reply still lacks. */
  #open = 0
  /** Its bulk strings so far, without the key: the ID, the field and the value of each entry. */
  #bulks = 0

  constructor(history: History, onReply: (ids: readonly string[]) => void) {
    this.#history = history
    this.#onReply = onReply
  }

  /** @returns where the first incomplete item begins */
  take(input: Buffer): number {
    let at = 0
    for (let end = input.indexOf(CR); end >= 0; end = input.indexOf(CR, at)) {
      const line = input.latin1Slice(at, end)
      const number = Number(line.slice(1))
      const next = line[0] === '$' ? end + 4 + number : end + 2
      if (next > input.length) break
      at = next
      if (line[0] === '-') throw new Error(line.slice(1))
      if (line[0] === ':') this.acknowledged += number
      if (line[0] === '$') this.#takeBulk(input, end + 2, number)
      else if (line[0] === '*') this.#open = (this.#open || 1) + Math.max(0, number)
      else continue
      this.#open -= 1
      if (this.#open === 0) this.#onReply(this.#ids.splice(0))
    }
    return at
  }

  #takeBulk(input: Buffer, from: number, bytes: number): void {
    const { key, length, valueBytes } = this.#history
    if (this.#bulks % 3 === 0) {
      const id = input.latin1Slice(from, from + bytes)
      if (id === key) return
      const last = this.#last
      const [ms = Number.NaN, sequence = Number.NaN] = id.split('-').map(Number)
      if (!(ms > last.ms || (ms === last.ms && sequence > last.sequence)))
        throw new Error(`${id} comes after ${last.ms}-${last.sequence}`)
      this.#last = { ms, sequence }
      this.#ids.push(id)
    } else if (this.#bulks % 3 === 2) {
      this.received += 1
      if (bytes !== valueBytes) throw new Error(`entry ${this.received} has ${bytes} bytes`)
      if (this.received > length) throw new Error(`more than ${length} entries come`)
    }
    this.#bulks += 1
  }
}

function readResp(history: History, { through, count }: Reader, until: number): Promise<number> {
  const { port, key, length, valueBytes } = history
  const group = through === 'group' ? randomUUID() : null
  const read = (after = '0-0'): Buffer => {
    if (group !== null)
      return command('XREADGROUP', 'GROUP', group, 'c', 'COUNT', count, 'STREAMS', key, '>')
    return through === 'xread'
      ? command('XREAD', 'COUNT', count, 'STREAMS', key, after)
      : command('XRANGE', key, `(${after}`, '+', 'COUNT', count)
  }
  const buffer = Buffer.allocUnsafe(READ_BYTES + valueBytes)
  /** Bytes at the start of `buffer` that wait for the end of their item. */
  let rest = 0
  const socket: Socket = connect({
    ...{ host: '127.0.0.1', port, noDelay: true, timeout: STALL_MS },
    onread: {
      buffer: () => buffer.subarray(rest),
      callback: bytes => socket.emit('read', bytes),
    },
  })
  const replies: Replies = new Replies(history, ids => {
    if (ids.length === 0) {
      if (replies.received < length) throw new Error(`${replies.received} of ${length} came`)
    } else if (group === null) socket.write(read(ids.at(-1)))
    else socket.write(Buffer.concat([command('XACK', key, group, ...ids), read()]))
  })

  return new Promise<number>((resolve, reject) => {
    socket.on('error', reject)
    socket.on('close', () => reject(new Error('the connection was closed')))
    socket.on('timeout', () =>
      reject(new Error(`the replay stalls after ${replies.received} entries`)),
    )
    socket.on('read', (bytes: number) => {
      try {
        const input = buffer.subarray(0, rest + bytes)
        rest = input.copy(buffer, 0, replies.take(input))
        const done = group === null ? replies.received : replies.acknowledged
        if (done === length || performance.now() > until) resolve(replies.received)
      } catch (error) {
        reject(error)
      }
    })
    if (group !== null) socket.write(command('XGROUP', 'CREATE', key, group, '0'))
    for (let i = 0; i < (group === null ? 1 : WINDOW); i += 1) socket.write(read())
  }).finally(() => socket.destroy())
}
