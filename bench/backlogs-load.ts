// Writes the streams of the phase `backlogs` in turn, and checks every byte that comes back.
//
// Entry n belongs to stream n % streams. Its value is n, and a piece of one random text at a place that n gives.

import { randomBytes } from 'node:crypto'
import { skipReply } from '../src/cli/bench/resp.ts'
import type { BacklogPlan, Shape } from './backlogs-plan.ts'
import { batchOf, MIB, STALL_MS } from './history-plan.ts'
import { pause } from './processes.ts'
import type { SlotRouter } from './slot-router.ts'

export const ARRIVALS_A_SECOND = 500
const DIGITS = 10
/** Far more than the window of a backup's compression. */
const TEXT_BYTES = 32 * MIB
/** A prime, so its multiples shuffle the numbers below any count that it does not divide. */
const STRIDE = 1_000_003
const WRITERS = 256
const READERS = 48
const TICK_MS = 20
const RETRY_MS = 100
/** Nodes that refuse a write for so long are at their limit. */
const FULL_MS = 5_000
const PASSING = /^(OOM|TRYAGAIN|CLUSTERDOWN|LOADING|CLOSED) /

type Words = readonly (string | number | Buffer)[]

export class Backlogs {
  /** The errors after which a command was repeated, and how long each took to come. */
  readonly errors: { readonly text: string; readonly ms: number }[] = []
  readonly #shape: Shape
  readonly #plan: BacklogPlan
  readonly #text = Buffer.from(randomBytes(TEXT_BYTES).toString('base64'))
  /** 1 for each entry that was acknowledged. */
  readonly #written: Uint8Array

  constructor(shape: Shape, plan: BacklogPlan) {
    this.#shape = shape
    this.#plan = plan
    const entries = shape.streams * Math.ceil((shape.kiB * 1024) / plan.valueBytes)
    this.#written = new Uint8Array(Math.ceil(entries * plan.share))
  }

  get length(): number {
    return this.#written.reduce((sum, each) => sum + each, 0)
  }

  /** @param firstDueAt Unix time in ms from which delayed entries arrive, shuffled */
  async fill(router: SlotRouter, firstDueAt: number): Promise<void> {
    const { streams, kind } = this.#shape
    const { mibPerSecond, valueBytes } = this.#plan
    const count = this.#written.length
    const msEach = mibPerSecond === 0 ? 0 : (1000 * valueBytes) / (mibPerSecond * MIB)
    const from = performance.now()
    let isFull = false
    const add = async (n: number): Promise<void> => {
      const early = from + Math.floor((n * msEach) / TICK_MS) * TICK_MS - performance.now()
      if (early > 0) await pause(early)
      const key = keyOf(n % streams)
      const dueAt = firstDueAt + (((n * STRIDE) % count) * 1000) / ARRIVALS_A_SECOND
      const id = kind === 'delayed' ? ['AT', dueAt, '*'] : [`${n}-1`]
      const words = ['XADD', key, ...id, 'v', this.#valueOf(n)]
      const reply = await this.#try(router, key, words, kind === 'excess' ? FULL_MS : STALL_MS)
      // An attempt whose outcome was unknown may have added it.
      if (typeof reply !== 'string' || reply.includes('equal or smaller')) this.#written[n] = 1
      else if (kind === 'excess' && reply.startsWith('OOM')) isFull = true
      else throw new Error(`after ${this.length} entries: ${reply}`)
    }
    const lanes = kind === 'delayed' ? count : streams
    await together(WRITERS, async writer => {
      for (let n = 0; n < count && !isFull; n += 1)
        if ((n % lanes) % WRITERS === writer) await add(n)
    })
  }

  /** Reads all entries. @throws unless they are those that were written */
  verify(router: SlotRouter): Promise<void> {
    const batch = batchOf(this.#plan.valueBytes)
    return this.#readAll(async (name, check) => {
      const key = this.#shape.kind === 'delayed' ? `{${name}}:later` : name
      for (let start = '-'; ;) {
        const ids = check(await this.#ask(router, key, ['XRANGE', key, start, '+', 'COUNT', batch]))
        if (ids.length < batch) return
        start = `(${ids.at(-1)}`
      }
    })
  }

  /** The same by a group that deletes them. It waits for delayed entries. */
  drain(router: SlotRouter): Promise<void> {
    const batch = batchOf(this.#plan.valueBytes)
    return this.#readAll(async (key, check, length) => {
      await this.#ask(router, key, ['XGROUP', 'CREATE', key, 'g', 0, 'MKSTREAM'])
      const read = ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', batch, 'BLOCK', STALL_MS]
      for (let left = length; left > 0;) {
        const reply = await this.#ask(router, key, [...read, 'STREAMS', key, '>'])
        if (!reply.includes(key)) return
        const ids = check(reply.subarray(reply.indexOf(key) + key.length + 2))
        await this.#ask(router, key, ['XACKDEL', key, 'g', 'IDS', ids.length, ...ids])
        left -= ids.length
      }
    })
  }

  async cancelDelayed(router: SlotRouter): Promise<void> {
    await this.#ask(router, keyOf(0), ['UNLINK', `{${keyOf(0)}}:later`])
  }

  /** @param read passes the lists of entries of one stream to `check`, which returns their IDs */
  async #readAll(
    read: (key: string, check: (list: Buffer) => string[], length: number) => Promise<void>,
  ): Promise<void> {
    const { streams } = this.#shape
    const unseen = this.#written.slice()
    await together(READERS, async reader => {
      for (let stream = reader; stream < streams; stream += READERS) {
        let length = 0
        for (let n = stream; n < unseen.length; n += streams) length += unseen[n] as number
        if (length > 0) await read(keyOf(stream), list => this.#check(list, stream, unseen), length)
      }
    })
    const lost = unseen.indexOf(1)
    if (lost >= 0) throw new Error(`entry ${lost} of ${keyOf(lost % streams)} is lost`)
  }

  #check(list: Buffer, stream: number, unseen: Uint8Array): string[] {
    const { valueBytes } = this.#plan
    const field = `\r\nv\r\n$${valueBytes}\r\n`
    const ids: string[] = []
    for (let at = list.indexOf('\n') + 1; at < list.length; at = skipReply(list, at)) {
      const from = list.indexOf(field, at) + field.length
      const id = list.latin1Slice(at, from).split('\r\n')[2] as string
      const n = Number(list.latin1Slice(from, from + DIGITS))
      const isPlaced = this.#shape.kind === 'delayed' || id === `${n}-1`
      const isAwaited = isPlaced && unseen[n] === 1 && n % this.#shape.streams === stream
      if (!isAwaited || !this.#valueOf(n).equals(list.subarray(from, from + valueBytes)))
        throw new Error(`entry ${id} of ${keyOf(stream)} is wrong or repeated`)
      unseen[n] = 0
      ids.push(id)
    }
    return ids
  }

  #valueOf(n: number): Buffer {
    const at = (n * STRIDE) % TEXT_BYTES
    const value = Buffer.from(this.#text.subarray(at, at + this.#plan.valueBytes))
    value.write(String(n).padStart(DIGITS, '0'))
    return value
  }

  async #ask(router: SlotRouter, key: string, words: Words): Promise<Buffer> {
    const reply = await this.#try(router, key, words, STALL_MS)
    if (typeof reply === 'string') throw new Error(`${words[0]} of ${key}: ${reply}`)
    return reply
  }

  async #try(router: SlotRouter, key: string, words: Words, ms: number): Promise<Buffer | string> {
    for (const end = performance.now() + ms; ; await pause(RETRY_MS)) {
      const from = performance.now()
      const reply = await router.ask(key, words)
      if (typeof reply !== 'string' || !PASSING.test(reply) || from > end) return reply
      this.errors.push({ text: reply, ms: performance.now() - from })
    }
  }
}

const keyOf = (stream: number): string => `user:${stream}`

async function together(count: number, work: (i: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, i) => work(i)))
}
