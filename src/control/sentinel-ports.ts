// Which nodes have a port for Sentinel clients. Each node adds its own to the facts that it sends to its peers.
//
// The setting may differ between nodes, and earlier builds lack it, so no port is inferred from this node's offset.
// Those builds cannot read facts with a port. It is therefore told only once the cluster version rules them out.

import { type Level, UNDO_LEVEL } from '../base/level.ts'
import type { NodeId } from '../base/types.ts'
import type { NodeInfo } from '../topology/slot-map.ts'
import { encodeNodeInfo } from './reconciler.ts'

/** Facts are a JSON array, so they never end like this themselves. */
const MARK = / sentinel=(\d{1,5})$/

export class SentinelPorts {
  readonly #ports = new Map<NodeId, number>()
  /** This node's facts with its port. Null: it has none, or has told it. */
  #untold: Buffer | null = null

  /** @param offset from this node's RESP port to its Sentinel port; 0: it has none */
  constructor(self: NodeInfo, offset: number) {
    if (offset === 0) return
    const own = self.resp.port + offset
    this.#ports.set(self.id, own)
    this.#untold = Buffer.concat([encodeNodeInfo(self), Buffer.from(` sentinel=${own}`)])
  }

  /** Undefined: the node has none, or has not told it. */
  of(node: NodeId): number | undefined {
    return this.#ports.get(node)
  }

  /** @returns once, as soon as `level` allows it, the facts to send from then on; otherwise null */
  takeNodeInfo(level: Level): Uint8Array | null {
    if (level < UNDO_LEVEL) return null
    const facts = this.#untold
    this.#untold = null
    return facts
  }

  /** Handles the facts that a peer sent. @returns them without the port */
  onNodeInfo(from: NodeId, bytes: Uint8Array): Uint8Array {
    const mark = MARK.exec(Buffer.from(bytes).toString('latin1'))
    if (mark === null) this.#ports.delete(from)
    else this.#ports.set(from, Number(mark[1]))
    return bytes.subarray(0, mark?.index)
  }
}
