// Sends commands to the leaders of their keys, pipelined on one connection for each node. Replies are not parsed.

import { getOrMake } from '../src/base/get-or-make.ts'
import { slotOfKey } from '../src/base/slot.ts'
import type { BenchWire } from '../src/cli/bench/protocol.ts'
import { respProtocol } from '../src/cli/bench/resp.ts'

type Call = {
  readonly slot: number
  readonly bytes: Buffer
  readonly resolve: (reply: Buffer | string) => void
}
type Line = { readonly wire: BenchWire; readonly calls: Map<number, Call>; unsent: number[] }

export class SlotRouter {
  readonly #seed: string
  readonly #leaders = new Map<number, string>()
  readonly #lines = new Map<string, Line>()
  #tag = 0
  #isClosed = false

  constructor(port: number) {
    this.#seed = `127.0.0.1:${port}`
  }

  /** @returns the reply, or the text of an error. That of a broken connection begins with `CLOSED` */
  ask(key: string, words: readonly (string | number | Buffer)[]): Promise<Buffer | string> {
    const args = words.map(word => (Buffer.isBuffer(word) ? word : Buffer.from(String(word))))
    const bytes = respProtocol.encode(args)
    return new Promise(resolve => this.#send({ slot: slotOfKey(key), bytes, resolve }))
  }

  #send(call: Call): void {
    if (this.#isClosed) return
    const address = this.#leaders.get(call.slot) ?? this.#seed
    const line = getOrMake(this.#lines, address, () => this.#connect(address))
    this.#tag += 1
    line.calls.set(this.#tag, call)
    if (line.unsent.push(this.#tag) > 1) return
    setImmediate(() => {
      const tags = line.unsent.splice(0)
      const commands = tags.map(tag => (line.calls.get(tag) as Call).bytes)
      line.wire.send(commands, tags)
    })
  }

  #connect(address: string): Line {
    const calls = new Map<number, Call>()
    const take = (tag: number): Call => {
      const call = calls.get(tag) as Call
      calls.delete(tag)
      return call
    }
    const wire = respProtocol.connect(address, {
      done: (tag, input, from, end) => take(tag).resolve(Buffer.from(input.subarray(from, end))),
      failed: (tag, text) => take(tag).resolve(text),
      moved: (tag, leader) => {
        const call = take(tag)
        this.#leaders.set(call.slot, leader)
        this.#send(call)
      },
      broken: why => {
        this.#lines.delete(address)
        for (const { resolve } of calls.values()) resolve(`CLOSED ${why}`)
      },
      batch: () => {},
    })
    return { wire, calls, unsent: [] }
  }

  /** Open and later calls never end. */
  close(): void {
    this.#isClosed = true
    for (const { wire } of this.#lines.values()) wire.close()
  }
}
