// Compiles and runs scripts. Each run starts from the image that the compilation of its script left.
//
// An image depends on the text alone. So the reply, the work and the commands of a run do not depend on what ran
// before, on what is cached, or on how far the memory has grown.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { type ErrorReply, fail, type Reply } from '../reply.ts'
import { ImageCache } from './image-cache.ts'
import { type Image, SPENT } from './instance.ts'
import { MODULE_SHA1 } from './layout.ts'
import { pushCompiled } from './libraries/base.ts'
import { IDLE_MEMORY_BYTES_MAX, IMAGES_BYTES_MAX, RUN_WORK_MAX, TEXT_BYTES_MAX } from './limits.ts'
import { patched } from './patch.ts'
import type { LuaPort, ScriptHost } from './port.ts'
import { Run } from './run.ts'
import { openSandbox } from './sandbox.ts'
import { parseShebang } from './shebang.ts'
import { GLOBALS, Stack, TYPE } from './stack.ts'
import { lineAt, popReply } from './to-reply.ts'
import { type Module, wasm } from './webassembly.ts'

export type Script = {
  /** SHA-1 of the text, as 40 digits in lower case. */
  readonly sha: string
  /** With its shebang, if it has one. */
  readonly text: Buffer
}

/** KEYS are `keyCount` arguments of `argv`, beginning with argument `from`. ARGV are all after them. */
export type ScriptInput = { readonly argv: Argv; readonly from: number; readonly keyCount: number }

export type Outcome = {
  readonly reply: Reply
  /** Units of work, at most the bound. */
  readonly work: number
  /** Whether the bound ended the run. The reply is then `ERR script stopped after N units of work`. */
  readonly isStopped: boolean
}

/** The state of Lua with its libraries, and the image of it. */
type Sandbox = { readonly lua: Stack; readonly state: number; readonly image: Image }

/** The stack of an image has the function that calls `#task`, and its arguments: the error handler and the script. */
const HANDLER = 1
const GC = { collect: 2, setPause: 6 } as const
/** The first collection of a run begins when the heap has grown to this, in percent. Most runs end before. */
const FIRST_PAUSE = 1000

/** Runs never overlap, so one engine serves all shards of a node. It loads nothing before the first script. */
export class LuaEngine {
  readonly #port: LuaPort
  readonly #images: ImageCache
  #module: Module | null = null
  #sandbox: Sandbox | null = null
  #run: Run | null = null
  /** What `#protected` is about to call. */
  #task: () => void = nothing

  constructor(port: LuaPort, imagesBytesMax = IMAGES_BYTES_MAX) {
    this.#port = port
    this.#images = new ImageCache(imagesBytesMax)
  }

  /** @returns 40 digits in lower case */
  sha1(text: Uint8Array): string {
    return this.#port.sha1(text)
  }

  /** @returns null if the script can run */
  compile(script: Script): ErrorReply | null {
    const image = this.#imageOf(script)
    return 'kind' in image ? image : null
  }

  /**
   * Compiles the script if needed, which is no work of the run. A failure of the script is a reply.
   *
   * @param workMax less than the usual bound, if other runs have used a part of it
   * @throws what the host throws, and RangeError if the process has no stack or memory left. Other replicas may
   *   go on in that case, so this one must stop.
   */
  run(script: Script, input: ScriptInput, host: ScriptHost, workMax = RUN_WORK_MAX): Outcome {
    const image = this.#imageOf(script)
    if ('kind' in image) return { reply: image, work: 0, isStopped: false }
    const lua = this.#begin(image, workMax)
    const run = new Run(host)
    this.#run = run
    let reply: Reply
    try {
      reply = this.#execute(lua, script, input, run)
    } catch (thrown) {
      reply = failureOf(thrown)
    } finally {
      this.#end(lua)
    }
    const { left, bound } = lua.vm
    if (left >= 0) return { reply, work: bound - left, isStopped: false }
    return {
      reply: fail(`ERR script stopped after ${bound} units of work`),
      work: bound,
      isStopped: true,
    }
  }

  #execute(lua: Stack, { sha }: Script, { argv, from, keyCount }: ScriptInput, run: Run): Reply {
    let reply: Reply | undefined
    this.#protected(lua, () => {
      setArguments(lua, 'KEYS', argv, from, from + keyCount)
      setArguments(lua, 'ARGV', argv, from + keyCount, argv.count)
      lua.setReadOnly(GLOBALS, true)
      reply = lua.tryCall(0, 1, HANDLER)
        ? popReply(lua, run.protocol, run.host.replyBytesMax())
        : errorOf(lua, sha, run.place)
    })
    return reply ?? fail(`ERR Error running script ${sha}, not enough memory`)
  }

  /** Calls `task` with the values on the stack as its own. Lua ends it early if the memory is full. */
  #protected(lua: Stack, task: () => void): void {
    this.#task = task
    lua.tryCall(lua.top - 1, 0, 0)
  }

  #imageOf({ sha, text }: Script): Image | ErrorReply {
    const known = this.#images.get(sha)
    if (known !== undefined) return known
    if (text.length > TEXT_BYTES_MAX)
      return fail(`ERR the script is longer than ${TEXT_BYTES_MAX} bytes`)
    const shebang = parseShebang(text)
    if (shebang.kind === 'error') return shebang
    const lua = this.#begin(this.#open().image, RUN_WORK_MAX)
    try {
      lua.pushBytes(text, shebang.bodyAt)
      if (!pushCompiled(lua, -1, lua.cString('@user_script'))) return notCompiled(lineAt(lua, -1))
      lua.c.lua_remove(lua.state, -2)
      const pause = lua.c.lua_gc(lua.state, GC.setPause, FIRST_PAUSE)
      lua.c.lua_gc(lua.state, GC.collect, 0)
      lua.c.lua_gc(lua.state, GC.setPause, pause)
      const image = lua.vm.save()
      this.#images.add(sha, image)
      return image
    } catch (thrown) {
      const failure = failureOf(thrown)
      return lua.vm.left < 0
        ? notCompiled(`it takes more than ${RUN_WORK_MAX} units of work`)
        : failure
    } finally {
      this.#end(lua)
    }
  }

  #begin(image: Image, work: number): Stack {
    assert(this.#run === null, 'a script runs inside another')
    const { lua, state } = this.#open()
    lua.vm.restore(image)
    lua.vm.begin(work)
    lua.state = state
    return lua
  }

  #end(lua: Stack): void {
    this.#run = null
    this.#task = nothing
    if (lua.vm.bytes.length > IDLE_MEMORY_BYTES_MAX) this.#sandbox = null
  }

  #open(): Sandbox {
    if (this.#sandbox !== null) return this.#sandbox
    this.#module ??= this.#load()
    const lua = new Stack(this.#module)
    lua.vm.begin(RUN_WORK_MAX)
    openSandbox(lua, () => this.#run as Run, this.#port)
    lua.pushFunction(() => {
      this.#task()
      return 0
    })
    lua.c.lua_insert(lua.state, 1)
    this.#sandbox = { lua, state: lua.state, image: lua.vm.save() }
    return this.#sandbox
  }

  #load(): Module {
    const bytes = this.#port.readModule()
    assert(
      this.#port.sha1(bytes) === MODULE_SHA1,
      'wasmoon-lua5.1 is not the build that package.json names',
    )
    return new wasm.Module(patched(bytes))
  }
}

function nothing(): void {}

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
