// OOM replies that name the node and the limit, after the words of Redis.
//
// A machine answers with those words alone, because its replies are equal on all replicas: scripts see them, and
// producers' sessions store them. The cause is added when such a reply leaves for its client.

import type { NodeStatus } from '../../base/node-status.ts'
import type { NodeId, ShardId } from '../../base/types.ts'
import { outOfMemory } from '../../machine/replies/refusals.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'

export type OomPorts = {
  readonly self: NodeId
  /** The first full node of those that hold `shard`, or null. */
  readonly fullNode: (shard: ShardId | null) => NodeId | null
  /** Which limit this node has reached. */
  readonly ownCause: () => string | null
  readonly statusOf: (node: NodeId) => NodeStatus | undefined
  /** A sentence if `node` has less memory than the others, or null. */
  readonly smallness: (node: NodeId) => string | null
}

const FULL_NODE = 'The memory of n'

/** @param cause whole sentences */
export function oomBecause(cause: string): ErrorReply {
  return fail(`${outOfMemory.text} ${cause}`)
}

export class OomReplies {
  readonly #ports: OomPorts

  constructor(ports: OomPorts) {
    this.#ports = ports
  }

  /** The reply to a command that finds the memory of `shard` full. */
  refusal(shard: ShardId | null): ErrorReply {
    return fail(`${outOfMemory.text}${this.#cause(shard)}`)
  }

  /** `reply` with its cause, if it is an OOM of the machine of `shard`. */
  explained(reply: ErrorReply, shard: ShardId | null): ErrorReply {
    if (reply === outOfMemory)
      return oomBecause(
        `The reserve of n${this.#ports.self} for pending entries and dead letters has no room for this command: acknowledge entries, or ask for fewer.${this.#cause(shard)}`,
      )
    const { text } = reply
    const isBare = text.startsWith(outOfMemory.text) && !text.includes(FULL_NODE)
    return isBare ? fail(`${text}${this.#cause(shard)}`) : reply
  }

  /** Begins with a space. Empty: no node is full. */
  #cause(shard: ShardId | null): string {
    const { self, fullNode, ownCause, statusOf, smallness } = this.#ports
    const node = fullNode(shard)
    if (node === null) return ''
    // Earlier builds announce no such problem. Its text begins with the node's name.
    const problem = statusOf(node)?.problems.find(({ kind }) => kind === 'memory-full')
    const limit = node === self ? ownCause() : problem?.text.replace(/^.*?: /, '')
    const small = smallness(node)
    return ` ${FULL_NODE}${node} is full${limit ? `: ${limit}` : ''}.${small ? ` ${small}` : ''}`
  }
}
