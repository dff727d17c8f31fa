// Names the node whose smaller memory makes its shards answer OOM, although the others have room.

import { CURES } from '../../base/node-status.ts'
import type { ProcessPort } from '../../base/process.ts'
import { inMiB } from '../../base/readable.ts'
import type { NodeId } from '../../base/types.ts'
import type { SlotMap } from '../../topology/slot-map.ts'

export type SmallNodesPorts = {
  readonly self: NodeId
  readonly process: ProcessPort
  readonly map: () => SlotMap
  readonly isFull: (node: NodeId) => boolean
  /** Its `maxmemory`; 0: none. Undefined: it is down, or has not told. */
  readonly limitOf: (node: NodeId) => number | undefined
}

/** A node is small if its limit is below this part of another's. */
const SMALL_SHARE = 0.9

export class SmallNodes {
  readonly #ports: SmallNodesPorts

  constructor(ports: SmallNodesPorts) {
    this.#ports = ports
  }

  /** For OOM replies. Null unless `node` is full, and a larger one is not. */
  advice(node: NodeId): string | null {
    const limits = this.#limitsIfSmall(node)
    return limits === null ? null : `It is too small: ${limits}. ${CURES['small-memory']}.`
  }

  /** Of this node. */
  get warnings(): readonly string[] {
    const limits = this.#limitsIfSmall(this.#ports.self)
    return limits === null ? [] : [`its memory is full, so its shards answer OOM: ${limits}`]
  }

  /** A follower cannot refuse what the others have committed while it was down. Null: that has fit. */
  get obstacle(): string | null {
    const { self, process } = this.#ports
    if (this.#limitsIfSmall(self) === null) return null
    const { resident } = process.memory()
    if (resident <= process.memoryBytes) return null
    return `the data does not fit this node, which takes ${inMiB(resident)} of its ${inMiB(process.memoryBytes)}. ${CURES['small-memory']}`
  }

  /** Null unless `node` is full, and a larger one is not. */
  #limitsIfSmall(node: NodeId): string | null {
    const { map, isFull, limitOf } = this.#ports
    const own = limitOf(node)
    if (!own || !isFull(node)) return null
    for (const other of map().nodes.keys()) {
      const limit = limitOf(other)
      if (limit === undefined || isFull(other) || (limit > 0 && own >= limit * SMALL_SHARE))
        continue
      return `it may hold ${inMiB(own)} of data, and another node ${limit === 0 ? 'any amount' : inMiB(limit)}`
    }
    return null
  }
}
