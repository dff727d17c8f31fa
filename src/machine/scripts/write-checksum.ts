// The CRC-32C of the writes of a run, in wire form.
//
// A call of the native code costs as much as several copies of a command, so short commands are gathered first.

import type { Argv } from '../../base/argv.ts'
import { crc32c } from '../../base/crc32c.ts'

const GATHERED_BYTES_MAX = 4096

export class WriteChecksum {
  readonly #gathered = Buffer.allocUnsafeSlow(GATHERED_BYTES_MAX)
  #used = 0
  /** Checksum of all bytes before the gathered ones. */
  #checksum = 0

  begin(): void {
    this.#used = 0
    this.#checksum = 0
  }

  add({ buffer, start, end }: Argv): void {
    if (this.#used + end - start > GATHERED_BYTES_MAX) this.#addGathered()
    if (end - start > GATHERED_BYTES_MAX)
      this.#checksum = crc32c(buffer.subarray(start, end), this.#checksum)
    else this.#used += buffer.copy(this.#gathered, this.#used, start, end)
  }

  get value(): number {
    this.#addGathered()
    return this.#checksum
  }

  #addGathered(): void {
    if (this.#used === 0) return
    this.#checksum = crc32c(this.#gathered.subarray(0, this.#used), this.#checksum)
    this.#used = 0
  }
}
