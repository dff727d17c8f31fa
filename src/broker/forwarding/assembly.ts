// A request or a reply while its parts arrive.

import type { ForwardPart } from './batch.ts'

export class Assembly {
  readonly body: Buffer
  #filled = 0

  /** @param first its size is checked already */
  constructor({ size, bytes }: ForwardPart) {
    this.body = bytes.length === size ? bytes : Buffer.allocUnsafeSlow(size)
  }

  get isComplete(): boolean {
    return this.#filled === this.body.length
  }

  /** Takes the next part, and the first one too. @returns false: a part was lost */
  add({ size, offset, bytes }: ForwardPart): boolean {
    const { body } = this
    if (size !== body.length || offset !== this.#filled || offset + bytes.length > size)
      return false
    if (bytes !== body) bytes.copy(body, offset)
    this.#filled += bytes.length
    return true
  }
}
