// A large state of a shard: `size` of everything.

import assert from 'node:assert/strict'
import { Argv } from '../../../../src/base/argv.ts'
import { LEVELS } from '../../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../src/base/transaction.ts'
import type { Wait } from '../../../../src/base/wait.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'

export type ArgvBuilder = readonly (string | number)[]

const NOW = 1_700_000_000_000
const LATER = 9_000_000_000_000
/** Commands per transaction while the state is created, and its time limit. */
const CHUNK = 2_000
const CHUNK_MS_MAX = 2_000

/** The payload of an entry with one transaction. */
function transaction(commands: readonly ArgvBuilder[]): Buffer {
  const parts = commands.map(words => Argv.of(...words.map(String)).buffer)
  const body = writeTransaction([], commands.length, Buffer.concat(parts))
  const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), body])
  writePayloadHeader(payload, NOW, 1, 0, LEVELS.max)
  return payload
}

export class World {
  readonly size: number
  readonly machine = new Machine()
  #index = 0

  constructor(size: number) {
    this.size = size
    this.#fill(size, i => ['XADD', 's', `${i + 1}-0`, 'f', 'v'])
    // After a deletion the lag of a group must be counted.
    this.apply([['XDEL', 's', `${size >> 1}-0`]])
    this.#fill(size, i => ['XGROUP', 'CREATE', 's', `g${i}`, `${i + 1}-0`])
    this.apply([
      ['XGROUP', 'CREATE', 's', 'all', '0'],
      ['XREADGROUP', 'GROUP', 'all', 'c', 'STREAMS', 's', '>'],
      ['XGROUP', 'CREATE', 's', 'crowd', '0'],
    ])
    this.#fill(size, i => [
      ...['XREADGROUP', 'GROUP', 'crowd', `c${i}`],
      'COUNT',
      1,
      'STREAMS',
      's',
      '>',
    ])
    // A work queue whose entries have ends. Half of them are leased, and the others are held back.
    this.apply([
      ['XGROUP', 'CREATE', 'q', 'g', '0', 'MKSTREAM'],
      ['XGROUP', 'CFGSET', 'q', 'g', 'LEASE', 60_000, 'ORDERBY', 'k', 'HISTORY', size],
      ['XCFGSET', 'q', 'MAXLEN', 0, 'ACKED'],
    ])
    this.#fill(size, i => ['XADD', 'q', 'TTL', 60_000 + i, `${i + 1}-0`, 'k', i >> 1])
    this.#fill(size >> 1, () => ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 'q', '>'])
    this.#fill(size, i => ['XADD', 'q', 'DELAY', 60_000 + i, '*', 'k', i])
    this.#fill(size, i => ['XADD', 'i', 'IDMP', `p${i}`, 'x', '*', 'f', 'v'])
    this.#fill(size, i => ['XADD', 'i', 'IDMP', 'p', `x${i}`, '*', 'f', 'v'])
    this.#fill(size, i => ['RPUSH', 'l', `e${i}`])
    this.#fill(size, i => ['RPUSH', 'n', `e${i}`])
    this.#fill(size, i => ['SADD', 'm', `e${i}`])
    this.#fill(3, i => ['SADD', 'three', `e${i}`])
    this.#fill(size, i => ['HSET', 'h', `e${i}`, i])
    this.#fill(size, i => ['ZADD', 'z', i, `e${i}`])
    this.#fill(size, i => ['ZADD', 'lex', 0, `e${i}`])
    this.#fill(3, i => ['ZADD', 'few', i, `e${i}`])
    this.#fill(size, i => ['SET', `k${i}`, 'v', 'PXAT', LATER + i])
    this.#fill(size, i => ['SET', `{slot}${i}`, 'v'])
    this.#fill(size, () => ['APPEND', 'text', '0123456789'])
  }

  #fill(count: number, words: (i: number) => ArgvBuilder): void {
    for (let from = 0; from < count; from += CHUNK) {
      const length = Math.min(CHUNK, count - from)
      const { ms } = this.apply(Array.from({ length }, (_, i) => words(from + i)))
      assert.ok(ms < CHUNK_MS_MAX, `${length} times ${words(from).join(' ')} take ${ms} ms`)
    }
  }

  /** Applies one transaction. @returns its replies, and the approximate CPU time in ms */
  apply(commands: readonly ArgvBuilder[]): { readonly reply: Reply | Wait; readonly ms: number } {
    const payload = transaction(commands)
    const outcomes: (Reply | Wait)[] = []
    this.#index += 1
    const before = process.threadCpuUsage()
    this.machine.apply(payload, this.#index, outcomes)
    this.machine.blocking.takeReadyKeys()
    const { user, system } = process.threadCpuUsage(before)
    return { reply: outcomes[0] as Reply | Wait, ms: (user + system) / 1000 }
  }
}
