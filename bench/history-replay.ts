// One consumer of a new group reads a whole stream and acknowledges it, with several reads in flight.
//
// Replies are taken apart as they arrive, in one buffer. With a new one for each piece, this process would collect its
// garbage on all cores several times a second, and delay the writes whose latency is measured.

import { connect, type Socket } from 'node:net'
import { batchOf, STALL_MS, WINDOW } from './history-plan.ts'
import { command } from './pipe.ts'

const GROUP = 'replay'
const CR = 0x0d
const READ_BYTES = 256 * 1024

/** @returns entries a second; rejects unless exactly `length` whole entries came, in order */
export function replay(
  port: number,
  key: string,
  length: number,
  valueBytes: number,
): Promise<number> {
  const from = performance.now()
  const batch = batchOf(valueBytes)
  const read = command('XREADGROUP', 'GROUP', GROUP, 'c', 'COUNT', batch, 'STREAMS', key, '>')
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
  let ids: string[] = []
  let last = { ms: -1, sequence: -1 }
  let received = 0
  let acknowledged = 0
  /** Bulk strings of the reply so far: the key, then the ID, the field and the value of each entry. */
  let bulks = 0

  const takeId = (id: string): void => {
    const [ms = Number.NaN, sequence = Number.NaN] = id.split('-').map(Number)
    if (!(ms > last.ms || (ms === last.ms && sequence > last.sequence)))
      throw new Error(`${id} comes after ${last.ms}-${last.sequence}`)
    last = { ms, sequence }
    ids.push(id)
  }
  const takeValue = (bytes: number): void => {
    received += 1
    if (bytes !== valueBytes) throw new Error(`entry ${received} has ${bytes} bytes`)
    if (received > length) throw new Error(`more than ${length} entries come`)
    if (ids.length < batch && received < length) return
    socket.write(Buffer.concat([command('XACK', key, GROUP, ...ids), read]))
    ids = []
    bulks = 0
  }
  const take = (bytes: number): void => {
    const input = buffer.subarray(0, rest + bytes)
    let at = 0
    for (let end = input.indexOf(CR); end >= 0; end = input.indexOf(CR, at)) {
      const line = input.latin1Slice(at, end)
      const number = Number(line.slice(1))
      const next = line[0] === '$' ? end + 4 + number : end + 2
      if (next > input.length) break
      at = next
      if (line[0] === '-') throw new Error(line.slice(1))
      if (line === '*-1' && received < length) throw new Error(`${received} of ${length} came`)
      if (line[0] === ':') acknowledged += number
      if (line[0] !== '$') continue
      bulks += 1
      if (bulks % 3 === 2) takeId(input.latin1Slice(end + 2, next - 2))
      else if (bulks % 3 === 1 && bulks > 1) takeValue(number)
    }
    rest = input.copy(buffer, 0, at)
  }

  return new Promise<number>((resolve, reject) => {
    socket.on('error', reject)
    socket.on('close', () => reject(new Error('the connection was closed')))
    socket.on('timeout', () => reject(new Error(`the replay stalls after ${received} entries`)))
    socket.on('read', (bytes: number) => {
      try {
        take(bytes)
        if (acknowledged === length) resolve((length * 1000) / (performance.now() - from))
      } catch (error) {
        reject(error)
      }
    })
    socket.write(command('XGROUP', 'CREATE', key, GROUP, '0'))
    for (let i = 0; i < WINDOW; i += 1) socket.write(read)
  }).finally(() => socket.destroy())
}
