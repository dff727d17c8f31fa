// The commands of one response, forwarded to the leader of their key.

import type { ServerResponse } from 'node:http'
import type { Arg } from '../../api/value.ts'
import { Argv } from '../../base/argv.ts'
import type { Cancel, ForwardCaller } from '../../broker/forwarding/port.ts'
import { commandTooLarge } from '../../machine/replies/refusals.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { BrokerPort } from '../broker-port.ts'
import { guarded } from './guarded.ts'
import { type CommandSession, isTooLarge } from './http-session.ts'

export class ForwardingSession implements CommandSession {
  readonly followsLeader = true
  readonly #broker: BrokerPort
  readonly #response: ServerResponse
  readonly #caller: ForwardCaller
  #cancel: Cancel | null = null

  constructor(broker: BrokerPort, response: ServerResponse, caller: ForwardCaller) {
    this.#broker = broker
    this.#response = response
    this.#caller = caller
  }

  execute(args: readonly Arg[], then: (reply: Reply) => void): void {
    const { forwarder, faults } = this.#broker
    if (isTooLarge(args)) {
      then(commandTooLarge)
      return
    }
    this.#cancel = forwarder.execute(this.#caller, 'leader', Argv.from(args), reply => {
      this.#cancel = null
      guarded(faults, this.#response, () => then(reply))
    })
  }

  end(): void {
    this.#cancel?.()
    this.#cancel = null
  }
}
