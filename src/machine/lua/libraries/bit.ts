// The library `bit`: operations on 32-bit integers, as in LuaBitOp.

import { COST } from '../limits.ts'
import type { HostFunction, Library, Stack } from '../stack.ts'

/** The sum with it has the rounded integer in its lowest bits. */
const ROUNDER = 2 ** 52 + 2 ** 51
const sum = new DataView(new ArrayBuffer(8))

function bits(lua: Stack, index: number): number {
  const value = lua.checkNumber(index)
  if (Number.isNaN(value)) return 0
  sum.setFloat64(0, value + ROUNDER)
  return sum.getInt32(4)
}

function result(lua: Stack, value: number): number {
  lua.pushNumber(value | 0)
  return 1
}

const unary =
  (op: (a: number) => number): HostFunction =>
  lua =>
    result(lua, op(bits(lua, 1)))
const shift =
  (op: (a: number, by: number) => number): HostFunction =>
  lua =>
    result(lua, op(bits(lua, 1), bits(lua, 2) & 31))
const fold =
  (op: (a: number, b: number) => number): HostFunction =>
  lua => {
    lua.vm.charge(lua.top * COST.value)
    let value = bits(lua, 1)
    for (let i = lua.top; i > 1; i -= 1) value = op(value, bits(lua, i))
    return result(lua, value)
  }

export const BIT: Library = {
  tobit: unary(a => a),
  bnot: unary(a => ~a),
  band: fold((a, b) => a & b),
  bor: fold((a, b) => a | b),
  bxor: fold((a, b) => a ^ b),
  lshift: shift((a, by) => a << by),
  rshift: shift((a, by) => a >>> by),
  arshift: shift((a, by) => a >> by),
  rol: shift((a, by) => (a << by) | (a >>> (32 - by))),
  ror: shift((a, by) => (a << (32 - by)) | (a >>> by)),
  bswap: unary(a => (a >>> 24) | ((a >>> 8) & 0xff00) | ((a & 0xff00) << 8) | (a << 24)),
  tohex: lua => {
    lua.vm.charge(4 * COST.value)
    const all = (bits(lua, 1) >>> 0).toString(16).padStart(8, '0')
    const count = lua.top < 2 ? 8 : bits(lua, 2)
    const digits = all.slice(8 - Math.min(Math.abs(count), 8))
    lua.pushText(count < 0 ? digits.toUpperCase() : digits)
    return 1
  },
}
