// Turns the arguments of `redis.call` into a command in wire format, as the log has it.

import { Argv } from '../../base/argv.ts'
import { STRING, VALUE } from './layout.ts'
import { COST } from './limits.ts'
import { type Stack, TYPE } from './stack.ts'

/** Commands share slabs, which are never written twice: a reply may point into its command. */
const SLAB_BYTES = 32 * 1024
/** `$`, the digits of a length, and two ends of lines. */
const FRAME_BYTES_MAX = 16
const NUMBER_BYTES_MAX = 32
/** Below UNDO_LEVEL a number has all digits of a double, as in Redis 7.0. */
const PRECISION = 17
/** Longer strings are copied by the runtime. */
const LOOP_BYTES_MAX = 256
const STAR = 0x2a
const DOLLAR = 0x24
const ZERO = 0x30
/** As a little-endian number. */
const CRLF = 0x0a0d

type Slab = { readonly bytes: Buffer; readonly view: DataView }

function slabOf(size: number): Slab {
  const bytes = Buffer.allocUnsafeSlow(size)
  return { bytes, view: new DataView(bytes.buffer, bytes.byteOffset, size) }
}

export class CommandWriter {
  readonly #argv = new Argv()
  #slab = slabOf(0)
  #at = 0

  /**
   * Takes all values from the stack. It reads them in the memory, since this runs for each word of each command.
   *
   * @returns null if one is no string and no number
   */
  take(lua: Stack, hasShortNumbers: boolean): Argv | null {
    const count = lua.top
    const first = lua.slot(1)
    const end = first + count * VALUE.bytes
    const { ints, doubles, bytes: memory } = lua.vm
    let size = FRAME_BYTES_MAX * (count + 1)
    for (let slot = first; slot < end; slot += VALUE.bytes) {
      const type = ints[(slot + VALUE.type) >> 2]
      if (type === TYPE.string)
        size += ints[((ints[slot >> 2] as number) + STRING.length) >> 2] as number
      else if (type === TYPE.number) size += NUMBER_BYTES_MAX
      else {
        lua.vm.charge(((slot - first) / VALUE.bytes + 1) * COST.byte)
        lua.pop(count)
        return null
      }
    }
    // The host copies the bytes here, and again where it stores them.
    lua.vm.charge(COST.command + count * COST.value + 4 * size * COST.copiedByte)
    if (this.#at + size > this.#slab.bytes.length) {
      this.#slab = slabOf(Math.max(size, SLAB_BYTES))
      this.#at = 0
    }
    const { bytes, view } = this.#slab
    const argv = this.#argv
    argv.reset(count)
    argv.buffer = bytes
    argv.isLasting = true
    argv.start = this.#at
    let at = writeHead(view, this.#at, STAR, count)
    for (let slot = first; slot < end; slot += VALUE.bytes) {
      let length: number
      if (ints[(slot + VALUE.type) >> 2] === TYPE.number) {
        const value = doubles[slot >> 3] as number
        const text = hasShortNumbers ? lua.shortText(value) : lua.numberText(value, PRECISION)
        length = text.length
        at = writeHead(view, at, DOLLAR, length)
        for (let i = 0; i < length; i += 1) bytes[at + i] = text.charCodeAt(i)
      } else {
        const string = ints[slot >> 2] as number
        const from = string + STRING.bytes
        length = ints[(string + STRING.length) >> 2] as number
        at = writeHead(view, at, DOLLAR, length)
        if (length > LOOP_BYTES_MAX) memory.copy(bytes, at, from, from + length)
        else copyWords(ints, from, length, view, at)
      }
      argv.push(at, at + length)
      view.setUint16(at + length, CRLF, true)
      at += length + 2
    }
    argv.end = at
    this.#at = at
    lua.pop(count)
    return argv
  }
}

/** Copies four bytes at a time, and so up to three too many. The bytes of a Lua string begin at a multiple of four. */
function copyWords(
  ints: Int32Array,
  from: number,
  length: number,
  view: DataView,
  at: number,
): void {
  for (let i = 0; i < length; i += 4) view.setInt32(at + i, ints[(from + i) >> 2] as number, true)
}

/** Writes a line such as `$12`. @returns where it ends */
function writeHead(view: DataView, at: number, mark: number, value: number): number {
  if (value < 10) {
    view.setInt32(at, mark | ((ZERO + value) << 8) | (CRLF << 16), true)
    return at + 4
  }
  view.setUint8(at, mark)
  let end = at + 3
  for (let rest = value; rest >= 100; rest = (rest / 10) | 0) end += 1
  for (let i = end - 1, rest = value; i > at; i -= 1, rest = (rest / 10) | 0)
    view.setUint8(i, ZERO + (rest % 10))
  view.setUint16(end, CRLF, true)
  return end + 2
}
