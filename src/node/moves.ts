// Joins the slot moves of a node with its turn.

import type { NodeMemory } from '../broker/memory/node-memory.ts'
import { Moves } from '../control/moves/moves.ts'
import type { MovePorts } from '../control/moves/ports.ts'
import type { Leaders } from '../replica/leaders.ts'
import type { Turn } from '../replica/loop/turn.ts'
import type { ClusterView } from '../topology/cluster-view.ts'
import type { NodeInfo, SlotMap } from '../topology/slot-map.ts'
import type { NodeControl } from './control.ts'

type NodeParts = {
  readonly turn: Turn
  readonly leaders: Leaders
  readonly facts: NodeInfo
  readonly control: Pick<NodeControl, 'requestMeta'>
  map(): SlotMap
  view(): ClusterView
}

/** Call it before the broker joins the turn, so that slots are closed before the broker lets commands go on. */
export function joinMoves(
  node: NodeParts,
  { clock, logger, metrics }: Pick<MovePorts, 'clock' | 'logger' | 'metrics'>,
  shards: MovePorts['shards'],
  memory: NodeMemory,
): Moves {
  const { turn, leaders } = node
  const moves = new Moves({
    clock,
    logger,
    metrics,
    shards,
    self: node.facts.id,
    map: () => node.map(),
    isMemoryFull: shard => memory.isFull(shard),
    askMeta: node.control.requestMeta,
    leaderOf: shard => leaders.of(shard),
    isUp: peer => turn.isUp(peer),
    load: () => [...node.view().shards.values()].reduce((sum, { load }) => sum + load, 0),
    transmit: (peer, messages) => {
      turn.outbox.to(peer).moves = messages
      turn.outbox.flush()
    },
    schedule: () => turn.schedule(),
  })
  turn.onMoves = (from, messages) => moves.receive(from, messages)
  turn.onFlush(() => moves.reconcile())
  leaders.onChange(() => moves.leadersChanged())
  return moves
}
