// The floor's log: one durable write at a time, of all batches that wait, each with a checksum. Nothing reads it.

import { constants, openSync, write, writeFileSync } from 'node:fs'
import { crc32 } from 'node:zlib'

declare const WebAssembly: { Memory: new (pages: { initial: number }) => { buffer: ArrayBuffer } }

const FILE_BYTES = 64 * 1024 * 1024
const BLOCK_BYTES = 4096
const CHECKSUM_BYTES = 4
/** 16 MiB, in pages of WebAssembly. Its memory is aligned, as direct writes need. */
const BUFFER_PAGES = 256

export class FloorLog {
  readonly #file: number
  readonly #buffer = Buffer.from(new WebAssembly.Memory({ initial: BUFFER_PAGES }).buffer)
  readonly #onDurable: (batches: readonly Buffer[]) => void
  #waiting: Buffer[] = []
  #position = 0
  isWriting = false

  constructor(path: string, onDurable: (batches: readonly Buffer[]) => void) {
    // Like a segment of the real log, the file has its blocks before the first write.
    writeFileSync(path, Buffer.alloc(FILE_BYTES), { flush: true })
    const { O_WRONLY, O_DSYNC, O_DIRECT } = constants
    this.#file = openSync(path, O_WRONLY | O_DSYNC | O_DIRECT)
    this.#onDurable = onDurable
  }

  append(batch: Buffer): void {
    this.#waiting.push(batch)
    this.#writeWaiting()
  }

  #writeWaiting(): void {
    if (this.isWriting || this.#waiting.length === 0) return
    const batches = this.#waiting
    this.#waiting = []
    let used = 0
    for (const batch of batches) {
      this.#buffer.writeUInt32LE(crc32(batch), used)
      this.#buffer.set(batch, used + CHECKSUM_BYTES)
      used += CHECKSUM_BYTES + batch.length
    }
    const length = Math.ceil(used / BLOCK_BYTES) * BLOCK_BYTES
    const position = this.#position + length > FILE_BYTES ? 0 : this.#position
    this.#position = position + length
    this.isWriting = true
    write(this.#file, this.#buffer, 0, length, position, error => {
      if (error !== null) throw error
      this.isWriting = false
      this.#onDurable(batches)
      this.#writeWaiting()
    })
  }
}
