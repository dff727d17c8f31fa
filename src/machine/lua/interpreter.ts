// One instance of Lua with its libraries. It does one compilation or one run at a time.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { type ErrorReply, fail, type Reply } from '../replies/reply.ts'
import type { Image } from './image.ts'
import type { Instance } from './instance.ts'
import { pushCompiled } from './libraries/base.ts'
import type { RegisteredFunction } from './library.ts'
import { LibraryLoader, notRegistered } from './library-loader.ts'
import { COST, LIBRARY_WORK_MAX, RUN_WORK_MAX } from './limits.ts'
import { SPENT } from './pauses.ts'
import type { LuaPort, ScriptHost } from './port.ts'
import { LuaRun } from './run.ts'
import { openSandbox } from './sandbox.ts'
import { GLOBALS, Stack, TYPE } from './stack.ts'
import { lineAt, popReply } from './to-reply.ts'
import { type Module, wasm } from './webassembly.ts'

/** KEYS are `keyCount` arguments of `argv`, beginning with argument `from`. ARGV are all after them. */
export type ScriptInput = {
  readonly argv: Argv
  readonly from: number
  readonly keyCount: number
  /** The function of a library that gets them as its arguments. Absent: the text is a script. */
  readonly callee?: string | undefined
}

export type LoadedImage = {
  readonly image: Image
  readonly functions: readonly RegisteredFunction[]
}

/** The stack of an image has the function that calls `#task`, and its arguments: the error handler and the script. */
const HANDLER = 1
/** A library has the table of its callbacks in place of the script. */
const CALLBACKS = 2
/** The copy of a library's image counts as work beyond this size, since a short text can make a large one. */
const USUAL_IMAGE_BYTES = 1024 * 1024
const GC = { collect: 2, setPause: 6 } as const
/** The first collection of a run begins when the heap has grown to this, in percent. Most runs end before. */
const FIRST_PAUSE = 1000

export class Interpreter {
  readonly vm: Instance
  readonly #lua: Stack
  readonly #state: number
  /** Before any script. */
  readonly #image: Image
  readonly #loader: LibraryLoader
  #imageBytes = 0
  #hasServerAlias = false
  #run: LuaRun | null = null
  #sha = ''
  #input: ScriptInput | null = null
  #reply: Reply | null = null

  constructor(module: Module, port: LuaPort) {
    const lua = new Stack(module)
    this.#lua = lua
    this.vm = lua.vm
    lua.vm.begin(RUN_WORK_MAX)
    openSandbox(
      lua,
      () => this.#run as LuaRun,
      port,
      () => this.#hasServerAlias,
    )
    lua.pushFunction(() => this.#task())
    lua.c.lua_insert(lua.state, 1)
    this.#loader = new LibraryLoader(lua)
    this.#state = lua.state
    this.#image = lua.vm.save()
  }

  /** @returns the image from which each run of the script starts */
  compile(text: Buffer, bodyAt: number): Image | ErrorReply {
    const lua = this.#lua
    this.#restore(this.#image)
    lua.vm.begin(RUN_WORK_MAX)
    try {
      lua.pushBytes(text, bodyAt)
      if (!pushCompiled(lua, -1, lua.cString('@user_script'))) return notCompiled(lineAt(lua, -1))
      lua.c.lua_remove(lua.state, -2)
      return this.#save()
    } catch (thrown) {
      const failure = failureOf(thrown)
      return lua.vm.isSpent
        ? notCompiled(`it takes more than ${RUN_WORK_MAX} units of work`)
        : failure
    }
  }

  /** Compiles a library and runs its top level. Each call of one of its functions starts from the image. */
  load(text: Buffer, bodyAt: number, hasServerAlias: boolean): LoadedImage | ErrorReply {
    const lua = this.#lua
    this.#hasServerAlias = hasServerAlias
    this.#restore(this.#image)
    lua.vm.begin(RUN_WORK_MAX)
    try {
      lua.pushBytes(text, bodyAt)
      if (!pushCompiled(lua, -1, lua.cString('@user_function')))
        return fail(`ERR Error compiling function: ${lineAt(lua, -1)}`)
      lua.c.lua_remove(lua.state, -2)
      lua.vm.begin(LIBRARY_WORK_MAX)
      const functions = this.#loader.load()
      if ('kind' in functions) return functions
      lua.vm.begin(RUN_WORK_MAX)
      return { image: this.#save(), functions }
    } catch (thrown) {
      const failure = failureOf(thrown)
      return lua.vm.isSpent
        ? notRegistered(`the library takes more than ${lua.vm.bound} units of work`)
        : failure
    }
  }

  #save(): Image {
    const lua = this.#lua
    const pause = lua.c.lua_gc(lua.state, GC.setPause, FIRST_PAUSE)
    lua.c.lua_gc(lua.state, GC.collect, 0)
    lua.c.lua_gc(lua.state, GC.setPause, pause)
    return lua.vm.save()
  }

  #restore(image: Image): void {
    assert(this.#run === null, 'a script runs inside another')
    this.vm.restore(image)
    this.#lua.state = this.#state
  }

  /** Makes a run ready. The caller sets its bounds with `vm.begin`, and then calls `resume`. */
  prepare(image: Image, sha: string, input: ScriptInput, host: ScriptHost): void {
    this.#restore(image)
    this.#run = new LuaRun(host)
    this.#hasServerAlias = host.hasServerAlias === true
    this.#sha = input.callee ?? sha
    this.#imageBytes = image.size
    this.#input = input
  }

  /** @returns the reply, which means nothing if the run has met a bound; null: the run has paused */
  resume(): Reply | null {
    const lua = this.#lua
    if (lua.isUnwinding) this.vm.pauses?.rewind()
    try {
      // Lua ends the task early if the memory is full.
      lua.tryCallPausing(lua.top - 1, 0, 0)
      if (lua.isUnwinding) return null
      return this.#reply ?? fail(`ERR Error running script ${this.#sha}, not enough memory`)
    } catch (thrown) {
      return failureOf(thrown)
    } finally {
      if (!lua.isUnwinding) {
        this.#run = null
        this.#input = null
        this.#reply = null
      }
    }
  }

  #task(): number {
    const lua = this.#lua
    const run = this.#run as LuaRun
    const input = this.#input as ScriptInput
    if (!lua.isRewinding) this.#pass(input)
    const isDone = lua.tryCallPausing(input.callee === undefined ? 0 : 2, 1, HANDLER)
    if (lua.isUnwinding) return 0
    this.#reply = isDone
      ? popReply(lua, run.protocol, run.host.replyBytesMax())
      : errorOf(lua, this.#sha, run.place)
    return 0
  }

  /** Gives the keys and the arguments to the script, or pushes the function and them. */
  #pass({ argv, from, keyCount, callee }: ScriptInput): void {
    const lua = this.#lua
    if (callee === undefined) {
      setArguments(lua, 'KEYS', argv, from, from + keyCount)
      setArguments(lua, 'ARGV', argv, from + keyCount, argv.count)
      lua.setReadOnly(GLOBALS, true)
      return
    }
    lua.vm.charge(Math.max(0, this.#imageBytes - USUAL_IMAGE_BYTES) * COST.copiedByte)
    lua.pushField(CALLBACKS, callee)
    pushArguments(lua, argv, from, from + keyCount)
    pushArguments(lua, argv, from + keyCount, argv.count)
  }
}

function notCompiled(reason: string): ErrorReply {
  return fail(`ERR Error compiling script (new function): ${reason}`)
}

/** A trap is a fault inside Lua, which all replicas meet alike, or the end of the work. */
function failureOf(thrown: unknown): ErrorReply {
  if (thrown !== SPENT && !(thrown instanceof wasm.RuntimeError)) throw thrown
  return fail('ERR the Lua engine failed on this script')
}

function setArguments(lua: Stack, name: string, argv: Argv, from: number, to: number): void {
  lua.pushText(name)
  pushArguments(lua, argv, from, to)
  lua.c.lua_rawset(lua.state, GLOBALS)
}

function pushArguments(lua: Stack, argv: Argv, from: number, to: number): void {
  lua.pushTable(to - from)
  for (let i = from; i < to; i += 1) {
    lua.pushBytes(argv.buffer, argv.from(i), argv.to(i))
    lua.setItem(i - from + 1)
  }
}

/** The reply for the error on top. It is a table unless the error handler could not run. */
function errorOf(lua: Stack, sha: string, place: string | null): ErrorReply {
  if (lua.type(-1) !== TYPE.table)
    return fail(`ERR Error running script ${sha}, ${lineAt(lua, -1)}`)
  lua.pushField(-1, 'err')
  const text = lua.isText(-1) ? lineAt(lua, -1) : 'ERR unknown error'
  return fail(place === null ? text : `${text} script: ${sha}, on ${place}.`)
}
