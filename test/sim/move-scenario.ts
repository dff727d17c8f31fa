// A scenario in which one slot moves from shard 2, led by n2, to shard 3, led by n3. n1 leads the meta shard.

import assert from 'node:assert/strict'
import { Argv } from '../../src/base/argv.ts'
import type { SlotOwnership } from '../../src/base/slot-ownership.ts'
import { META_SHARD, type NodeId, type ShardId } from '../../src/base/types.ts'
import type { Move } from '../../src/topology/slot-map.ts'
import { BatchLane } from './batch-lane.ts'
import { laneQuestion } from './batch-rules.ts'
import { ElasticScenario, slotsOf } from './elastic-scenario.ts'
import { askAll } from './final-reads.ts'
import type { Knobs } from './knobs.ts'
import { type Plain, plainOf, textOf } from './plain.ts'
import { Prng } from './prng.ts'

export const SOURCE = 2
export const TARGET = 3
/** In slot 7365. */
export const MOVING = '{c}'
/** Another slot of the source. */
export const STAYING = '{g}'

export const STEPS = [
  'begun',
  'arrived',
  'filled',
  'fenced',
  'whole',
  'committed',
  'taken',
  'dropped',
] as const
export type Step = (typeof STEPS)[number]

/** A session at one node that follows no redirect. */
export type Line = {
  readonly replies: Plain[]
  send(...args: (string | Uint8Array)[]): void
  hangUp(): void
}

export class MoveScenario extends ElasticScenario {
  #isWriting = false
  #writers = 0
  readonly #lanes: BatchLane[] = []
  /** The move that `begin` has asked for. */
  #move = 0

  constructor(name: string, knobs: Partial<Knobs> = {}) {
    super(name, { shards: 3, ...knobs })
    this.meta({ kind: 'SET', settings: { autoBalance: false } })
    for (const shard of [META_SHARD, SOURCE, TARGET]) this.lead(shard, shard || 1)
    assert.deepEqual(
      [MOVING, STAYING].map(key => this.ownerOf(key)),
      [SOURCE, SOURCE],
    )
  }

  /** Makes `node` the leader of `shard`, and waits until all nodes know. */
  lead(shard: ShardId, node: NodeId): void {
    const leader = this.leaderOf(shard)
    if (shard !== META_SHARD) this.meta({ kind: 'HOME', shard, node, isPinned: true })
    if (leader !== node) this.#at(leader, () => this.replica(leader, shard)?.transferLeader(node))
    this.until(`n${node} leads ${shard}`, () =>
      this.running.every(id => this.node(id).leaders.of(shard) === node),
    )
  }

  /** Gives the slot data for `count` fills. */
  pad(count: number): void {
    const client = this.client()
    for (let i = 0; i < count; i += 1)
      this.ask(client, ['SET', `${MOVING}pad${i}`, 'x'.repeat(132_000)])
  }

  /** Producers append to `key` until `finishMove`, each `pauseMs` after its last reply. */
  write(key: string, producers: number, pauseMs: number): void {
    this.#isWriting = true
    for (let i = 0; i < producers; i += 1) {
      const client = this.client()
      const add = (sequence: number): void => {
        const value = `${client.id}:${sequence}`
        const producer = { id: `p${client.id}`, epoch: 1, sequence }
        client.begin(
          { args: ['XADD', key, '*', 'v', value], key, producer, repeatable: false, block: 0 },
          end => {
            const { t0, t1, outcome, attempts } = end
            this.history.push({
              op: 'add',
              process: client.id,
              key,
              t0,
              t1,
              outcome,
              value,
              attempts,
              maxlen: null,
              id: textOf(end.reply),
            })
            if (this.#isWriting)
              this.scheduler.after(pauseMs * 1000, client.id, 'write', () => add(sequence + 1))
            else this.#writers -= 1
          },
        )
      }
      this.#writers += 1
      add(1)
    }
  }

  /** A producer appends 1, 2, 3 and so on while `goesOn`: three in a batch, with up to four batches in flight. */
  sendBatches(key: string, pauseMs: number, goesOn: () => boolean): BatchLane {
    const client = this.client()
    const lane = new BatchLane(client, new Prng(`batches ${key}`), key)
    const next = (): void => {
      if (!goesOn()) return
      const { length } = lane.batches
      const mark = { id: `p${client.id}`, epoch: 1, sequence: length + 1 }
      const entries = [1, 2, 3].map(i => ({ value: `${3 * length + i}` }))
      if (lane.open < 4) lane.send(mark, [], entries, () => {})
      this.scheduler.after(pauseMs * 1000, client.id, 'batch', next)
    }
    next()
    return lane
  }

  /** Like `write`, for batches. `finishMove` checks them. */
  writeBatches(key: string, pauseMs: number): void {
    this.#isWriting = true
    this.#lanes.push(this.sendBatches(key, pauseMs, () => this.#isWriting))
  }

  line(node: NodeId, ordered = true): Line {
    const { broker } = this.node(node)
    const replies: Plain[] = []
    const unsent: (string | Uint8Array)[][] = []
    const resume = (): void => {
      while (unsent.length > 0 && !session.paused)
        broker.execute(session, Argv.from(unsent.shift() ?? []), 0, null)
    }
    const session = broker.connect(
      {
        answer: (_tag, reply) => replies.push(plainOf(reply)),
        resume,
        close: () => {},
        deliver: () => {},
        push: () => {},
        moved: () => replies.push(`moved to n${broker.leaderOf(this.ownerOf(MOVING))}`),
      },
      { server: 'resp', ordered, address: '10.0.1.1:1', localAddress: '10.0.0.1:1' },
    )
    const send = (...args: (string | Uint8Array)[]): void => {
      unsent.push(args)
      this.#at(node, resume)
    }
    return { replies, send, hangUp: () => this.#at(node, () => broker.disconnect(session)) }
  }

  /** Sends a command and waits for the next reply. */
  say(line: Line, ...args: string[]): Plain {
    const { length } = line.replies
    line.send(...args)
    this.until(args.join(' '), () => line.replies.length > length)
    return line.replies[length] as Plain
  }

  /** Asks for the slot to move, and does not wait. */
  begin(to: ShardId = TARGET): void {
    this.#move = this.map.lastMove + 1
    this.cluster.askMeta(
      this.leaderOf(META_SHARD),
      { kind: 'REQUEST', ranges: slotsOf(MOVING), to },
      () => {},
    )
  }

  /** The first move since `begin`. */
  get move(): Move | undefined {
    return (
      this.map.moves.get(this.#move) ?? this.map.finishedMoves.find(({ id }) => id === this.#move)
    )
  }

  ownership(node: NodeId, shard: ShardId): SlotOwnership | undefined {
    return this.replica(node, shard)?.machine.ownership
  }

  /** Waits until the first replica has applied `step`. */
  reach(step: Step): void {
    const slot = slotsOf(MOVING)[0]?.first ?? 0
    const any = (shard: ShardId, holds: (ownership: SlotOwnership) => boolean): boolean =>
      this.running
        .flatMap(id => this.ownership(id, shard) ?? [])
        .some(each => each.isKnown && holds(each))
    const signs: Record<Step, () => boolean> = {
      begun: () => this.move !== undefined,
      arrived: () => any(TARGET, ({ importing }) => importing !== null),
      filled: () => any(TARGET, ({ importing }) => (importing?.fills ?? 0) > 0),
      fenced: () => any(SOURCE, ({ fence }) => fence !== null),
      whole: () => any(TARGET, ({ importing }) => importing?.phase === 'whole'),
      committed: () => this.ownerOf(MOVING) === TARGET,
      taken: () => any(TARGET, each => each.stateOf(slot) === 'owned'),
      dropped: () => any(SOURCE, each => ['leaving', 'foreign'].includes(each.stateOf(slot))),
    }
    this.until(`the move is ${step}`, signs[step])
  }

  /** The log of `shard` does not reach `nodes`. Its heartbeats do. @returns ends that */
  starve(shard: ShardId, nodes: readonly NodeId[] = this.running): () => void {
    let isOn = true
    this.cluster.network.filters.push((_from, to, envelope) => {
      if (!isOn || !nodes.includes(to)) return envelope
      const messages = envelope.messages.filter(
        each => each.shard !== shard || each.message.type !== 'append',
      )
      return { ...envelope, messages }
    })
    return () => {
      isOn = false
    }
  }

  /** Starts all nodes, waits for the end of all work, and checks what clients saw and that `owner` serves the slot. */
  finishMove(owner: ShardId = TARGET): void {
    for (const id of this.cluster.nodes) this.cluster.start(id)
    this.until(
      'the request has ended',
      () =>
        this.map.requests.get(this.move?.request ?? 0)?.state !== 'open' && this.move !== undefined,
    )
    this.#isWriting = false
    this.until('all writes are answered', () => this.#writers === 0)
    this.until('all batches are answered', () => this.#lanes.every(({ open }) => open === 0))
    this.settle()
    assert.equal(this.ownerOf(MOVING), owner)
    assert.equal(this.add(this.client(), MOVING).outcome, 'ok')
    const violations: string[] = []
    const questions = this.#lanes.map(lane => laneQuestion(lane, violations))
    askAll(this.cluster, new Prng('last'), questions)
    assert.deepEqual(violations, [])
    this.finish([MOVING, STAYING])
  }

  #at(node: NodeId, run: () => void): void {
    this.cluster.machine(node).process?.run(run)
  }
}
