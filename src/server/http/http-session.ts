// One HTTP client at the broker. It executes one command at a time and gets the reply in a callback.

import type { ServerResponse } from 'node:http'
import type { Arg } from '../../api/value.ts'
import { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import type { SessionClient } from '../../broker/sessions/session-client.ts'
import type { SessionOptions } from '../../broker/sessions/session-options.ts'
import { commandTooLarge } from '../../machine/replies/refusals.ts'
import { fail, type Reply } from '../../machine/replies/reply.ts'
import type { BrokerPort } from '../broker-port.ts'
import { guarded } from './guarded.ts'

/** Runs the commands of one response, one at a time. */
export interface CommandSession {
  /** The session finds the leader of a key by itself, so a response need not end when the leader changes. */
  readonly followsLeader: boolean
  /** Executes a command once the last one is answered. After `end`, `then` is not called any more. */
  execute(args: readonly Arg[], then: (reply: Reply) => void): void
  /** Drops unanswered commands. */
  end(): void
}

/** Most bytes that the wire format adds to a word, and to a command. */
const FRAME_BYTES = 16

export class HttpSession implements SessionClient, CommandSession {
  readonly followsLeader = false
  readonly #broker: BrokerPort
  readonly #response: ServerResponse
  readonly #session: unknown
  #then: ((reply: Reply) => void) | null = null
  #isOver = false

  constructor(
    broker: BrokerPort,
    response: ServerResponse,
    client: Pick<
      SessionOptions,
      'address' | 'listener' | 'localAddress' | 'account' | 'traceparent'
    >,
  ) {
    this.#broker = broker
    this.#response = response
    this.#session = broker.connect(this, { server: 'admin', ordered: false, ...client })
  }

  execute(args: readonly Arg[], then: (reply: Reply) => void): void {
    this.#then = then
    if (isTooLarge(args)) {
      this.#deliver(commandTooLarge)
      return
    }
    this.#broker.execute(this.#session, Argv.from(args), 0, null)
  }

  end(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#broker.disconnect(this.#session)
  }

  answer(_tag: number, reply: Reply): void {
    this.#deliver(reply)
  }

  resume(): void {}

  /** Between two commands of an event stream there is nobody to tell, and the next one must not run. */
  close(reason: string): void {
    if (this.#isOver) return
    if (this.#then === null) this.#response.destroy()
    else this.#deliver(fail(`INDOUBT the session ended: ${reason}`))
  }

  #deliver(reply: Reply): void {
    const then = this.#then
    this.#then = null
    if (this.#isOver || then === null) return
    guarded(this.#broker.faults, this.#response, () => then(reply))
  }
}

/** Whether replicas could not read the command. One word may stand in it many times, so it is not built before. */
export function isTooLarge(args: readonly Arg[]): boolean {
  if (args.length > limits.argsMax) return true
  let left = limits.commandBytesMax - FRAME_BYTES
  for (const arg of args) {
    const bytes = typeof arg === 'string' ? Buffer.byteLength(arg) : arg.length
    left -= bytes + FRAME_BYTES
    if (bytes > limits.valueBytesMax || left < 0) return true
  }
  return false
}
