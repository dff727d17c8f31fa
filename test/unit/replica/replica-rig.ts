// One replica whose turn, disk and peers are played by the test.
//
// `turn` does what the turn does, but writes nothing: what is to be written waits until `sync`.

import { Argv } from '../../../src/base/argv.ts'
import type { Index, NodeId, ShardId, Term } from '../../../src/base/types.ts'
import { isError } from '../../../src/machine/command.ts'
import { machineTable } from '../../../src/machine/commands/table.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import type { ConfState, Message } from '../../../src/raft/message.ts'
import type { Host, PersistWork } from '../../../src/replica/loop/host.ts'
import type { Query, ReplicaRefusal } from '../../../src/replica/ports.ts'
import { Replica } from '../../../src/replica/replica.ts'
import type { ReplicaOptions } from '../../../src/replica/replica-options.ts'
import type { Damage } from '../../../src/storage/shard-state.ts'
import { MemoryLog } from '../../golden/traces/memory-log.ts'
import { MachineClock, Process } from '../../sim/host.ts'
import { Prng } from '../../sim/prng.ts'
import { Scheduler } from '../../sim/scheduler.ts'
import { OPTIONS as RAFT } from '../raft/host.ts'
import { message } from '../raft/lone.ts'
import { ReplyClient } from './client.ts'

const SHARD: ShardId = 3
const SELF: NodeId = 1
const ROUNDS_MAX = 100

export const OPTIONS: ReplicaOptions = {
  self: SELF,
  raft: { ...RAFT, maxUncommittedBytes: 1 << 20 },
  openBytesMax: 4096,
  openReadsMax: 100,
  inDoubtAfter: 500,
  applyMsMax: 10,
  campaignWithin: 100,
}

export class ReplicaRig implements Host {
  readonly scheduler = new Scheduler()
  readonly clock = new Process(this.scheduler, SELF, new MachineClock())
  readonly random = new Prng('replica')
  readonly log = new MemoryLog()
  readonly machine = new Machine()
  readonly client = new ReplyClient()
  readonly replica: Replica<Reply>
  diskFull = false
  isFit = true
  yields = (): boolean => false
  ticks = 0
  diskBusy = false
  /** Messages that left this node, in order. */
  readonly sent: Message[] = []
  /** What the replica told the node. */
  readonly events: string[] = []
  /** Writes that the disk does not have yet, in order. */
  works: PersistWork[] = []
  #tag = 0

  constructor(voters: readonly NodeId[] = [SELF], options: Partial<ReplicaOptions> = {}) {
    const conf: ConfState = {
      voters,
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    }
    this.log.install({ index: 0, term: 0, conf })
    const all = { ...OPTIONS, ...options }
    this.replica = new Replica(this, all, SHARD, this.machine, this.log, 0, null)
  }

  // ── as its host ─────────────────────────────────────────────────────────────

  schedule(): void {}

  wake(): void {}

  lastHeard(): number {
    return this.clock.monotonic()
  }

  persist(work: PersistWork): void {
    this.works.push(work)
  }

  send(_shard: ShardId, sent: Message): void {
    this.sent.push(sent)
  }

  sendHeartbeat(_shard: ShardId, sent: Message): void {
    this.sent.push(sent)
  }

  sendSnapshot(_shard: ShardId, sent: Message): void {
    this.sent.push(sent)
  }

  damaged(_shard: ShardId, reason: string, kind: Damage): void {
    this.events.push(`${kind}: ${reason}`)
  }

  repaired(): void {
    this.events.push('repaired')
  }

  snapshotKept(_shard: ShardId, index: Index): void {
    this.events.push(`snapshot ${index} kept`)
  }

  leaderChanged(_shard: ShardId, leader: NodeId, term: Term): void {
    this.events.push(`n${leader} leads term ${term}`)
  }

  // ── as its turn, disk and peers ─────────────────────────────────────────────

  /** One turn without a write. */
  turn(): void {
    this.replica.submit()
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const worked = this.replica.gather()
      const applied = this.replica.apply()
      this.replica.serveFollowerReads()
      this.replica.serveReads()
      if (!worked && !applied) return
    }
    throw new Error('the turn has no end')
  }

  /** The disk has all that it was given. */
  sync(): void {
    for (const { write, done } of this.works.splice(0)) {
      if (write !== null) {
        if (write.snapshot !== null) this.log.install(write.snapshot)
        this.log.append(write.entries)
        if (write.hardState !== null) this.log.setHardState(write.hardState)
      }
      done()
    }
  }

  /** Turns and writes until there is nothing to do. */
  settle(): void {
    do {
      this.turn()
      this.sync()
      this.turn()
    } while (this.works.length > 0)
  }

  receive(type: Message['type'], from: NodeId, fields: Parameters<typeof message>[2] = {}): void {
    this.replica.receive(message(type, from, { term: this.replica.raft.term, ...fields }))
  }

  /** Wins an election by the votes of `voters`, and commits its first entry with them. */
  lead(...voters: readonly NodeId[]): void {
    this.replica.raft.campaign()
    this.settle()
    const next = this.replica.raft.term + 1
    for (const from of voters) this.receive('pre-vote-response', from, { term: next })
    this.settle()
    for (const from of voters) this.receive('vote-response', from)
    this.settle()
    this.ack(...voters)
    this.settle()
  }

  /** `voters` acknowledge everything that the log holds. */
  ack(...voters: readonly NodeId[]): void {
    const { lastIndex } = this.replica.raft
    for (const from of voters) this.receive('append-response', from, { index: lastIndex })
  }

  /** Time passes, and timers run. */
  pass(ms: number): void {
    this.scheduler.runUntil(this.scheduler.now + ms * 1000)
  }

  // ── as its broker ───────────────────────────────────────────────────────────

  write(...words: readonly string[]): ReplicaRefusal | null {
    this.#tag += 1
    return this.replica.requests.propose(this.client, this.#tag, Argv.of(...words), null, true)
  }

  read(...words: readonly string[]): ReplicaRefusal | null {
    this.#tag += 1
    return this.replica.requests.read(this.client, this.#tag, this.#query(words), true)
  }

  readStale(...words: readonly string[]): ReplicaRefusal | null {
    this.#tag += 1
    return this.replica.requests.readStale(this.client, this.#tag, this.#query(words))
  }

  #query(words: readonly string[]): Query<Reply> {
    const argv = Argv.of(...words)
    const spec = machineTable.find(argv)
    if (isError(spec)) throw new Error(spec.text)
    const args = spec.parse?.(argv)
    return { run: now => this.machine.query(spec, args, now) }
  }
}
