// One end of a link for tests: a peer door whose listener keeps what it is told, and waits for it.

import assert from 'node:assert/strict'
import type { LogFields, Logger } from '../../../src/base/log.ts'
import { Metrics } from '../../../src/base/metrics.ts'
import type { Message } from '../../../src/raft/message.ts'
import type { Envelope } from '../../../src/replica/ports.ts'
import type { PeerIdentity } from '../../../src/transport/hello.ts'
import { PeerTransport, type PeerTransportOptions } from '../../../src/transport/server.ts'
import { fixedRoster } from '../../support/fixed-roster.ts'

export type Heard = { readonly from: number; readonly envelope: Envelope }

export class End {
  readonly door: PeerTransport
  readonly identity: PeerIdentity
  readonly heard: Heard[] = []
  readonly events: string[] = []
  readonly warnings: string[] = []
  readonly #waits: { holds: () => boolean; resolve: () => void }[] = []

  /** @param Door that of another build, if not of this one */
  constructor(
    id: number,
    ports: readonly number[],
    options: Partial<PeerIdentity & PeerTransportOptions> = {},
    Door = PeerTransport,
  ) {
    const told = (event: string): void => {
      this.events.push(event)
      this.#look()
    }
    const logger: Logger = {
      debug: () => undefined,
      info: () => undefined,
      warn: (fields: LogFields) => {
        this.warnings.push(String(Object.values(fields).at(-1)))
        this.#look()
      },
      error: () => undefined,
      child: () => logger,
    }
    this.identity = {
      id,
      mark: { incarnation: `incarnation ${id}`, boot: 1, run: `run ${id}`, returns: 0 },
      holdsData: false,
      clusterName: 'test',
      fingerprint: 'f',
      roster: fixedRoster(id, ports),
      refusedBy: () => undefined,
      knownOf: () => null,
      approached: () => undefined,
      reminded: () => undefined,
      met: () => undefined,
      ...options,
    }
    this.door = new Door({
      listener: {
        receive: (from, envelope) => {
          this.heard.push({ from, envelope })
          this.#look()
        },
        up: peer => told(`up ${peer}`),
        down: peer => told(`down ${peer}`),
        unreachable: peer => told(`unreachable ${peer}`),
      },
      identity: this.identity,
      listen: { host: '127.0.0.1', port: ports[id - 1] ?? 0 },
      admit: () => undefined,
      bufferBytesMax: 1 << 20,
      faults: { survive: error => assert.ifError(error) },
      logger,
      metrics: new Metrics(),
      ...options,
    })
  }

  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.door.open(error => (error === null ? resolve() : reject(error)))
    })
  }

  close(): Promise<void> {
    return new Promise(resolve => this.door.close(resolve))
  }

  /** Resolves when `holds` does; it is asked after each event. */
  until(holds: () => boolean): Promise<void> {
    return new Promise(resolve => {
      this.#waits.push({ holds, resolve })
      this.#look()
    })
  }

  #look(): void {
    for (const wait of this.#waits) if (wait.holds()) wait.resolve()
  }
}

/** An envelope of one append; its index tells it from others. */
export function append(index: number, data = Buffer.from(`entry ${index}`)): Envelope {
  const message: Message = {
    type: 'append',
    from: 1,
    to: 2,
    term: 1,
    logTerm: 1,
    index,
    entries: [{ term: 1, index: index + 1, kind: 'normal', data }],
    commit: 0,
    commitTerm: 0,
    vote: 0,
    reject: false,
    rejectHint: 0,
    snapshot: null,
    context: null,
    responses: [],
  }
  return {
    messages: [{ shard: 1, message }],
    chunks: [],
    acks: [],
    leads: [],
    standings: [],
    facts: Buffer.alloc(0),
    pubsub: Buffer.alloc(0),
    condition: null,
    wall: 0,
  }
}
