// Gives memory back to the system when data has shrunk. The allocator would keep it, because other buffers lie between.

import type { Clock } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'
import { releaseMemory, usedBytes } from './memory-limit.ts'

const MiB = 1024 * 1024
const CHECK_EVERY_MS: Ms = 1_000
/** Garbage comes and goes faster, and its memory is needed again. */
const LOW_CHECKS = 5
/** The fall from the peak that is worth a release: this part of it, within bounds. */
const FALL = { share: 1 / 4, min: 16 * MiB, max: 512 * MiB }

type Ports = { readonly clock: Clock; readonly process: ProcessPort }

export class MemoryRelease {
  readonly #ports: Ports
  /** Monotonic. */
  #checkAt: Ms = 0
  /** The most bytes that were seen in use since the last release. */
  #peak = 0
  #lowChecks = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** Runs at the end of every turn, so that it wakes no process at rest. */
  releaseIfDue(): void {
    const { clock, process } = this.#ports
    const now = clock.monotonic()
    if (now < this.#checkAt) return
    this.#checkAt = now + CHECK_EVERY_MS
    const used = usedBytes(process)
    this.#peak = Math.max(this.#peak, used)
    const fall = Math.min(Math.max(this.#peak * FALL.share, FALL.min), FALL.max)
    this.#lowChecks = used > this.#peak - fall ? 0 : this.#lowChecks + 1
    if (this.#lowChecks < LOW_CHECKS) return
    this.#peak = used
    this.#lowChecks = 0
    releaseMemory(process)
  }
}
