// Compiles and runs scripts. Each run starts from the image that the compilation of its script left.
//
// An image depends on the text alone. So the reply, the work and the commands of a run do not depend on what ran
// before, on what is cached, on how far the memory has grown, or on whether the run can pause.

import { assert } from '../../base/assert.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { LEVELS, type Level, SERVER_ALIAS_LEVEL } from '../../base/level.ts'
import type { Sliced } from '../../base/sliced.ts'
import { type ErrorReply, fail, type Reply } from '../replies/reply.ts'
import type { Image } from './image.ts'
import { ImageCache } from './image-cache.ts'
import type { Instance } from './instance.ts'
import { Interpreter, type LoadedImage, type ScriptInput } from './interpreter.ts'
import { MODULE_SHA1 } from './layout.ts'
import { isLibraryId, parseHead } from './library.ts'
import {
  FIRST_TRY_WORK,
  IDLE_MEMORY_BYTES_MAX,
  IMAGES_BYTES_MAX,
  MEMORY_BYTES_MAX,
  RUN_WORK_MAX,
  type RunLimits,
  SLICE_WORK,
  STRETCH_WORK_MAX,
  TEXT_BYTES_MAX,
} from './limits.ts'
import { patched } from './patch.ts'
import type { LuaPort, ScriptHost } from './port.ts'
import { parseShebang } from './shebang.ts'
import { type Module, wasm } from './webassembly.ts'

export type Script = {
  /** SHA-1 of the text, as 40 digits in lower case, or the id of a library (library.ts). */
  readonly sha: string
  /** With its shebang, if it has one. */
  readonly text: Buffer
}

export type ScriptOutcome = {
  readonly reply: Reply
  /** Units of work, at most the bound. */
  readonly work: number
  /** Whether a limit ended the run. The reply is then an error that names it. */
  readonly isStopped: boolean
}

/** Yields the bytes of Lua's memory at each pause. */
export type PausingRun = Generator<number, ScriptOutcome, void>

/** Patching a module takes up to 0.3 s, so the first run that needs it does that in slices, before it begins. */
const BUILD_SLICES = { fast: 48, pausing: 128 } as const
const FUNCTIONS_A_SLICE = 16

/** A module that is patched bit by bit. */
class Build {
  readonly #steps: Sliced<Uint8Array>
  #module: Module | null = null

  constructor(port: LuaPort, pauses: boolean) {
    const bytes = port.readModule()
    assert(
      port.sha1(bytes) === MODULE_SHA1,
      'wasmoon-lua5.1 is not the build that package.json names',
    )
    this.#steps = patched(bytes, pauses)
  }

  /** @returns null: more functions are left */
  advance(functions: number): Module | null {
    for (let left = functions; left > 0 && this.#module === null; left -= 1) {
      const step = this.#steps.next()
      if (step.done === true) this.#module = new wasm.Module(step.value)
    }
    return this.#module
  }
}

/** By port, and by whether they can pause. A simulated cluster has many engines. */
const builds = new Map<LuaPort, Map<boolean, Build>>()

/** The interpreters of one module. An idle one is kept, unless it has grown: its memory cannot shrink. */
class Interpreters {
  readonly #port: LuaPort
  readonly #pauses: boolean
  #idle: Interpreter | null = null
  /** It does not depend on what other engines have built, or a seed of the simulator would not repeat its run. */
  #slicesLeft: number

  constructor(port: LuaPort, pauses: boolean) {
    this.#port = port
    this.#pauses = pauses
    this.#slicesLeft = pauses ? BUILD_SLICES.pausing : BUILD_SLICES.fast
  }

  take(): Interpreter {
    this.#slicesLeft = 0
    const interpreter =
      this.#idle ?? new Interpreter(this.#build.advance(Infinity) as Module, this.#port)
    this.#idle = null
    return interpreter
  }

  giveBack(interpreter: Interpreter): void {
    if (interpreter.vm.bytes.length <= IDLE_MEMORY_BYTES_MAX) this.#idle = interpreter
  }

  /** Does a slice of the work that the first `take` would do at once. @returns false: none is left */
  prepare(): boolean {
    if (this.#slicesLeft === 0) return false
    this.#slicesLeft -= 1
    this.#build.advance(FUNCTIONS_A_SLICE)
    return true
  }

  get #build(): Build {
    const ofPort = getOrMake(builds, this.#port, () => new Map())
    return getOrMake(ofPort, this.#pauses, () => new Build(this.#port, this.#pauses))
  }
}

/**
 * One engine serves all shards of a node. It loads nothing before the first script.
 *
 * A run compiles its script if needed, which is none of its work. A failure of the script is a reply. A run throws what
 * the host throws, and RangeError if the process has no stack or memory left. Other replicas may go on in that case, so
 * this one must stop.
 */
export class LuaEngine {
  readonly #port: LuaPort
  readonly #images: ImageCache
  readonly #fast: Interpreters
  readonly #pausing: Interpreters

  constructor(port: LuaPort, imagesBytesMax = IMAGES_BYTES_MAX) {
    this.#port = port
    this.#images = new ImageCache(imagesBytesMax)
    this.#fast = new Interpreters(port, false)
    this.#pausing = new Interpreters(port, true)
  }

  /** @returns 40 digits in lower case */
  sha1(text: Uint8Array): string {
    return this.#port.sha1(text)
  }

  /** Does a slice of the work that the first script would do at once. @returns false: none was left */
  prepare(): boolean {
    return this.#fast.prepare()
  }

  /** @returns null if the script can run */
  compile(script: Script): ErrorReply | null {
    const image = this.#imageOf(script)
    return 'kind' in image ? image : null
  }

  /**
   * Compiles a library and runs its top level, without the cache.
   *
   * @param level decides only whether it loads. A top level cannot catch errors, so its image is the same at all levels
   */
  load(
    text: Buffer,
    level: Level = LEVELS.max,
  ): (LoadedImage & { readonly name: string }) | ErrorReply {
    if (text.length > TEXT_BYTES_MAX)
      return fail(`ERR the library is longer than ${TEXT_BYTES_MAX} bytes`)
    const head = parseHead(text)
    if (head.kind === 'error') return head
    const interpreter = this.#fast.take()
    const loaded = interpreter.load(text, head.bodyAt, level >= SERVER_ALIAS_LEVEL)
    this.#fast.giveBack(interpreter)
    return 'kind' in loaded ? loaded : { ...loaded, name: head.name }
  }

  /** A run that does not pause. Only its work stops it, and its host may raise that bound. */
  run(script: Script, input: ScriptInput, host: ScriptHost, workMax = RUN_WORK_MAX): ScriptOutcome {
    const image = this.#imageOf(script)
    if ('kind' in image) return { reply: image, work: 0, isStopped: false }
    const interpreter = this.#fast.take()
    const { vm } = interpreter
    interpreter.prepare(image, script.sha, input, host)
    vm.begin(workMax)
    const reply = interpreter.resume() as Reply
    this.#fast.giveBack(interpreter)
    return vm.isSpent ? spent(vm) : { reply, work: vm.bound - vm.left, isStopped: false }
  }

  /** Does what `begin` does, faster, if the run is short. @returns null: it is not, and was broken off */
  attempt(
    script: Script,
    input: ScriptInput,
    host: ScriptHost,
    limits: RunLimits,
  ): ScriptOutcome | null {
    const image = this.#imageOf(script)
    if ('kind' in image) return { reply: image, work: 0, isStopped: false }
    const interpreter = this.#fast.take()
    const { vm } = interpreter
    interpreter.prepare(image, script.sha, input, host)
    vm.begin(limits.work, FIRST_TRY_WORK, MEMORY_BYTES_MAX)
    const reply = interpreter.resume() as Reply
    this.#fast.giveBack(interpreter)
    return vm.counter < 0 ? null : outcomeOf(reply, vm, limits)
  }

  /** A run that pauses every few milliseconds. Other runs may take place in between. */
  *begin(script: Script, input: ScriptInput, host: ScriptHost, limits: RunLimits): PausingRun {
    const image = this.#imageOf(script)
    if ('kind' in image) return { reply: image, work: 0, isStopped: false }
    while (this.#pausing.prepare()) yield 0
    const interpreter = this.#pausing.take()
    const { vm } = interpreter
    interpreter.prepare(image, script.sha, input, host)
    vm.begin(limits.work, SLICE_WORK, limits.memoryBytes)
    let reply = interpreter.resume()
    for (; reply === null; reply = interpreter.resume()) yield vm.bytes.length
    this.#pausing.giveBack(interpreter)
    return outcomeOf(reply, vm, limits)
  }

  #imageOf({ sha, text }: Script): Image | ErrorReply {
    const known = this.#images.get(sha)
    if (known !== undefined) return known
    if (isLibraryId(sha)) {
      const loaded = this.load(text)
      if ('kind' in loaded) return loaded
      this.#images.add(sha, loaded.image)
      return loaded.image
    }
    if (text.length > TEXT_BYTES_MAX)
      return fail(`ERR the script is longer than ${TEXT_BYTES_MAX} bytes`)
    const shebang = parseShebang(text)
    if (shebang.kind === 'error') return shebang
    const interpreter = this.#fast.take()
    const image = interpreter.compile(text, shebang.bodyAt)
    this.#fast.giveBack(interpreter)
    if (!('kind' in image)) this.#images.add(sha, image)
    return image
  }
}

function stopped(why: string, { bound }: Instance): ScriptOutcome {
  return { reply: fail(`ERR script stopped ${why}`), work: bound, isStopped: true }
}

function spent(vm: Instance): ScriptOutcome {
  return stopped(`after ${vm.bound} units of work`, vm)
}

function outcomeOf(reply: Reply, vm: Instance, { memoryBytes }: RunLimits): ScriptOutcome {
  if (vm.isOutOfMemory) return stopped(`at ${memoryBytes} bytes of memory`, vm)
  if (vm.isSpent) return spent(vm)
  if (vm.pauses?.isOverstretched === true)
    return stopped(`after ${STRETCH_WORK_MAX} units of work in one call of a library`, vm)
  return { reply, work: vm.bound - vm.left, isStopped: vm.hasMetLimit && reply.kind === 'error' }
}
