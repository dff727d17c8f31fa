// Whether the cluster has clients that a replay would hold up.

import type { Argv } from '../../base/argv.ts'
import type { Ms } from '../../base/types.ts'
import { mayWait } from '../dispatch/command-index.ts'
import type { Request } from '../dispatch/request.ts'
import type { BrokerPorts } from '../ports.ts'

/** For so long after its last command a client is expected to send another. */
const ACTIVE_MS: Ms = 2_000

/** Monitoring asks for the newest entry of a stream. */
function asksForEnd(argv: Argv): boolean {
  return argv.count === 6 && argv.is(0, 'XREVRANGE') && argv.is(2, '+') && argv.is(5, '1')
}

export class OtherClients {
  readonly #ports: Pick<BrokerPorts, 'clock' | 'peersHaveClients'>
  #lastAt: Ms = Number.NEGATIVE_INFINITY

  constructor(ports: Pick<BrokerPorts, 'clock' | 'peersHaveClients'>) {
    this.#ports = ports
  }

  get areHere(): boolean {
    return this.#ports.clock.monotonic() - this.#lastAt < ACTIVE_MS
  }

  get areAnywhere(): boolean {
    return this.areHere || this.#ports.peersHaveClients?.() === true
  }

  /** Takes note of a command that is no replay. */
  note({ session, command, argv }: Request): void {
    const { lastAt } = session
    if (lastAt <= this.#lastAt || !command.hasPriority) return
    if (lastAt - session.replayedAt < ACTIVE_MS) return
    // An idle consumer only renews its wait. If it gets something, the producer has counted.
    if (session.hasWaited && mayWait(command, argv)) return
    if (!asksForEnd(argv)) this.#lastAt = lastAt
  }
}
