// `cmsgpack.pack`: values of Lua as MessagePack, with the choices that Redis makes.

import { COST } from '../limits.ts'
import { inSteps, type NestedSteps } from '../nested-steps.ts'
import { Output } from '../output.ts'
import { type Stack, TYPE } from '../stack.ts'

/** Deeper tables are written as nil, which also ends cycles. */
const DEPTH_MAX = 16
const [NIL, FALSE, TRUE] = [0xc0, 0xc2, 0xc3]
/** The first byte of a family. Each next one has a field of twice the size. */
const [FLOAT_32, UINT_8, INT_8, STRING_8, ARRAY_16, MAP_16] = [0xca, 0xcc, 0xd0, 0xd9, 0xdc, 0xde]
/** The first byte, to which a small length is added. */
const [SHORT_MAP, SHORT_ARRAY, SHORT_STRING] = [0x80, 0x90, 0xa0]

export function pack(lua: Stack): number {
  return inSteps(lua, () => packAll(lua))
}

function* packAll(lua: Stack): NestedSteps {
  const count = lua.top
  if (count === 0) lua.raiseArgument(0, 'MessagePack pack needs input.')
  if (!lua.reserve(count)) lua.raiseArgument(0, 'Too many arguments for MessagePack pack.')
  const out = new Output(lua)
  for (let i = 1; i <= count; i += 1) {
    lua.pushCopy(i)
    const table = popValue(lua, out, 0)
    if (table !== null) yield table
  }
  out.push()
}

/** @returns the steps that do it, if the value is a table */
function popValue(lua: Stack, out: Output, depth: number): NestedSteps | null {
  lua.vm.charge(COST.value)
  const type = lua.type(-1)
  if (type === TYPE.string) {
    const length = lua.length(-1)
    if (length < 32) out.byte(SHORT_STRING + length)
    else writeUnsigned(out, STRING_8, length)
    out.slice(lua.start(-1), lua.start(-1) + length)
  } else if (type === TYPE.number) writeNumber(lua, out, lua.number(-1))
  else if (type === TYPE.boolean) out.byte(lua.isTrue(-1) ? TRUE : FALSE)
  else if (type === TYPE.table && depth < DEPTH_MAX) return popTable(lua, out, depth + 1)
  else out.byte(NIL)
  lua.pop(1)
  return null
}

function writeField(out: Output, mark: number, value: number, size: number): void {
  out.byte(mark)
  const at = out.extend(size)
  if (size === 8) out.bytes.writeBigInt64BE(BigInt(value), at)
  else for (let i = 0; i < size; i += 1) out.bytes[at + i] = value >> (8 * (size - 1 - i))
}

function writeUnsigned(out: Output, family: number, value: number): void {
  const step = value < 2 ** 8 ? 0 : value < 2 ** 16 ? 1 : value < 2 ** 32 ? 2 : 3
  writeField(out, family + step, value, 1 << step)
}

function writeNumber(lua: Stack, out: Output, value: number): void {
  if (value !== (value | 0)) lua.vm.charge(4 * COST.value)
  if (!Number.isInteger(value) || value >= 2 ** 63 || value < -(2 ** 63)) {
    const isShort = Math.fround(value) === value
    out.byte(isShort ? FLOAT_32 : FLOAT_32 + 1)
    out.float(value, isShort ? 4 : 8, false)
  } else if (value >= 128) writeUnsigned(out, UINT_8, value)
  else if (value >= -32) out.byte(value & 0xff)
  else {
    const step = value >= -(2 ** 7) ? 0 : value >= -(2 ** 15) ? 1 : value >= -(2 ** 31) ? 2 : 3
    writeField(out, INT_8 + step, value, 1 << step)
  }
}

function* popTable(lua: Stack, out: Output, depth: number): NestedSteps {
  if (!lua.reserve(4)) lua.raise('stack overflow (in function mp_encode_lua_table)')
  let count = 0
  let last = 0
  for (lua.pushNil(); lua.next(); lua.pop(1)) {
    const key = lua.type(-2) === TYPE.number ? lua.number(-2) : 0
    last = Number.isInteger(key) && key > 0 ? Math.max(last, key) : Number.POSITIVE_INFINITY
    count += 1
    if (lua.mustPause) yield null
  }
  const isArray = last === count
  const family = isArray ? ARRAY_16 : MAP_16
  if (count < 16) out.byte((isArray ? SHORT_ARRAY : SHORT_MAP) + count)
  else if (count < 2 ** 16) writeField(out, family, count, 2)
  else writeField(out, family + 1, count, 4)
  if (!isArray) lua.pushNil()
  for (let i = 1; isArray ? i <= count : lua.next(); i += 1) {
    if (isArray) lua.pushItem(-1, i)
    else {
      lua.pushCopy(-2)
      const key = popValue(lua, out, depth)
      if (key !== null) yield key
    }
    const table = popValue(lua, out, depth)
    if (table !== null) yield table
    if (lua.mustPause) yield null
  }
  lua.pop(1)
}
