// Writes to a file without the page cache (O_DIRECT): whole blocks, from aligned memory.
//
// The log and the snapshots are written once and hardly ever read, so they only push other files out of the
// cache. On a virtual machine, the host must also provide memory for each page that is used for the first
// time. With three nodes at 300,000 XADD/s that took a third of all CPU time
// (docs/internals/decisions/0002-direct-writes.md).
//
// A write usually begins where the one before ended, inside a block. That block is written again with the same
// bytes before the new ones, so a torn write does not change them. The rest of the last block becomes zeros.

import { assert } from '../base/assert.ts'

/** The part of the global that is used here. Its type comes only with the types for browsers. */
declare const WebAssembly: {
  readonly Memory: new (pages: {
    readonly initial: number
    readonly maximum: number
  }) => { readonly buffer: ArrayBuffer }
}

/** The largest logical block of common disks. Positions, lengths and addresses must be multiples of it. */
export const BLOCK_BYTES = 4096
const WASM_PAGE_BYTES = 64 * 1024
/** Size of one aligned buffer. Longer writes are split. */
const STAGE_BYTES = 1024 * 1024

/** A system error, with its code if it has one. */
export type RawError = Error & { readonly code?: string | undefined }

/** The operations that a DirectWriter needs. */
export type RawFile = {
  /** Writes whole blocks at a multiple of the block size. */
  write(
    bytes: Buffer,
    position: number,
    done: (error: RawError | null, count: number) => void,
  ): void
  /** Reads immediately, at any position. Returns fewer bytes at the end of the file. */
  read(position: number, length: number): Buffer
}

/** Aligned buffers that are not in use. There are as many as there were ever writes at the same time: a few. */
const freeStages: Buffer[] = []

/** Returns an aligned buffer. In Node, only the memory of WebAssembly is guaranteed to begin at a page. */
function takeStage(): Buffer {
  const pages = STAGE_BYTES / WASM_PAGE_BYTES
  return (
    freeStages.pop() ??
    Buffer.from(new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer)
  )
}

export class DirectWriter {
  readonly #file: RawFile
  /** The bytes before `#end` in its block. */
  readonly #tail = Buffer.allocUnsafeSlow(BLOCK_BYTES)
  /** Position after the last write. -1: nothing was written yet. */
  #end = -1
  #isBusy = false

  constructor(file: RawFile) {
    this.#file = file
  }

  /** Writes `parts` one after the other from `position` on. Do not change them before `done`. One write at a time. */
  write(
    parts: readonly Uint8Array[],
    position: number,
    done: (error: RawError | null) => void,
  ): void {
    assert(!this.#isBusy, 'one write at a time')
    this.#isBusy = true
    const stage = takeStage()
    const lead = position % BLOCK_BYTES
    const start = position - lead
    if (lead > 0) this.#lead(stage, start, lead)
    const finish = (error: RawError | null): void => {
      this.#isBusy = false
      freeStages.push(stage)
      done(error)
    }
    this.#fill(new Source(parts), stage, start, lead, finish)
  }

  /** Copies the bytes before the write, from the beginning of its first block, to the beginning of the buffer. */
  #lead(stage: Buffer, start: number, lead: number): void {
    if (this.#end === start + lead) {
      this.#tail.copy(stage, 0, 0, lead)
      return
    }
    const before = this.#file.read(start, lead)
    before.copy(stage)
    stage.fill(0, before.length, lead)
  }

  /** Fills the buffer after its first `used` bytes and writes it. Repeats that until the source is empty. */
  #fill(
    source: Source,
    stage: Buffer,
    start: number,
    used: number,
    finish: (error: RawError | null) => void,
  ): void {
    const end = source.copyTo(stage, used)
    const padded = Math.ceil(end / BLOCK_BYTES) * BLOCK_BYTES
    stage.fill(0, end, padded)
    this.#put(stage, 0, padded, start, error => {
      if (error !== null) finish(error)
      else if (!source.isEmpty) this.#fill(source, stage, start + STAGE_BYTES, 0, finish)
      else {
        const left = end % BLOCK_BYTES
        stage.copy(this.#tail, 0, end - left, end)
        this.#end = start + end
        finish(null)
      }
    })
  }

  /** Writes [from, to) of the buffer. One system call may write less, then another one follows. */
  #put(
    stage: Buffer,
    from: number,
    to: number,
    start: number,
    done: (error: RawError | null) => void,
  ): void {
    this.#file.write(stage.subarray(from, to), start + from, (error, count) => {
      // The call may have ended inside a block. That block is written again.
      const next = from + count - (count % BLOCK_BYTES)
      if (error !== null || next >= to) done(error)
      else this.#put(stage, next, to, start, done)
    })
  }
}

/** Several byte arrays, read one after the other. */
class Source {
  readonly #parts: readonly Uint8Array[]
  #part = 0
  #at = 0

  constructor(parts: readonly Uint8Array[]) {
    this.#parts = parts
  }

  get isEmpty(): boolean {
    return this.#part === this.#parts.length
  }

  /** Copies what fits into `target` from `from` on. @returns the position after it */
  copyTo(target: Buffer, from: number): number {
    let to = from
    while (!this.isEmpty && to < target.length) {
      const part = this.#parts[this.#part] as Uint8Array
      const count = Math.min(part.length - this.#at, target.length - to)
      target.set(count === part.length ? part : part.subarray(this.#at, this.#at + count), to)
      to += count
      this.#at += count
      if (this.#at < part.length) break
      this.#part += 1
      this.#at = 0
    }
    return to
  }
}
