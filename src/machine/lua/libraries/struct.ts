// The library `struct`, with the sizes that C has on a 64-bit machine.

import { COST } from '../limits.ts'
import { toUint64 } from '../number-text.ts'
import { Output } from '../output.ts'
import type { Library, Stack } from '../stack.ts'

const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
}
const INTEGERS = 'bBhHlLTiI'
const INTEGER_BYTES_MAX = 32
const ALIGNMENT_MAX = 8
const INT_MAX = 2 ** 31 - 1
const OPTION_COST = 8 * COST.value

/** Walks through the format in the first argument. */
class Format {
  option = ''
  size = 0
  isLittleEndian = true
  #alignment = 1
  #at = 0
  readonly #text: string
  readonly #lua: Stack

  constructor(lua: Stack) {
    this.#lua = lua
    this.#text = lua.cText(1)
    lua.vm.charge(this.#text.length * COST.byte)
  }

  next(): boolean {
    if (this.#at === this.#text.length) return false
    this.#lua.vm.charge(OPTION_COST)
    this.option = this.#text[this.#at++] as string
    if (this.option === 'c') this.size = this.#number(1)
    else if (this.option === 'i' || this.option === 'I') {
      this.size = this.#number(4)
      if (this.size > INTEGER_BYTES_MAX) {
        this.#lua.raise(`integral size ${this.size} is larger than limit of ${INTEGER_BYTES_MAX}`)
      }
    } else this.size = SIZES[this.option] ?? 0
    return true
  }

  /** Bytes of padding before the value, if that would begin at `position`. */
  padding(position: number): number {
    if (this.size === 0 || this.option === 'c') return 0
    const size = Math.min(this.size, this.#alignment)
    return (size - (position & (size - 1))) & (size - 1)
  }

  /** Takes an option that stands for no value. */
  control(): void {
    if (this.option === '<' || this.option === '>') this.isLittleEndian = this.option === '<'
    else if (this.option === '!') {
      const bytes = this.#number(ALIGNMENT_MAX)
      if (bytes === 0 || (bytes & (bytes - 1)) !== 0)
        this.#lua.raise(`alignment ${bytes} is not a power of 2`)
      this.#alignment = bytes
    } else if (this.option !== ' ')
      this.#lua.raiseArgument(1, `invalid format option '${this.option}'`)
  }

  /** Where the byte of an integer is that has the weight 256^i. */
  place(i: number): number {
    return this.isLittleEndian ? i : this.size - 1 - i
  }

  #number(absent: number): number {
    let value: number | null = null
    for (;;) {
      const digit = this.#text.charCodeAt(this.#at) - 0x30
      if (!(digit >= 0 && digit <= 9)) return value ?? absent
      value = (value ?? 0) * 10 + digit
      if (value > INT_MAX) this.#lua.raise('integral size overflow')
      this.#at += 1
    }
  }
}

function pack(lua: Stack): number {
  const format = new Format(lua)
  const out = new Output(lua)
  // As in Redis, the first missing argument is reported as nil.
  lua.pushNil()
  let index = 2
  while (format.next()) {
    const { option, size } = format
    for (let padding = format.padding(out.length); padding > 0; padding -= 1) out.byte(0)
    if (INTEGERS.includes(option)) {
      lua.vm.charge(size * COST.value)
      let value = toUint64(lua.checkNumber(index++))
      const at = out.extend(size)
      for (let i = 0; i < size; i += 1, value >>= 8n)
        out.bytes[at + format.place(i)] = Number(value & 0xffn)
    } else if (option === 'x') out.byte(0)
    else if (option === 'f' || option === 'd')
      out.float(lua.checkNumber(index++), size, format.isLittleEndian)
    else if (option === 'c' || option === 's') {
      const from = lua.checkString(index)
      const length = lua.length(index++)
      if (length < size) lua.raiseArgument(index, 'string too short')
      out.slice(from, from + (size || length))
      if (option === 's') out.byte(0)
    } else format.control()
  }
  return out.push()
}

function unpack(lua: Stack): number {
  const format = new Format(lua)
  const start = lua.checkString(2)
  const length = lua.length(2)
  let position = lua.checkInt(3, 1) - 1
  if (position === -1) lua.raiseArgument(3, 'offset must be 1 or greater')
  const before = lua.top
  const need = (size: number) => {
    if (!(size >= 0 && position >= 0 && position + size <= length))
      lua.raiseArgument(2, 'data string too short')
  }
  while (format.next()) {
    let { option, size } = format
    need(0)
    position += format.padding(position)
    need(size)
    if (!lua.reserve(2)) lua.raise('stack overflow (too many results)')
    const at = start + position
    if (INTEGERS.includes(option)) lua.pushNumber(readInteger(lua, at, format))
    else if (option === 'f' || option === 'd') lua.pushNumber(readFloat(lua.vm.bytes, at, format))
    else if (option === 'c') {
      if (size === 0) {
        if (lua.top === before || !lua.c.lua_isnumber(lua.state, -1))
          lua.raise("format 'c0' needs a previous size")
        size = Math.trunc(lua.checkNumber(-1))
        lua.pop(1)
        need(size)
      }
      lua.pushSlice(at, size)
    } else if (option === 's') {
      // A zero follows every string of Lua.
      size = lua.vm.bytes.indexOf(0, at) - at + 1
      lua.vm.charge(size * COST.copiedByte)
      if (position + size > length) lua.raise('unfinished string in data')
      lua.pushSlice(at, size - 1)
    } else if (option !== 'x') format.control()
    position += size
  }
  lua.pushNumber(position + 1)
  return lua.top - before
}

function readInteger(lua: Stack, at: number, format: Format): number {
  const size = Math.min(format.size, 8)
  lua.vm.charge(size * COST.value)
  let value = 0n
  for (let i = size - 1; i >= 0; i -= 1)
    value = (value << 8n) | BigInt(lua.vm.bytes[at + format.place(i)] as number)
  const isSigned = format.option >= 'a'
  return Number(isSigned ? BigInt.asIntN(size * 8, value) : value)
}

function readFloat(bytes: Buffer, at: number, { size, isLittleEndian }: Format): number {
  if (size === 4) return isLittleEndian ? bytes.readFloatLE(at) : bytes.readFloatBE(at)
  return isLittleEndian ? bytes.readDoubleLE(at) : bytes.readDoubleBE(at)
}

function size(lua: Stack): number {
  const format = new Format(lua)
  let total = 0
  while (format.next()) {
    total += format.padding(total)
    if (format.option === 's') lua.raiseArgument(1, "option 's' has no fixed size")
    if (format.option === 'c' && format.size === 0)
      lua.raiseArgument(1, "option 'c0' has no fixed size")
    if (!/[a-z\d]/i.test(format.option)) format.control()
    total += format.size
  }
  lua.pushNumber(total)
  return 1
}

export const STRUCT: Library = { pack, unpack, size }
