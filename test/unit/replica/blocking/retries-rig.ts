// Waiters on a real machine, with as much of a replica as they need: each batch is applied as one entry.

import assert from 'node:assert/strict'
import { Argv } from '../../../../src/base/argv.ts'
import { AGAIN_MARK, PAYLOAD_HEADER_BYTES } from '../../../../src/base/payload.ts'
import { Wait } from '../../../../src/base/wait.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Retries } from '../../../../src/replica/blocking/retries.ts'
import { Waiter, Waiters } from '../../../../src/replica/blocking/waiters.ts'
import type { Requester } from '../../../../src/replica/ports.ts'
import { ProposalBuffer } from '../../../../src/replica/proposal-buffer.ts'
import { ReplyClient } from '../client.ts'

export class Rig {
  readonly machine = new Machine()
  readonly client = new ReplyClient()
  readonly buffer = new ProposalBuffer<Reply>({ now: () => 0 })
  readonly waiters: Waiters<Reply> = new Waiters<Reply>(
    {
      now: () => 0,
      monotonic: () => 0,
      soon: () => undefined,
      after: () => ({ cancel: () => undefined }),
    },
    waiter => this.retries.proposeDue(waiter),
  )
  readonly retries: Retries<Reply> = new Retries(this.waiters, this.machine.blocking, this.buffer)
  /** Commands of each entry. */
  readonly entries: string[][] = []
  #tag = 0
  #index = 0

  say(...args: readonly string[]): number {
    this.#tag += 1
    const argv = Argv.of(...args)
    this.buffer.add(this.client, this.#tag, argv, null)
    this.retries.follow(argv)
    return this.#tag
  }

  apply(): void {
    this.buffer.seal()
    const sealed = this.buffer.next()
    assert.ok(sealed !== null)
    this.buffer.proposed()
    const { payload, requesters, tags, starts } = sealed
    const outcomes: (Reply | Wait)[] = []
    this.#index += 1
    this.machine.apply(payload, this.#index, outcomes)
    this.entries.push(
      starts.map((start, i) => {
        const end = starts[i + 1] ?? payload.length + 1
        const args = payload.toString('latin1', start, end).split('\r\n')
        const mark = payload[start - 1] === AGAIN_MARK && start > PAYLOAD_HEADER_BYTES ? '~' : ''
        return `${mark}${args.filter((_, k) => k > 0 && k % 2 === 0).join(' ')}`
      }),
    )
    for (const [i, outcome] of outcomes.entries()) {
      const requester = requesters[i] as Requester<Reply>
      const tag = tags[i] as number
      const argv = Argv.of(...(this.entries.at(-1)?.[i] ?? '').split(' '))
      if (!(outcome instanceof Wait)) requester.answer(tag, outcome)
      else if (requester instanceof Waiter) requester.stillWaits(outcome)
      else this.waiters.add(requester, tag, outcome, { argv, producer: null })
    }
    this.retries.run(0, true)
  }

  /** Applies until nothing is left to apply. */
  settle(): void {
    while (this.buffer.size > 0) this.apply()
  }
}
