// `cmsgpack.unpack` and its relatives. As in Redis, the types `bin` and `ext` are refused.

import { COST } from '../limits.ts'
import { inSteps, type NestedSteps } from '../nested-steps.ts'
import type { HostFunction, Library, Stack } from '../stack.ts'

export const UNPACKERS: Library = {
  unpack: unpacker(lua => unpack(lua, 0, 0)),
  unpack_one: unpacker(lua => unpack(lua, 1, lua.checkInt(2, 0))),
  unpack_limit: unpacker(lua => unpack(lua, lua.checkInt(2), lua.checkInt(3, 0))),
}

/** The results are all values above the input. */
function unpacker(begin: (lua: Stack) => NestedSteps): HostFunction {
  return lua =>
    inSteps(
      lua,
      () => begin(lua),
      () => lua.top - 1,
    )
}

/** With a limit or an offset, the first result is the next offset, or -1 at the end. */
function* unpack(lua: Stack, limit: number, offset: number): NestedSteps {
  const start = lua.checkString(1)
  const length = lua.length(1)
  if (offset < 0 || limit < 0)
    lua.raise(`Invalid request to unpack with offset of ${offset} and limit of ${length}.`)
  if (offset > length) lua.raise(`Start offset ${offset} greater than input length ${length}.`)
  const isAll = limit === 0 && offset === 0
  const decoder = new Decoder(lua, start + offset, start + length)
  lua.pop(lua.top - 1)
  for (let count = 0; decoder.left > 0 && (isAll || count < limit); count += 1) {
    const table = decoder.push(0)
    if (table !== null) yield table
  }
  if (!isAll) {
    lua.pushNumber(decoder.left === 0 ? -1 : length - decoder.left)
    lua.c.lua_insert(lua.state, 2)
  }
}

class Decoder {
  readonly #lua: Stack
  readonly #end: number
  #at: number

  constructor(lua: Stack, from: number, to: number) {
    this.#lua = lua
    this.#at = from
    this.#end = to
  }

  get left(): number {
    return this.#end - this.#at
  }

  /** @returns the steps that do it, if the value is a table */
  push(depth: number): NestedSteps | null {
    const lua = this.#lua
    lua.vm.charge(COST.value)
    if (depth === 0) this.#reserve(depth)
    const mark = this.#unsigned(1)
    if (mark < 0x80) lua.pushNumber(mark)
    else if (mark < 0x90) return this.#map(mark & 0xf, depth)
    else if (mark < 0xa0) return this.#array(mark & 0xf, depth)
    else if (mark < 0xc0) this.#string(mark & 0x1f)
    else if (mark >= 0xe0) lua.pushNumber(mark - 0x100)
    else if (mark === 0xc0) lua.pushNil()
    else if (mark === 0xc2 || mark === 0xc3) lua.pushBoolean(mark === 0xc3)
    else if (mark >= 0xca && mark <= 0xd3) lua.pushNumber(this.#number(mark))
    else if (mark >= 0xde) return this.#map(this.#unsigned(2 << (mark - 0xde)), depth)
    else if (mark >= 0xdc) return this.#array(this.#unsigned(2 << (mark - 0xdc)), depth)
    else if (mark >= 0xd9) this.#string(this.#unsigned(1 << (mark - 0xd9)))
    else lua.raise('Bad data format in input.')
    return null
  }

  #reserve(depth: number): void {
    if (this.#lua.mayNest(depth) && this.#lua.reserve(4)) return
    this.#lua.raise(
      'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
    )
  }

  /** @returns where the bytes begin */
  #take(count: number): number {
    if (count > this.left) this.#lua.raise('Missing bytes in input.')
    this.#at += count
    return this.#at - count
  }

  #unsigned(size: number): number {
    const { bytes } = this.#lua.vm
    let value = 0
    for (let at = this.#take(size); at < this.#at; at += 1)
      value = value * 256 + (bytes[at] as number)
    return value
  }

  #number(mark: number): number {
    const { bytes } = this.#lua.vm
    if (mark === 0xca) return bytes.readFloatBE(this.#take(4))
    if (mark === 0xcb) return bytes.readDoubleBE(this.#take(8))
    const size = 1 << (mark & 3)
    if (size < 8)
      return mark < 0xd0 ? this.#unsigned(size) : bytes.readIntBE(this.#take(size), size)
    // Redis reads both kinds of 64 bits with a sign.
    const at = this.#take(8)
    return bytes.readInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4)
  }

  #string(length: number): void {
    this.#lua.pushSlice(this.#take(length), length)
  }

  *#array(count: number, depth: number): NestedSteps {
    this.#reserve(depth)
    this.#lua.pushTable()
    for (let i = 1; i <= count; i += 1) {
      const table = this.push(depth + 1)
      if (table !== null) yield table
      if (this.#lua.mustPause) yield null
      this.#lua.setItem(i)
    }
  }

  *#map(count: number, depth: number): NestedSteps {
    this.#reserve(depth)
    this.#lua.pushTable()
    for (let i = 0; i < count; i += 1) {
      const key = this.push(depth + 1)
      if (key !== null) yield key
      const table = this.push(depth + 1)
      if (table !== null) yield table
      if (this.#lua.mustPause) yield null
      this.#lua.setPair()
    }
  }
}
