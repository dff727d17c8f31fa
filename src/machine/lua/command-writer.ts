// Turns the arguments of `redis.call` into a command in wire format, as the log has it.

import { Argv } from '../../base/argv.ts'
import { COST } from './limits.ts'
import { copy, type Stack, TYPE } from './stack.ts'

/** Commands share slabs, which are never written twice: a reply may point into its command. */
const SLAB_BYTES = 32 * 1024
/** `$`, the digits of a length, and two ends of lines. */
const FRAME_BYTES_MAX = 16
const NUMBER_BYTES_MAX = 32
/** Redis 7.0 prints a number with all digits that a double has. */
const PRECISION = 17

export class CommandWriter {
  readonly #argv = new Argv()
  #slab = Buffer.allocUnsafeSlow(0)
  #at = 0

  /** Takes all values from the stack. @returns null if one is no string and no number */
  take(lua: Stack): Argv | null {
    const count = lua.top
    let size = FRAME_BYTES_MAX
    for (let i = 1; i <= count; i += 1) {
      const type = lua.type(i)
      if (type !== TYPE.string && type !== TYPE.number) {
        lua.vm.charge(i * COST.byte)
        lua.pop(count)
        return null
      }
      size += FRAME_BYTES_MAX + (type === TYPE.string ? lua.length(i) : NUMBER_BYTES_MAX)
    }
    // The host copies the bytes here, and again where it stores them.
    lua.vm.charge(COST.command + count * COST.value + 4 * size * COST.copiedByte)
    if (this.#at + size > this.#slab.length) {
      this.#slab = Buffer.allocUnsafeSlow(Math.max(size, SLAB_BYTES))
      this.#at = 0
    }
    const argv = this.#argv
    argv.reset(count)
    argv.buffer = this.#slab
    argv.isLasting = true
    argv.start = this.#at
    this.#head(0x2a, count)
    for (let i = 1; i <= count; i += 1) this.#argument(lua, i)
    argv.end = this.#at
    lua.pop(count)
    return argv
  }

  #argument(lua: Stack, index: number): void {
    const slab = this.#slab
    const text =
      lua.type(index) === TYPE.number ? lua.numberText(lua.number(index), PRECISION) : null
    const length = text === null ? lua.length(index) : text.length
    this.#head(0x24, length)
    const at = this.#at
    if (text === null) {
      const from = lua.start(index)
      copy(lua.vm.bytes, from, from + length, slab, at)
    } else for (let i = 0; i < length; i += 1) slab[at + i] = text.charCodeAt(i)
    this.#argv.push(at, at + length)
    this.#endLine(at + length)
  }

  #head(mark: number, value: number): void {
    const slab = this.#slab
    slab[this.#at] = mark
    let end = this.#at + 2
    for (let rest = value; rest >= 10; rest = (rest / 10) | 0) end += 1
    for (let at = end - 1, rest = value; at > this.#at; at -= 1, rest = (rest / 10) | 0) {
      slab[at] = 0x30 + (rest % 10)
    }
    this.#endLine(end)
  }

  #endLine(at: number): void {
    this.#slab[at] = 0x0d
    this.#slab[at + 1] = 0x0a
    this.#at = at + 2
  }
}
