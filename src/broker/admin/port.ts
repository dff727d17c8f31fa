// What the commands of operators need from the node.

import type { LevelRange } from '../../base/level.ts'
import type { NodeId } from '../../base/types.ts'
import type { ClusterView } from '../../topology/cluster-view.ts'
import type { AskMeta, MetaCommands, MetaOutcome } from '../../topology/meta-command.ts'
import type { Plan } from '../../topology/steps/plan.ts'

export interface OperationsPort {
  readonly control: {
    readonly requestMeta: AskMeta
    /** A dry run of a rebalance. Null: of what the cluster does anyway. */
    plan(rebalance: MetaCommands['REBALANCE'] | null): Plan
    raiseLevel(done: (outcome: MetaOutcome) => void): void
    /** Null: the node is down. */
    levelsOf(node: NodeId): LevelRange | null
  }
  readonly moves: {
    /** The bytes that have arrived, for the moves that have been copying for a while. */
    progress(): readonly {
      readonly move: number
      readonly bytes: number
      readonly bytesPerSecond: number
    }[]
  }
  /** This node is about to end, although its map may still list it. */
  readonly isRemoved: boolean
  view(): ClusterView
  /** The data directory with which `node` asked lately to be let in, or null. */
  applicant(node: NodeId): { readonly incarnation: string; readonly holdsData: boolean } | null
}
