// A plain Redis client at one node. It sends pipelines and gets messages.

import assert from 'node:assert/strict'
import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { Broker } from '../../src/broker/broker.ts'
import type { Session } from '../../src/broker/sessions/session.ts'
import type { Process } from './host.ts'
import { listOf, type Plain, plainOf, Refused } from './plain.ts'
import type { Scenario } from './scenario.ts'

/** Takes the place of the replies that a closed connection has not brought. */
export const CLOSED = 'connection closed'

/** Sees what the node sends, in its order. */
export type Tap = { reply(reply: Plain): void; push(message: Plain): void }

/** Only `hear` needs `until`. */
type Stage = Pick<Scenario, 'cluster'> & Partial<Pick<Scenario, 'until'>>

export class RedisClient {
  /** `channel payload`. */
  readonly messages: string[] = []
  readonly #scenario: Stage
  readonly #broker: Broker
  readonly #process: Process
  readonly #session: Session
  readonly #unsent: Argv[] = []
  readonly #replies: Plain[] = []
  #isPaused = false

  constructor(scenario: Stage, node: NodeId, tap: Tap | null = null) {
    const front = scenario.cluster.front(node)
    assert.ok(front !== null, `n${node} runs`)
    this.#scenario = scenario
    this.#broker = front.broker
    this.#process = front.process
    this.#session = front.broker.connect(
      {
        answer: (_tag, reply) => {
          if (reply.kind === 'error' && front.broker.noSlots?.hangsUp(reply)) this.#end()
          else if (tap === null) this.#replies.push(plainOf(reply))
          else tap.reply(plainOf(reply))
        },
        push: reply => {
          for (const message of listOf(plainOf(reply))) tap?.push(message)
        },
        deliver: ({ source, channelFrom, channelTo, payloadFrom, payloadTo }) => {
          const channel = source.toString('latin1', channelFrom, channelTo)
          this.messages.push(`${channel} ${source.toString('latin1', payloadFrom, payloadTo)}`)
        },
        resume: () => {
          this.#isPaused = false
          this.#drain()
        },
        close: () => this.#end(),
      },
      { server: 'resp', ordered: true, address: '10.0.0.9:1', localAddress: 'b:1' },
    )
  }

  get isClosed(): boolean {
    return this.#session.closed
  }

  /** False: the process of its node has ended. */
  get isAlive(): boolean {
    return this.#scenario.cluster.machines.some(({ process }) => process === this.#process)
  }

  /** Whether `hear` would return at once. */
  get hasHeard(): boolean {
    return this.#replies.length > 0 || this.isClosed
  }

  /** Replies that `hear` has not returned yet. */
  get heardCount(): number {
    return this.#replies.length
  }

  /** Sends commands in one piece. The words of a text are separated by spaces. */
  send(...commands: readonly (string | readonly string[])[]): this {
    const all = commands.map(each => Argv.from(typeof each === 'string' ? each.split(' ') : each))
    this.#process.deliver(0, 'client', () => {
      this.#unsent.push(...all)
      this.#drain()
    })
    return this
  }

  /** Waits for the next reply. An error is its text after a dash. */
  hear(): unknown {
    this.#scenario.until?.('a reply', () => this.hasHeard)
    return this.#replies.length === 0 ? CLOSED : shown(this.#replies.shift() ?? null)
  }

  ask(command: string | readonly string[]): unknown {
    return this.send(command).hear()
  }

  pipeline(...commands: readonly (string | readonly string[])[]): unknown[] {
    this.send(...commands)
    return commands.map(() => this.hear())
  }

  leave(): void {
    this.#process.run(() => this.#end())
  }

  #end(): void {
    this.#broker.disconnect(this.#session)
  }

  #drain(): void {
    while (!this.#isPaused && !this.isClosed) {
      const argv = this.#unsent.shift()
      if (argv === undefined) return
      this.#isPaused = !this.#broker.execute(this.#session, argv, 0, null)
    }
  }
}

function shown(reply: Plain): unknown {
  if (reply instanceof Refused) return `-${reply.text}`
  return Array.isArray(reply) ? reply.map(shown) : reply
}
