// The functions of Lua's base library that Redis changes, or that are unsafe or wrong in this build.

import { COST } from '../limits.ts'
import {
  ALL_RESULTS,
  GLOBALS,
  type HostFunction,
  type Library,
  READ_ONLY,
  type Stack,
  TYPE,
} from '../stack.ts'

/** Lua's bound on the values of one C function. */
const RESULTS_MAX = 8000
const ESCAPE = 0x1b
/** Integers of so many digits are exact in a double. */
const EXACT_DIGITS = 15

/** The C function that is in a field of a table. It reads the arguments of the host function that calls it. */
export function original(lua: Stack, table: number, name: string): HostFunction {
  lua.pushField(table, name)
  const f = lua.c.__indirect_function_table.get(lua.c.lua_tocfunction(lua.state, -1))
  lua.pop(1)
  return () => f(lua.state)
}

export function baseLibrary(lua: Stack): Library {
  const [unpack, setmetatable, tonumber] = ['unpack', 'setmetatable', 'tonumber'].map(name =>
    original(lua, GLOBALS, name),
  ) as [HostFunction, HostFunction, HostFunction]
  return {
    pcall,
    load,
    loadstring: () => {
      lua.checkString(1)
      return compile(lua, 1, lua.type(2) <= TYPE.nil ? lua.start(1) : lua.checkString(2))
    },
    setmetatable: () => {
      if (lua.type(1) === TYPE.table && lua.isReadOnly(1)) lua.raise(READ_ONLY, 0)
      return setmetatable(lua)
    },
    // The count of the original overflows (CVE-2025-46817).
    unpack: () => {
      if (lua.top > 1) {
        lua.c.luaL_checktype(lua.state, 1, TYPE.table)
        const first = lua.checkInt(2, 1)
        const last = lua.checkInt(3, lua.c.lua_objlen(lua.state, 1))
        if (last - first >= RESULTS_MAX) lua.raise('too many results to unpack')
        lua.c.lua_settop(lua.state, 1)
        lua.pushNumber(first)
        lua.pushNumber(last)
      }
      return unpack(lua)
    },
    tonumber: () => {
      if (lua.top === 1) return pushDecimal(lua) ? 1 : tonumber(lua)
      const base = lua.checkInt(2, 10)
      return base === 10 ? tonumber(lua) : pushInBase(lua, base)
    },
  }
}

/** As in Redis, an error of a command is caught as its text. */
function pcall(lua: Stack): number {
  if (!lua.isRewinding) {
    lua.c.luaL_checkany(lua.state, 1)
    lua.vm.charge(4 * COST.crossing)
  }
  const isDone = lua.tryCallPausing(lua.top - 1, ALL_RESULTS, 0)
  if (lua.isUnwinding) return 0
  if (!isDone && lua.type(1) === TYPE.table) {
    lua.pushField(1, 'err')
    lua.c.lua_remove(lua.state, lua.isText(2) ? 1 : 2)
  }
  // The results may fill the stack, which has five spare slots.
  lua.pushBoolean(isDone)
  lua.c.lua_insert(lua.state, 1)
  return lua.top
}

/** Reads all pieces first: the parser of Lua 5.1 is not safe from a reader that collects garbage (CVE-2025-49844). */
function load(lua: Stack): number {
  if (lua.type(2) > TYPE.nil) lua.checkString(2)
  lua.c.luaL_checktype(lua.state, 1, TYPE.function)
  lua.c.lua_settop(lua.state, 2)
  if (lua.type(2) === TYPE.nil) {
    lua.pop(1)
    lua.pushText('=(load)')
  }
  let text = ''
  for (;;) {
    lua.pushCopy(1)
    lua.vm.charge(4 * COST.crossing)
    if (!lua.tryCall(0, 1, 0)) return refuse(lua)
    if (lua.type(-1) === TYPE.nil) break
    if (!lua.isText(-1)) {
      lua.c.luaL_where(lua.state, 1)
      lua.pushText('reader function must return a string')
      lua.c.lua_concat(lua.state, 2)
      return refuse(lua)
    }
    const piece = lua.text(-1)
    if (piece === '') break
    lua.vm.charge(piece.length * COST.byte)
    text += piece
    lua.pop(1)
  }
  lua.pushText(text)
  return compile(lua, lua.top, lua.start(2))
}

/** Returns nil and the error on top. */
function refuse(lua: Stack): number {
  lua.pushNil()
  lua.c.lua_insert(lua.state, -2)
  return 2
}

function compile(lua: Stack, index: number, name: number): number {
  return pushCompiled(lua, index, name) ? 1 : refuse(lua)
}

/**
 * Compiles a string on the stack. Bytecode is refused, since Lua does not verify it.
 *
 * @param name a C string
 * @returns false if an error was pushed instead of a function
 */
export function pushCompiled(lua: Stack, index: number, name: number): boolean {
  if (lua.vm.bytes[lua.start(index)] === ESCAPE) {
    lua.pushText('attempt to load a binary chunk')
    return false
  }
  return lua.c.luaL_loadbuffer(lua.state, lua.start(index), lua.length(index), name) === 0
}

/** The fast way for a string of digits, such as a time: the module's `strtod` computes with 128-bit floats. */
function pushDecimal(lua: Stack): boolean {
  if (lua.type(1) !== TYPE.string) return false
  const from = lua.start(1)
  const length = lua.length(1)
  if (length === 0 || length > EXACT_DIGITS) return false
  let value = 0
  for (let at = from; at < from + length; at += 1) {
    const digit = (lua.vm.bytes[at] as number) - 0x30
    if (digit < 0 || digit > 9) return false
    value = value * 10 + digit
  }
  lua.pushNumber(value)
  return true
}

/** `strtoul` with 64 bits. The module's has 32. */
function pushInBase(lua: Stack, base: number): number {
  const text = lua.cText(1)
  if (base < 2 || base > 36) lua.raiseArgument(2, 'base out of range')
  lua.vm.charge(COST.number + text.length * 2 * COST.value)
  const form =
    base === 16
      ? /^[\t-\r ]*([-+]?)(?:0x)?([\da-z]+)[\t-\r ]*$/i
      : /^[\t-\r ]*([-+]?)([\da-z]+)[\t-\r ]*$/i
  const [, sign, digits = '?'] = form.exec(text) ?? []
  const limit = 2n ** 64n
  let value = 0n
  for (const character of digits) {
    const digit = Number.parseInt(character, base)
    if (Number.isNaN(digit)) {
      lua.pushNil()
      return 1
    }
    if (value < limit) value = value * BigInt(base) + BigInt(digit)
  }
  lua.pushNumber(Number(value >= limit ? limit : BigInt.asUintN(64, sign === '-' ? -value : value)))
  return 1
}
