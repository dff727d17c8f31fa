// A fake broker for tests and benchmarks of the gRPC server. It answers by a script, once a turn.

import assert from 'node:assert/strict'
import type { Argv } from '../../../../src/base/argv.ts'
import { LEVELS } from '../../../../src/base/level.ts'
import type { ProducerMark } from '../../../../src/broker/ports.ts'
import { ByteBudget } from '../../../../src/broker/sessions/byte-budget.ts'
import { Intake } from '../../../../src/broker/sessions/intake.ts'
import { OUTPUT_LIMITS, type OutputLimits } from '../../../../src/broker/sessions/output-limits.ts'
import type { SessionClient } from '../../../../src/broker/sessions/session-client.ts'
import type { SessionOptions } from '../../../../src/broker/sessions/session-options.ts'
import { NULL_ARRAY, type Reply } from '../../../../src/machine/replies/reply.ts'
import type { BrokerPort, MapView } from '../../../../src/server/broker-port.ts'
import { systemClock } from '../../../../src/system/ports.ts'
import { idleProcess } from '../../../support/idle-process.ts'
import { openAccess } from '../../../support/open-access.ts'
import { strictFaults } from '../../../support/strict-faults.ts'

export type FakeSession = {
  readonly client: SessionClient
  readonly options: SessionOptions
  ended: boolean
  /** Bytes that its client has not read. */
  left: number
}

export type Asked = {
  readonly args: readonly string[]
  readonly producer: ProducerMark | null
  readonly session: FakeSession
  readonly tag: number
}

/** What a script says: a reply now, or with the next turn; null: never. */
export type Script = (args: readonly string[]) => Reply | null

const node = (id: number) => ({
  id,
  name: `n${id}`,
  hostLabel: `host-${id}`,
  resp: { host: '127.0.0.1', port: 7000 + id },
  grpc: { host: '127.0.0.1', port: 7100 + id },
})

export class FakeBroker implements BrokerPort<FakeSession> {
  readonly runningWorkers = { consuming: new Set<never>() }
  readonly asked: Asked[] = []
  readonly sessions: FakeSession[] = []
  readonly #flushListeners: (() => void)[] = []
  readonly #topologyListeners = new Set<() => void>()
  #due: (() => void)[] = []
  #turning = false
  readonly received = new ByteBudget('too much was sent', Number.POSITIVE_INFINITY)
  readonly intake = new Intake({ clock: systemClock, process: idleProcess }, { memoryBytesMax: 0 })
  readonly faults = strictFaults
  readonly self = { id: 1, mode: 'cluster' } as const
  readonly access = openAccess
  readonly forwarder = { execute: () => assert.fail('gRPC forwards nothing') }
  readonly settings: { outputLimits: OutputLimits; unreadMax: number } = {
    outputLimits: OUTPUT_LIMITS,
    unreadMax: 256 * 1024 * 1024,
  }
  script: Script = () => NULL_ARRAY
  /** Answers come within `execute` instead of with the turn. */
  atOnce = false
  /** Commands taken until `execute` answers false. */
  takesMax = Number.POSITIVE_INFINITY
  problem: string | null = null
  leader = 2
  view: MapView = {
    level: LEVELS.max,
    epoch: 7,
    clusterId: 'c0ffee',
    nodes: new Map([1, 2, 3].map(id => [id, node(id)])),
    shards: new Map([
      [1, { id: 1, voters: [1, 2, 3], ranges: [{ first: 0, last: 8191 }] }],
      [2, { id: 2, voters: [2, 3, 1], ranges: [{ first: 8192, last: 16383 }] }],
    ]),
  }

  untilSubscriptionsKnown(): { waiters: (() => void)[] } | null {
    return null
  }

  setUnreadBytes(session: FakeSession, bytes: number): void {
    session.left = bytes
  }

  connect(client: SessionClient, options: SessionOptions): FakeSession {
    const session = { client, options, ended: false, left: 0 }
    this.sessions.push(session)
    return session
  }

  assume(): void {}

  managedGroup(): null {
    return null
  }

  watchUsers(): () => void {
    return () => {}
  }

  execute(session: FakeSession, argv: Argv, tag: number, producer: ProducerMark | null): boolean {
    const args: string[] = []
    for (let i = 0; i < argv.count; i += 1) args.push(argv.latin1(i))
    this.asked.push({ args, producer, session, tag })
    const reply = this.script(args)
    if (reply !== null) {
      const answer = (): void => {
        if (!session.ended) session.client.answer(tag, reply)
      }
      if (this.atOnce) answer()
      else this.#later(answer)
    }
    this.takesMax -= 1
    return this.takesMax > 0
  }

  disconnect(session: FakeSession): void {
    session.ended = true
  }

  onFlush(listener: () => void): void {
    this.#flushListeners.push(listener)
  }

  map(): MapView {
    return this.view
  }

  leaderOf(): number {
    return this.leader
  }

  health(): string | null {
    return this.problem
  }

  watchTopology(listener: () => void): () => void {
    this.#topologyListeners.add(listener)
    return () => this.#topologyListeners.delete(listener)
  }

  get watchers(): number {
    return this.#topologyListeners.size
  }

  topologyChanged(): void {
    for (const listener of this.#topologyListeners) listener()
  }

  /** Runs `work` with the next turn, which ends with a flush. */
  #later(work: () => void): void {
    this.#due.push(work)
    if (this.#turning) return
    this.#turning = true
    setImmediate(() => {
      const due = this.#due
      this.#due = []
      this.#turning = false
      for (const run of due) run()
      this.turn()
    })
  }

  /** The end of a turn. */
  turn(): void {
    for (const listener of this.#flushListeners) listener()
  }
}
