// Runs the top level of a library, which registers its functions.
//
// As in Redis, its only global is a small `redis`. So it reaches no command and no random number, and the state that it
// leaves depends on the text alone.

import { type ErrorReply, fail } from '../replies/reply.ts'
import { CONSTANTS } from './libraries/redis.ts'
import { flawOfName, type RegisteredFunction } from './library.ts'
import { COST, LIBRARY_BYTES_MAX, LIBRARY_FUNCTIONS_MAX } from './limits.ts'
import { FLAGS, type ScriptFlag } from './shebang.ts'
import { GLOBALS, type Stack, TYPE, UPVALUE } from './stack.ts'
import { lineAt } from './to-reply.ts'

const REGISTER = 'redis.register_function'
/** Where `#register` has the arguments of both forms. */
const ARG = { name: 1, callback: 2, description: 3, flags: 4 } as const
/** By the name of an argument in a table: its place, and what it must be. */
const NAMED: ReadonlyMap<string, readonly [place: number, type: number, error: string]> = new Map([
  [
    'function_name',
    [ARG.name, TYPE.string, `function_name argument given to ${REGISTER} must be a string`],
  ],
  [
    'callback',
    [ARG.callback, TYPE.function, `callback argument given to ${REGISTER} must be a function`],
  ],
  [
    'description',
    [ARG.description, TYPE.string, `description argument given to ${REGISTER} must be a string`],
  ],
  [
    'flags',
    [
      ARG.flags,
      TYPE.table,
      `flags argument to ${REGISTER} must be a table representing function flags`,
    ],
  ],
])
const SHOWN_CONSTANTS = Object.fromEntries(
  Object.entries(CONSTANTS).filter(([name]) => !name.startsWith('REPL_')),
)

export function notRegistered(reason: string): ErrorReply {
  return fail(`ERR Error registering functions: ERR ${reason}`)
}

export class LibraryLoader {
  readonly #lua: Stack
  readonly #pointers: { readonly register: number; readonly log: number }
  /** By name in lower case. Null: no library is loading. */
  #found: Map<string, RegisteredFunction> | null = null

  /** Allocates nothing in Lua, since that would change the work of every script. */
  constructor(lua: Stack) {
    this.#lua = lua
    this.#pointers = {
      register: lua.pointerTo(() => this.#register()),
      // Each node runs the top level whenever its cache lacks the library, so lines would repeat at random.
      log: lua.pointerTo(() => 0),
    }
  }

  /** Replaces the compiled library on top by a table of its callbacks by name. After an error the state is unusable. */
  load(): readonly RegisteredFunction[] | ErrorReply {
    const lua = this.#lua
    const chunk = lua.top
    const [callbacks, hidden] = [chunk + 1, chunk + 2]
    lua.pushTable()
    this.#hideGlobals()
    this.#pushRedis(callbacks)
    lua.setField(GLOBALS, 'redis')
    lua.setReadOnly(GLOBALS, true)
    const found = new Map<string, RegisteredFunction>()
    this.#found = found
    try {
      lua.pushCopy(chunk)
      const isDone = lua.tryCall(0, 0, 0)
      if (lua.vm.heapEnd > LIBRARY_BYTES_MAX || (!isDone && lua.vm.hasMetLimit))
        return notRegistered(`the library takes more than ${LIBRARY_BYTES_MAX} bytes of memory`)
      if (!isDone) return notRegistered(lua.isText(-1) ? lineAt(lua, -1) : 'unknown error')
    } finally {
      this.#found = null
    }
    if (found.size === 0) return fail('ERR No functions registered')
    this.#showGlobals(hidden)
    lua.pop(1)
    lua.c.lua_remove(lua.state, chunk)
    return [...found.values()]
  }

  /** Moves all globals to a new table on top. */
  #hideGlobals(): void {
    const lua = this.#lua
    lua.pushTable()
    const hidden = lua.top
    lua.pushCopy(GLOBALS)
    for (lua.pushNil(); lua.next();) {
      this.#setUnderKey(hidden)
      lua.pushNil()
      this.#setUnderKey(GLOBALS)
    }
    lua.pop(1)
  }

  /** @param hidden is on top */
  #showGlobals(hidden: number): void {
    const lua = this.#lua
    lua.setReadOnly(GLOBALS, false)
    for (const name of ['KEYS', 'ARGV']) {
      lua.pushNil()
      lua.setField(hidden, name)
    }
    for (lua.pushNil(); lua.next();) this.#setUnderKey(GLOBALS)
    lua.setReadOnly(GLOBALS, true)
  }

  /** Pops a value into `table`. Its key is under it, and stays. */
  #setUnderKey(table: number): void {
    const lua = this.#lua
    lua.pushCopy(-2)
    lua.c.lua_insert(lua.state, -2)
    lua.c.lua_rawset(lua.state, table)
  }

  #pushRedis(callbacks: number): void {
    const lua = this.#lua
    lua.pushTable()
    lua.pushCopy(callbacks)
    lua.c.lua_pushcclosure(lua.state, this.#pointers.register, 1)
    lua.setField(-2, 'register_function')
    lua.c.lua_pushcclosure(lua.state, this.#pointers.log, 0)
    lua.setField(-2, 'log')
    lua.setConstants(SHOWN_CONSTANTS)
    // It refuses unknown names as the globals do.
    lua.c.lua_getmetatable(lua.state, GLOBALS)
    lua.c.lua_setmetatable(lua.state, -2)
    lua.setReadOnly(-1, true)
  }

  #register(): number {
    const lua = this.#lua
    const found =
      this.#found ?? refuse(lua, `${REGISTER} can only be called on FUNCTION LOAD command`)
    if (lua.top === 1) spreadNamed(lua)
    else checkPositional(lua)
    const name = lua.text(ARG.name)
    const flags = flagsOf(lua)
    const flaw = flawOfName(name)
    if (flaw !== null) refuse(lua, flaw)
    if (found.has(name.toLowerCase())) refuse(lua, 'Function already exists in the library')
    if (found.size >= LIBRARY_FUNCTIONS_MAX)
      refuse(lua, `a library may have at most ${LIBRARY_FUNCTIONS_MAX} functions`)
    const description = lua.isText(ARG.description) ? lua.text(ARG.description) : null
    found.set(name.toLowerCase(), { name, description, flags })
    lua.pushCopy(UPVALUE)
    lua.pushCopy(ARG.callback)
    lua.setField(-2, name)
    return 0
  }
}

function refuse(lua: Stack, text: string): never {
  return lua.raise(text, 0)
}

function checkPositional(lua: Stack): void {
  if (lua.top !== 2) refuse(lua, `wrong number of arguments to ${REGISTER}`)
  if (!lua.isText(ARG.name)) refuse(lua, `first argument to ${REGISTER} must be a string`)
  if (lua.type(ARG.callback) !== TYPE.function)
    refuse(lua, `second argument to ${REGISTER} must be a function`)
}

/** Puts the fields of the only argument at the places of ARG. */
function spreadNamed(lua: Stack): void {
  if (lua.type(1) !== TYPE.table)
    refuse(
      lua,
      `calling ${REGISTER} with a single argument is only applicable to Lua table (representing named arguments).`,
    )
  for (let i = 0; i < NAMED.size; i += 1) {
    lua.pushNil()
    lua.c.lua_insert(lua.state, 1)
  }
  for (lua.pushNil(); lua.next();) {
    if (!lua.isText(-2)) refuse(lua, `named argument key given to ${REGISTER} is not a string`)
    const key = lua.type(-2) === TYPE.string ? lua.text(-2).toLowerCase() : ''
    const [place, type, error] =
      NAMED.get(key) ?? refuse(lua, `unknown argument given to ${REGISTER}`)
    if (type === TYPE.string ? !lua.isText(-1) : lua.type(-1) !== type) refuse(lua, error)
    lua.c.lua_remove(lua.state, place)
    lua.c.lua_insert(lua.state, place)
  }
  if (!lua.isText(ARG.name)) refuse(lua, `${REGISTER} must get a function name argument`)
  if (lua.type(ARG.callback) === TYPE.nil) refuse(lua, `${REGISTER} must get a callback argument`)
}

function flagsOf(lua: Stack): readonly ScriptFlag[] {
  if (lua.type(ARG.flags) !== TYPE.table) return []
  const given = new Set<string>()
  for (let i = 1; lua.pushItem(ARG.flags, i) !== TYPE.nil; i += 1) {
    lua.vm.charge(COST.value)
    const name = lua.type(-1) === TYPE.string ? lua.text(-1).toLowerCase() : ''
    if (!FLAGS.some(flag => flag === name)) refuse(lua, 'unknown flag given')
    given.add(name)
    lua.pop(1)
  }
  return FLAGS.filter(flag => given.has(flag))
}
