// Frees the buffers that writes have passed through, soon after the writes are done.
//
// The engine would wait until 64 MiB of them are garbage, and the allocator never returns that memory, because the data
// lies in between. Collecting young objects takes well under a millisecond.

import type { Clock } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'

/** Bytes of log between two collections. A leader makes about twice as much garbage. */
const LOGGED_BYTES = 2 * 1024 * 1024
/** A buffer that outlives two collections stays until a full one. So they must be rarer than a write is long. */
const EVERY_MS: Ms = 40

type Ports = { readonly clock: Clock; readonly process: ProcessPort }

export type EntryLog = {
  /** Bytes written to the log since the start. */
  writtenBytes(): number
  /** Lets go of the cached entries that no replica waits for. */
  releaseEntries(): void
}

export class YoungCollection {
  readonly #ports: Ports
  readonly #log: EntryLog
  #dueBytes = LOGGED_BYTES
  /** Monotonic. */
  #notBefore: Ms = 0

  constructor(ports: Ports, log: EntryLog) {
    this.#ports = ports
    this.#log = log
  }

  /** Runs at the end of every turn. */
  collectIfDue(): void {
    const bytes = this.#log.writtenBytes()
    if (bytes < this.#dueBytes) return
    const { clock, process } = this.#ports
    if (clock.monotonic() < this.#notBefore) return
    this.#log.releaseEntries()
    process.collectYoung()
    this.#dueBytes = bytes + LOGGED_BYTES
    this.#notBefore = clock.monotonic() + EVERY_MS
  }
}
