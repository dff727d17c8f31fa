// One instance of Lua with its libraries. It does one compilation or one run at a time.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { type ErrorReply, fail, type Reply } from '../replies/reply.ts'
import type { Image } from './image.ts'
import type { Instance } from './instance.ts'
import { pushCompiled } from './libraries/base.ts'
import { RUN_WORK_MAX } from './limits.ts'
import { SPENT } from './pauses.ts'
import type { LuaPort, ScriptHost } from './port.ts'
import { LuaRun } from './run.ts'
import { openSandbox } from './sandbox.ts'
import { GLOBALS, Stack, TYPE } from './stack.ts'
import { lineAt, popReply } from './to-reply.ts'
import { type Module, wasm } from './webassembly.ts'

/** KEYS are `keyCount` arguments of `argv`, beginning with argument `from`. ARGV are all after them. */
export type ScriptInput = { readonly argv: Argv; readonly from: number; readonly keyCount: number }

/** The stack of an image has the function that calls `#task`, and its arguments: the error handler and the script. */
const HANDLER = 1
const GC = { collect: 2, setPause: 6 } as const
/** The first collection of a run begins when the heap has grown to this, in percent. Most runs end before. */
const FIRST_PAUSE = 1000

export class Interpreter {
  readonly vm: Instance
  readonly #lua: Stack
  readonly #state: number
  /** Before any script. */
  readonly #image: Image
  #run: LuaRun | null = null
  #sha = ''
  #input: ScriptInput | null = null
  #reply: Reply | null = null

  constructor(module: Module, port: LuaPort) {
    const lua = new Stack(module)
    this.#lua = lua
    this.vm = lua.vm
    lua.vm.begin(RUN_WORK_MAX)
    openSandbox(lua, () => this.#run as LuaRun, port)
    lua.pushFunction(() => this.#task())
    lua.c.lua_insert(lua.state, 1)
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
      const pause = lua.c.lua_gc(lua.state, GC.setPause, FIRST_PAUSE)
      lua.c.lua_gc(lua.state, GC.collect, 0)
      lua.c.lua_gc(lua.state, GC.setPause, pause)
      return lua.vm.save()
    } catch (thrown) {
      const failure = failureOf(thrown)
      return lua.vm.isSpent
        ? notCompiled(`it takes more than ${RUN_WORK_MAX} units of work`)
        : failure
    }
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
    this.#sha = sha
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
    if (!lua.isRewinding) {
      const { argv, from, keyCount } = this.#input as ScriptInput
      setArguments(lua, 'KEYS', argv, from, from + keyCount)
      setArguments(lua, 'ARGV', argv, from + keyCount, argv.count)
      lua.setReadOnly(GLOBALS, true)
    }
    const isDone = lua.tryCallPausing(0, 1, HANDLER)
    if (lua.isUnwinding) return 0
    this.#reply = isDone
      ? popReply(lua, run.protocol, run.host.replyBytesMax())
      : errorOf(lua, this.#sha, run.place)
    return 0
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
  lua.pushTable(to - from)
  for (let i = from; i < to; i += 1) {
    lua.pushBytes(argv.buffer, argv.from(i), argv.to(i))
    lua.setItem(i - from + 1)
  }
  lua.c.lua_rawset(lua.state, GLOBALS)
}

/** The reply for the error on top. It is a table unless the error handler could not run. */
function errorOf(lua: Stack, sha: string, place: string | null): ErrorReply {
  if (lua.type(-1) !== TYPE.table)
    return fail(`ERR Error running script ${sha}, ${lineAt(lua, -1)}`)
  lua.pushField(-1, 'err')
  const text = lua.isText(-1) ? lineAt(lua, -1) : 'ERR unknown error'
  return fail(place === null ? text : `${text} script: ${sha}, on ${place}.`)
}
