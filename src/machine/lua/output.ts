// The bytes of a string that a host function builds. They count as work before they take memory.

import { COST } from './limits.ts'
import { copy, type Stack } from './stack.ts'

export class Output {
  bytes: Buffer
  length = 0
  readonly #lua: Stack

  constructor(lua: Stack) {
    this.#lua = lua
    this.bytes = lua.output
  }

  /** Adds bytes that the caller must fill. It may replace `bytes`. @returns where they begin */
  extend(count: number): number {
    const at = this.length
    this.#lua.vm.charge(COST.byte + count * COST.copiedByte)
    this.length += count
    if (this.length > this.bytes.length) {
      if (!this.#lua.vm.hasRoomFor(this.length)) this.#lua.raise('not enough memory', 0)
      const larger = Buffer.allocUnsafeSlow(this.length * 2)
      this.bytes.copy(larger, 0, 0, at)
      this.bytes = larger
    }
    return at
  }

  byte(value: number): void {
    const at = this.extend(1)
    this.bytes[at] = value
  }

  /** For short texts. */
  text(text: string): void {
    const at = this.extend(text.length)
    for (let i = 0; i < text.length; i += 1) this.bytes[at + i] = text.charCodeAt(i)
  }

  /** Bytes of the engine's memory. */
  slice(from: number, to: number): void {
    const at = this.extend(to - from)
    copy(this.#lua.vm.bytes, from, to, this.bytes, at)
  }

  /** A float of 4 or 8 bytes. Every NaN is written as the one that x64 makes of 0/0. */
  float(value: number, size: number, isLittleEndian: boolean): void {
    const at = this.extend(size)
    if (Number.isNaN(value))
      this.bytes.write(size === 4 ? 'ffc00000' : 'fff8000000000000', at, 'hex')
    else if (size === 4) this.bytes.writeFloatBE(value, at)
    else this.bytes.writeDoubleBE(value, at)
    if (isLittleEndian) this.bytes.subarray(at, at + size).reverse()
  }

  /** Pushes the string. @returns 1, the number of results */
  push(): number {
    this.#lua.pushBytes(this.bytes, 0, this.length)
    return 1
  }
}
