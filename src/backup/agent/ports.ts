// What the agent needs of the outside world. The simulator has its own.

import type { Random } from '../../base/random.ts'
import type { Ms } from '../../base/types.ts'
import type { ObjectStore } from '../../objects/object-store.ts'
import type { RetryClock } from '../../system/retry.ts'

/** Why a node has not done what it was asked. */
export type NodeFailure = {
  /** Its error reply, or why there is none. */
  readonly reason: string
  /** For people: the same with the node's address, and advice. */
  readonly text: string
  /** Asking again is of no use: the login is wrong, or the node knows no backups. */
  readonly isFinal: boolean
}

/** Sends `SLOTCAST BACKUP` and `words` to a node. Never rejects. */
export type AskNode = (
  address: string,
  words: readonly (string | number)[],
) => Promise<Buffer | NodeFailure>

export type AgentPorts = {
  readonly store: ObjectStore
  readonly ask: AskNode
  /** gRPC addresses of some nodes. */
  readonly seeds: readonly string[]
  readonly random: Random
  readonly clock: RetryClock
  /** A sleep that does not keep the process alive. */
  readonly idle: (ms: Ms) => Promise<void>
  /** Tells the operator. */
  readonly say: (text: string) => void
}
