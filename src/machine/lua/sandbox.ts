// Builds all that a script sees. Nothing here may depend on the machine: the result is the first image.

import { wrap } from './from-reply.ts'
import { ADDRESS, FRAME } from './layout.ts'
import { baseLibrary, original } from './libraries/base.ts'
import { BIT } from './libraries/bit.ts'
import { formatWith } from './libraries/format.ts'
import { pushJson } from './libraries/json.ts'
import { pack } from './libraries/msgpack-pack.ts'
import { UNPACKERS } from './libraries/msgpack-unpack.ts'
import { randomLibrary } from './libraries/random.ts'
import { pushRedis } from './libraries/redis.ts'
import { STRUCT } from './libraries/struct.ts'
import type { LuaPort } from './port.ts'
import type { CurrentRun } from './run.ts'
import { GLOBALS, type Library, type Stack, TYPE } from './stack.ts'

/** `newproxy` is the only way to a finalizer, which runs Lua inside the collector (CVE-2024-46981). */
const REMOVED = ['dofile', 'loadfile', 'print', 'newproxy']
const SOURCE_BYTES_MAX = 256

/** Makes the state, and leaves the error handler of all runs as the only value on its stack. */
export function openSandbox(
  lua: Stack,
  current: CurrentRun,
  port: LuaPort,
  hasServerAlias: () => boolean,
): void {
  const { c } = lua
  c.__wasm_call_ctors()
  lua.state = c.luaL_newstate()
  for (const open of [c.luaopen_base, c.luaopen_table, c.luaopen_string, c.luaopen_math]) {
    c.lua_pushcclosure(lua.state, lua.vm.addFunction(open), 0)
    lua.call(0, 0)
  }
  const extend = (name: string, library: () => Library, removed: readonly string[] = []) => {
    if (lua.pushField(GLOBALS, name) === TYPE.nil) {
      lua.pop(1)
      lua.pushTable()
    }
    lua.setFunctions(library())
    for (const field of removed) {
      lua.pushNil()
      lua.setField(-2, field)
    }
    lua.setField(GLOBALS, name)
  }
  extend('_G', () => baseLibrary(lua), REMOVED)
  extend('string', () => ({ format: formatWith(original(lua, -1, 'format')) }))
  extend('math', () => randomLibrary(current))
  extend('os', () => ({ clock }))
  extend('bit', () => BIT)
  extend('struct', () => STRUCT)
  extend('cmsgpack', () => ({ pack, ...UNPACKERS }))
  lua.pushField(GLOBALS, 'cmsgpack')
  lua.setConstants({ _NAME: 'cmsgpack', _VERSION: 'lua-cmsgpack 0.4.0' })
  lua.pop(1)
  pushJson(lua, current)
  lua.setField(GLOBALS, 'cjson')
  pushRedis(lua, current, port)
  lua.setField(GLOBALS, 'redis')

  lua.pushTable()
  lua.setFunctions({ __index: () => missingGlobal(lua, hasServerAlias()) })
  c.lua_setmetatable(lua.state, GLOBALS)
  lua.pushCopy(GLOBALS)
  popProtected(lua)
  lua.pushText('')
  c.lua_getmetatable(lua.state, -1)
  popProtected(lua)
  lua.pop(1)
  // They get their places now, so that the globals need not grow in each run.
  lua.setReadOnly(GLOBALS, false)
  for (const name of ['KEYS', 'ARGV']) {
    lua.pushBoolean(false)
    lua.setField(GLOBALS, name)
  }
  lua.pushFunction(() => handleError(lua, current))
}

function clock(lua: Stack): number {
  lua.pushNumber(0)
  return 1
}

/** `server` is no real global: one more would change the memory and work of scripts at earlier levels. */
function missingGlobal(lua: Stack, hasServerAlias: boolean): number {
  if (!lua.isText(2))
    lua.raise('Second argument to luaProtectedTableError must be a string or number')
  const name = lua.cText(2)
  const isAlias = hasServerAlias && name === 'server' && lua.type(1) === TYPE.table
  if (isAlias && lua.pushField(1, 'redis') === TYPE.table) return 1
  return lua.raise(`Script attempted to access nonexistent global variable '${name}'`)
}

/** Makes the value on top read-only if it is a table, with all tables in it and its metatable. */
function popProtected(lua: Stack): void {
  if (lua.type(-1) === TYPE.table && !lua.isReadOnly(-1)) {
    lua.setReadOnly(-1, true)
    lua.reserve(3)
    for (lua.pushNil(); lua.next();) popProtected(lua)
    if (lua.c.lua_getmetatable(lua.state, -1)) popProtected(lua)
  }
  lua.pop(1)
}

/** Notes the place of an error that no `pcall` catches, and makes a table with the field `err` of it. */
function handleError(lua: Stack, current: CurrentRun): number {
  const place = placeAt(lua, 1, false) ?? placeAt(lua, 2, true)
  if (lua.type(1) !== TYPE.table) {
    lua.pushText('ERR ')
    lua.pushField(GLOBALS, 'tostring')
    lua.pushCopy(1)
    lua.call(1, 1)
    lua.c.lua_concat(lua.state, 2)
    wrap(lua, 'err')
  }
  current().place = place
  return 1
}

/** @returns source and line of the function at a level of the call stack, or null */
function placeAt(lua: Stack, level: number, mayBeC: boolean): string | null {
  if (!lua.c.lua_getstack(lua.state, level, ADDRESS.frame)) return null
  lua.c.lua_getinfo(lua.state, lua.cString('Sl'), ADDRESS.frame)
  const { bytes, ints } = lua.vm
  const field = (offset: number) => ints[(ADDRESS.frame + offset) >> 2] as number
  const text = (from: number) =>
    bytes.toString('utf8', from, Math.min(bytes.indexOf(0, from), from + SOURCE_BYTES_MAX))
  if (!mayBeC && text(field(FRAME.what)) === 'C') return null
  return `${text(field(FRAME.source)).replace(/[\r\n]/g, ' ')}:${field(FRAME.line)}`
}
