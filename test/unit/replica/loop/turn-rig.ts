// The turn of one node with real replicas and a real log on a fake disk. The test plays the peers.

import { Argv } from '../../../../src/base/argv.ts'
import type { Ms, NodeId, ShardId } from '../../../../src/base/types.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { ClusterClock } from '../../../../src/replica/cluster-clock.ts'
import { Conditions } from '../../../../src/replica/conditions.ts'
import { KnownLeaders } from '../../../../src/replica/known-leaders.ts'
import { LogView, plainConf } from '../../../../src/replica/log-view.ts'
import { Turn } from '../../../../src/replica/loop/turn.ts'
import type { Envelope, Network } from '../../../../src/replica/ports.ts'
import { Replica } from '../../../../src/replica/replica.ts'
import type { ReplicaOptions } from '../../../../src/replica/replica-options.ts'
import { Storage } from '../../../../src/storage/storage.ts'
import { FakeDisk } from '../../../sim/fake-disk.ts'
import { MachineClock, Process } from '../../../sim/host.ts'
import { Prng } from '../../../sim/prng.ts'
import { Scheduler } from '../../../sim/scheduler.ts'
import { Rig as StorageRig } from '../../storage/rig.ts'
import { ReplyClient } from '../client.ts'
import { OPTIONS } from '../replica-rig.ts'

export const TICK_MS: Ms = 10

/** An envelope without anything. */
export const EMPTY: Envelope = {
  messages: [],
  chunks: [],
  acks: [],
  leads: [],
  standings: [],
  facts: new Uint8Array(0),
  pubsub: new Uint8Array(0),
  condition: null,
  wall: 0,
}

export class TurnRig implements Network {
  readonly scheduler = new Scheduler()
  readonly clock = new Process(this.scheduler, 1, new MachineClock())
  readonly disk: FakeDisk
  readonly storage: Storage
  readonly leaders = new KnownLeaders()
  readonly conditions: Conditions
  readonly turn: Turn
  readonly clusterClock: ClusterClock
  readonly client = new ReplyClient()
  /** What happened to the world outside, in order: envelopes, writes of the log, the end of the process. */
  readonly trace: string[] = []
  readonly sent: { readonly to: NodeId; readonly envelope: Envelope }[] = []
  /** Whether the links take envelopes. */
  isOpen = true
  /** Runs at the end of each turn. */
  afterTurn: () => void = () => {}
  #tag = 0

  constructor(electionTicks = OPTIONS.raft.electionTicks) {
    const { clock } = this
    const random = new Prng('turn')
    const { options, logger, metrics } = new StorageRig()
    this.disk = new FakeDisk({
      soon: callback => clock.soon(callback),
      after: (ms, callback) => clock.after(ms, callback),
      random,
    })
    this.storage = Storage.open(this.disk.view(), options, logger, metrics)
    const signs = {
      writing: () => this.storage.writing,
      written: () => this.storage.written,
      diskFull: () => this.storage.full,
      shut: () => false,
    }
    this.conditions = new Conditions({ clock, logger, metrics }, signs, electionTicks)
    this.clusterClock = new ClusterClock(clock, logger, metrics, () => 0)
    this.turn = new Turn(
      {
        clock,
        random,
        logger,
        metrics,
        storage: this.storage,
        leaders: this.leaders,
        conditions: this.conditions,
        clocks: this.clusterClock,
        network: () => this,
        afterTurn: () => this.afterTurn(),
        exit: code => {
          this.trace.push(`exit ${code}`)
          clock.kill()
        },
      },
      { self: 1, tickMs: TICK_MS, electionTicks, announceTicks: 10 },
    )
    this.disk.faults.before = operation => {
      if (operation === 'sync' || operation === 'write') this.trace.push('disk')
    }
  }

  send(to: NodeId, envelope: Envelope): boolean {
    if (!this.isOpen) return false
    this.sent.push({ to, envelope })
    const types = envelope.messages.map(({ message }) => message.type)
    if (types.length > 0) this.trace.push(`n${to} ${types.join(' ')}`)
    return true
  }

  flush(): void {
    if (this.trace.at(-1) !== 'leaves') this.trace.push('leaves')
  }

  /** A new replica of `shard`. */
  add(
    shard: ShardId,
    voters: readonly NodeId[] = [1],
    options: ReplicaOptions = OPTIONS,
  ): Replica<Reply> {
    const log = new LogView(this.storage.shard(shard), plainConf(voters), () => {})
    const replica = new Replica<Reply>(this.turn, options, shard, new Machine(), log, 0, null)
    this.turn.add(replica)
    return replica
  }

  /** Time passes, with all that happens meanwhile. */
  pass(ms: Ms): void {
    this.scheduler.runUntil(this.scheduler.now + ms * 1000)
  }

  write(replica: Replica<Reply>, ...words: readonly string[]): void {
    this.#tag += 1
    const refusal = replica.requests.propose(this.client, this.#tag, Argv.of(...words), null, false)
    if (refusal !== null) throw new Error(refusal)
  }

  /** What was sent to `peer` since the last call. */
  take(peer: NodeId): readonly Envelope[] {
    return this.sent.splice(0).flatMap(({ to, envelope }) => (to === peer ? [envelope] : []))
  }
}
