// Shares this node's free memory among the log entries that it proposes (base/grant.ts).
//
// Reads of groups, claims and dead letters take far more memory than their commands have bytes, and they must go on
// when memory is full, or no queue could be drained. So they get what is free below `maxmemory`, and a reserve above
// it. Acks refill the reserve. Its second half is kept for reads.
//
// The leader does not know what an entry will take, so each gets a part of what the entries in flight have left.

import type { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import type { Grants, OpenGrant } from '../../base/grant.ts'
import type { Logger } from '../../base/log.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import { newGrowthTally } from '../../machine/stream/delivery/growth.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'

/** Part of `maxmemory`, and the least size. */
const RESERVE_SHARE = 1 / 16
const RESERVE_BYTES_MIN = 8 * 1024 * 1024
/** The first entry in flight gets half of what is left, the next a quarter of the rest, and so on down to this part. */
const SHARE_MIN = 1 / 32
/** The other nodes of a shard lead shards too, and grant the same memory. So a node grants that of so many of them. */
const VOTERS_SERVED = 1.5
const COLLECT_EVERY_MS: Ms = 5_000
const QUIET_MS: Ms = 60_000

type Ports = { readonly clock: Clock; readonly process: ProcessPort; readonly logger: Logger }

export type GrantNodes = {
  /** Memory in use on this node. */
  usedBytes(): number
  /** Whether a node that holds `shard` is full. */
  isFull(shard: ShardId): boolean
  isAnyFull(): boolean
  voterCount(shard: ShardId): number
  isFlooded(): boolean
}

function copies(argv: Argv): boolean {
  return (
    argv.count > 0 &&
    (argv.is(0, 'XNACK') || argv.is(0, 'SLOTCAST.DUE') || argv.is(0, 'SLOTCAST.ARRIVE'))
  )
}

export class MemoryGrants {
  /** The machines of this node count here. Its bytes are those that are taken from the reserve. */
  readonly tally = newGrowthTally()
  readonly #ports: Ports
  readonly #settings: Pick<RuntimeSettings, 'memoryBytesMax'>
  readonly #nodes: GrantNodes
  /** Open grants, those of them for copies, and the bytes of all. */
  #count = 0
  #copying = 0
  #bytes = 0
  /** The memory in use when the reserve was begun; null: it is not in use. */
  #reserveFrom: number | null = null
  #collectNotBefore: Ms = 0
  #quietUntil: Ms = 0

  constructor(ports: Ports, settings: Pick<RuntimeSettings, 'memoryBytesMax'>, nodes: GrantNodes) {
    this.#ports = ports
    this.#settings = settings
    this.#nodes = nodes
  }

  of(shard: ShardId): Grants {
    return {
      copies,
      isFlooded: this.#nodes.isFlooded,
      open: isCopying => this.#open(shard, isCopying),
    }
  }

  #open(shard: ShardId, isCopying: boolean): OpenGrant | null {
    const limit = this.#settings.memoryBytesMax
    if (limit === 0) return null
    const used = this.#nodes.usedBytes()
    const below = this.#nodes.isFull(shard) ? 0 : Math.max(0, limit - used)
    const reserve = Math.max(RESERVE_BYTES_MIN, limit * RESERVE_SHARE)
    const left = Math.max(0, reserve - this.#takenFromReserve(used, limit))
    const ours = (below + left) * Math.min(1, VOTERS_SERVED / this.#nodes.voterCount(shard))
    const share = Math.max(SHARE_MIN, 2 ** -(1 + (isCopying ? this.#copying : this.#count)))
    const bytes = Math.floor(Math.max(0, ours - this.#bytes) * share)
    const note = (sign: number): void => {
      this.#count += sign
      this.#copying += isCopying ? sign : 0
      this.#bytes += sign * bytes
    }
    note(1)
    return { bytes, isShort: below === 0 && left < reserve / 2, close: () => note(-1) }
  }

  #takenFromReserve(used: number, limit: number): number {
    const { tally } = this
    if (used < limit && !this.#nodes.isAnyFull()) {
      this.#reserveFrom = null
      return 0
    }
    if (this.#reserveFrom === null) {
      this.#reserveFrom = used
      tally.bytes = 0
    }
    // The tally does not know of deleted keys and groups, but the memory in use does.
    tally.bytes = Math.max(0, Math.min(tally.bytes, used - this.#reserveFrom))
    return tally.bytes
  }

  /** Runs at the end of every turn. After a refusal it tells the operator, and collects the garbage for the retry. */
  handleRefusals(): void {
    if (this.tally.refusals === 0) return
    this.tally.refusals = 0
    const { clock, process, logger } = this.#ports
    const now = clock.monotonic()
    if (now >= this.#quietUntil) {
      this.#quietUntil = now + QUIET_MS
      logger.warn({}, 'memory is short: dead letters wait, or reads of groups are refused')
    }
    if (now < this.#collectNotBefore) return
    this.#collectNotBefore = now + COLLECT_EVERY_MS
    process.collectSoon(() => {})
  }
}
