// A scenario with the steps of an operator: nodes join and leave, replicas and slots move.
//
// A step waits until its work is done. To break something halfway, begin the work with `meta`,
// `joinLater` or `requestSlots`, and wait with `until`, which looks after every event.

import assert from 'node:assert/strict'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId, ShardId } from '../../src/base/types.ts'
import type { Node } from '../../src/node/node.ts'
import type { Replica } from '../../src/replica/replica.ts'
import type { MetaCommand, MetaOutcome } from '../../src/topology/meta-command.ts'
import type { SlotMap, SlotRange } from '../../src/topology/slot-map.ts'
import { Scenario } from './scenario.ts'
import { openWork, unevenReplicas } from './unsettled.ts'

const WORK_WITHIN_MS = 120_000
const LOOK_EVERY_MS = 50

/** The slot of `key`, as ranges. */
export function slotsOf(key: string): SlotRange[] {
  const slot = slotOf(Buffer.from(key, 'latin1'))
  return [{ first: slot, last: slot }]
}

export class ElasticScenario extends Scenario {
  /** The newest map that any node has applied. */
  get map(): SlotMap {
    return this.cluster.map
  }

  /** The nodes that run and are not removed. */
  get running(): NodeId[] {
    return this.cluster.members.filter(id => this.cluster.machine(id).up)
  }

  node(id: NodeId): Node {
    const { node } = this.cluster.machine(id)
    assert.ok(node !== null, `n${id} is down`)
    return node
  }

  /** Undefined: the node is down, or has none. */
  replica(id: NodeId, shard: ShardId): Replica<unknown> | undefined {
    return [...(this.cluster.machine(id).node?.replicas() ?? [])].find(each => each.shard === shard)
  }

  /** The node that leads `shard` in the highest term. Waits until there is one. */
  leaderOf(shard: ShardId): NodeId {
    const term = (id: NodeId): number => this.replica(id, shard)?.term ?? 0
    const leaders = (): NodeId[] => this.running.filter(id => this.replica(id, shard)?.isLeader)
    this.until(`shard ${shard} has a leader`, () => leaders().length > 0)
    return leaders().reduce((a, b) => (term(a) > term(b) ? a : b))
  }

  ownerOf(key: string): ShardId {
    return this.map.ownerOf(slotOf(Buffer.from(key, 'latin1')))
  }

  /** Has node `at` ask the meta shard, and waits for the outcome. */
  tryMeta(command: MetaCommand, at: NodeId = this.leaderOf(0)): MetaOutcome {
    const outcomes: MetaOutcome[] = []
    this.cluster.askMeta(at, command, outcome => outcomes.push(outcome))
    this.until(`${command.kind} has an outcome`, () => outcomes.length > 0)
    return outcomes[0] as MetaOutcome
  }

  /** The same for a command that must be taken. @returns the id of what it made */
  meta(command: MetaCommand, at?: NodeId): number {
    const outcome = this.tryMeta(command, at)
    assert.ok(outcome.kind === 'done', `${JSON.stringify(command)}: ${JSON.stringify(outcome)}`)
    return outcome.id
  }

  /** Starts a node on a new machine. */
  joinLater(): NodeId {
    const { id } = this.cluster.addMachine()
    this.cluster.start(id)
    return id
  }

  /** The same, and waits until it is active. */
  join(): NodeId {
    const id = this.joinLater()
    this.until(`n${id} is active`, () => this.map.nodes.get(id)?.state === 'active')
    return id
  }

  /** Waits until the node votes in no shard. */
  drain(node: NodeId): void {
    this.meta({ kind: 'STATE', node, state: 'draining', reason: 'scenario' })
    this.settle()
    for (const { id, voters } of this.map.allShards())
      assert.ok(!voters.includes(node), `n${node} still votes in shard ${id}`)
  }

  /** Removes a node without replicas, and waits until its process has ended. */
  remove(node: NodeId): void {
    this.meta({ kind: 'REMOVE', node })
    this.until(`n${node} has ended`, () => !this.cluster.machine(node).up)
  }

  /** @returns the id of the request */
  requestSlots(ranges: readonly SlotRange[], to: ShardId): number {
    return this.meta({ kind: 'REQUEST', ranges, to })
  }

  /** Waits until the request has ended. It must be done. */
  awaitRequest(id: number): void {
    const request = () => this.map.requests.get(id)
    this.until(`request ${id} has ended`, () => request()?.state !== 'open', WORK_WITHIN_MS)
    assert.equal(request()?.state, 'done', request()?.reason)
  }

  moveSlots(ranges: readonly SlotRange[], to: ShardId): void {
    this.awaitRequest(this.requestSlots(ranges, to))
  }

  /** Waits until all work has ended, and the running nodes are ready and equal (unsettled.ts). */
  settle(): void {
    const why = (): string | null =>
      openWork(this.cluster, this.running) ?? unevenReplicas(this.cluster, this.running)
    for (let left = WORK_WITHIN_MS; left > 0 && why() !== null; left -= LOOK_EVERY_MS)
      this.pass(LOOK_EVERY_MS)
    this.until(`the cluster settles (${why()})`, () => why() === null, 0)
  }
}
