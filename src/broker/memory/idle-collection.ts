// Collects garbage in the background when a node comes to rest after much work.
//
// `used_memory` includes garbage, which after a load may be more than the data. The engine would collect it only after
// 10 to 20 seconds of rest.

import type { Clock } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'
import { usedBytes } from './memory-limit.ts'

/** A node is at rest when its replicas have had no command for so long. */
const REST_MS: Ms = 300
/** A collection needs so much growth since the last one, in bytes and as a part of what that one left. */
const GROWTH_BYTES_MIN = 8 * 1024 * 1024
const GROWTH_SHARE_MIN = 1 / 8
/** Least time between two collections, so that a load with pauses does not pay for one in each. */
const EVERY_MS: Ms = 5_000

type Ports = { readonly clock: Clock; readonly process: ProcessPort }
export type ShardReplicas = ReadonlyMap<
  unknown,
  { readonly replica: { readonly commands: number } }
>

export class IdleCollection {
  readonly #ports: Ports
  /** Monotonic. */
  #checkAt: Ms = 0
  /** The sum of the replicas' commands at the last look. */
  #commands = 0
  /** The least bytes that were seen in use since the last collection. */
  #leastBytes: number

  constructor(ports: Ports) {
    this.#ports = ports
    this.#leastBytes = usedBytes(ports.process)
  }

  /** Runs at the end of every turn, so that it wakes no process at rest. */
  collectIfIdle(shards: ShardReplicas): void {
    const { clock, process } = this.#ports
    const now = clock.monotonic()
    if (now < this.#checkAt) return
    this.#checkAt = now + REST_MS
    const before = this.#commands
    this.#commands = 0
    for (const { replica } of shards.values()) this.#commands += replica.commands
    if (this.#commands !== before || before === 0) return
    const used = usedBytes(process)
    const least = Math.min(this.#leastBytes, used)
    this.#leastBytes = least
    if (used - least < Math.max(GROWTH_BYTES_MIN, least * GROWTH_SHARE_MIN)) return
    this.#checkAt = Number.POSITIVE_INFINITY
    process.collectSoon(() => {
      this.#leastBytes = usedBytes(process)
      this.#checkAt = clock.monotonic() + EVERY_MS
    })
  }
}
