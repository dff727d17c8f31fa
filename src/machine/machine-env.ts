// Settings and tools that the node provides to a machine. They are not part of the state.

import type { Faults } from '../base/faults.ts'
import type { Pop } from '../base/pop.ts'
import type { Observer } from './observer.ts'
import type { ScriptPorts } from './scripts/ports.ts'
import type { DeliveryCounters } from './stream/delivery/counters.ts'

export interface MachineEnv {
  /** Sees the commands of entries for which this node has clients; null: none. */
  readonly observer: Observer | null
  /** Handles exceptions of reads in transactions; null: they propagate. */
  readonly faults: Faults | null
  /** Has the machine replaced once it is broken (`Machine.isBroken`); null: the error propagates. */
  readonly onBroken: ((cause: Error) => void) | null
  readonly counters: DeliveryCounters | null
  /** Null: nobody keeps what pops take. */
  readonly popListener: { popped(position: number, pop: Pop): void } | null
  /** Null: no entry has a script. */
  readonly scriptPorts: ScriptPorts | null
  /** Bytes that the reply to a query may take, or all replies to a transaction. */
  readonly replyBytesMax: () => number
}
