// What the floor does with a command: it finds its end, and keeps a copy of its last word. It checks nothing.

const CR = 0x0d
const ZERO = 0x30
const BLOCK_BYTES = 64 * 1024
const BLOCKS_KEPT = 1024

/** Steps through the whole commands at the start of a buffer. */
export class CommandCursor {
  /** Where the current command ends, and where its last word begins. */
  end = 0
  lastWord = 0
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  next(): boolean {
    const { length } = this.#bytes
    this.#at = this.end
    for (let words = this.#header(); words > 0 && this.#at <= length; words -= 1) {
      const size = this.#header()
      this.lastWord = this.#at
      this.#at += size + 2
    }
    if (this.#at > length) return false
    this.end = this.#at
    return true
  }

  /** Reads a line such as `$12`. If it is not whole, the cursor ends beyond the buffer. */
  #header(): number {
    const bytes = this.#bytes
    let value = 0
    let at = this.#at + 1
    for (; at < bytes.length && bytes[at] !== CR; at += 1)
      value = value * 10 + (bytes[at] as number) - ZERO
    this.#at = at + 2
    return value
  }
}

/** The latest values, in blocks like those of a stream. */
export class Values {
  readonly #blocks: Buffer[] = []
  #count = 0
  #block = Buffer.alloc(0)
  #used = 0

  apply(batch: Buffer): void {
    for (const cursor = new CommandCursor(batch); cursor.next();) {
      const size = cursor.end - cursor.lastWord
      if (this.#used + size > this.#block.length) this.#addBlock(size)
      this.#used += batch.copy(this.#block, this.#used, cursor.lastWord, cursor.end)
    }
  }

  #addBlock(size: number): void {
    this.#block = Buffer.allocUnsafe(Math.max(size, BLOCK_BYTES))
    this.#blocks[this.#count % BLOCKS_KEPT] = this.#block
    this.#count += 1
    this.#used = 0
  }
}
