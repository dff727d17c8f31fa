// The parts of a node that its turn calls: at its end (after-turn.ts), and with data from peers (channels.ts).

import type { Broker } from '../broker/broker.ts'
import type { NodeMemory } from '../broker/memory/node-memory.ts'
import type { YoungCollection } from '../broker/memory/young-collection.ts'
import type { CatchUp } from '../control/catch-up.ts'
import type { FullDisks } from '../control/disks/full-disks.ts'
import type { NodeExtents } from '../control/extents/node-extents.ts'
import type { Balancer } from '../control/leadership/balancer.ts'
import type { Handover } from '../control/leadership/handover.ts'
import type { Loads } from '../control/loads.ts'
import type { MemberChanges } from '../control/member-changes.ts'
import type { Moves } from '../control/moves/moves.ts'
import type { PeerRoster } from '../control/peer-roster.ts'
import type { Reconciler } from '../control/reconciler.ts'
import type { SentinelPorts } from '../control/sentinel-ports.ts'
import type { Network } from '../replica/ports.ts'
import type { NodeControl } from './control.ts'
import type { NodeReplicas } from './replicas.ts'
import type { NodeReplyMarks } from './reply-marks.ts'

export type NodeParts = {
  readonly replicas: NodeReplicas
  readonly memberChanges: MemberChanges
  readonly reconciler: Reconciler
  readonly roster: PeerRoster
  readonly control: NodeControl
  readonly sentinelPorts: SentinelPorts
  readonly moves: Moves
  readonly loads: Loads
  readonly extents: NodeExtents
  readonly disks: FullDisks
  readonly broker: Broker
  /** Null in a cluster with slots, which redelivers no pops. */
  readonly replyMarks: NodeReplyMarks | null
  readonly network: Network | null
  readonly memory: NodeMemory
  readonly youngCollection: YoungCollection
  readonly logSlowApplies: () => void
  readonly catchUp: CatchUp
  readonly handover: Handover
  readonly balancer: Balancer
}
