// One instance of Lua's module: its memory, its imports, its count of work, and images of its state.

import { Image } from './image.ts'
import { ADDRESS, PAGE_BYTES, STATE, VALUE } from './layout.ts'
import { CODEC_DEPTH_MAX, COST, MEMORY_BYTES_MAX, WRITER_MEMORY_BYTES_MAX } from './limits.ts'
import { MODE } from './pausable.ts'
import { Pauses, SPENT } from './pauses.ts'
import type { Meter } from './port.ts'
import { type Exports, type Imports, type Module, type Native, wasm } from './webassembly.ts'

/** What the patches of the module call. */
export type Hooks = {
  onReadOnly(state: number): never
  onDeepPattern(state: number): never
  /** Writes the double at `from` as a C string to `to`. */
  printNumber(to: number, from: number): void
}

/** Thrown for an error of Lua, and caught by the innermost protected call. */
const LONG_JUMP = Symbol('long jump')
/** Few functions have more values on their stack. */
const ORDINARY_VALUES = 32
const WORK_LEFT = ADDRESS.workLeft >> 2

/** A module that exports its import `e.f` as `f`, with the type of a C function of Lua. Tables take only such. */
const ADAPTER = Uint8Array.from([
  ...[0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
  ...[1, 6, 1, 0x60, 1, 0x7f, 1, 0x7f],
  ...[2, 7, 1, 1, 0x65, 1, 0x66, 0, 0],
  ...[7, 5, 1, 1, 0x66, 0, 0],
])

export class Instance implements Meter {
  readonly c: Exports
  /** Views of the memory. Any call that allocates may replace them. */
  bytes!: Buffer
  ints!: Int32Array
  doubles!: Float64Array
  /** Work that the run may use in all. */
  bound = 0
  /** Null: the module cannot pause. */
  readonly pauses: Pauses | null
  /** See `meetLimit`. */
  hasMetLimit = false
  /** Whether the run was stopped for its memory. */
  isOutOfMemory = false
  /** The work that is left beside the counter in the module, which has 31 bits. */
  #reserve = 0
  #memoryBytesMax = MEMORY_BYTES_MAX
  /** Whether a run that gets no memory is stopped. Otherwise it gets an error of Lua. */
  #stopsForMemory = false
  #restored: Image | null = null
  /** The functions that `#protect` has called, by pointer. To ask the table is slow. */
  readonly #protected: ((state: number, data: number) => unknown)[] = []
  readonly #adapter = new wasm.Module(ADAPTER)

  constructor(module: Module, hooks: Hooks) {
    const imports: Imports = {}
    for (const { module: from, name } of wasm.Module.imports(module)) {
      // Files, clocks and the environment belong to libraries that are never opened.
      imports[from] = { ...imports[from], [name]: () => -1 }
    }
    Object.assign(imports['env'] as object, {
      exit: hooks.onReadOnly,
      _emscripten_get_now_is_monotonic: () => this.pauses?.onSpent() ?? -1,
      _tzset_js: (to: number, _format: number, from: number) => hooks.printNumber(to, from),
      invoke_vii: (f: number, state: number, data: number) => this.#protect(f, state, data),
      _emscripten_throw_longjmp: () => {
        throw LONG_JUMP
      },
      emscripten_memcpy_js: (to: number, from: number, count: number) => {
        this.charge((count >>> 0) * COST.copiedByte)
        this.bytes.copyWithin(to, from, from + count)
      },
      emscripten_resize_heap: (size: number) => this.#grow(size >>> 0),
    })
    Object.assign(imports['wasi_snapshot_preview1'] as object, { fd_close: hooks.onDeepPattern })
    this.c = new wasm.Instance(module, imports).exports as Exports
    this.pauses = this.c.mode === undefined ? null : new Pauses(this, this.c.mode)
    this.#view()
    this.ints[ADDRESS.heapEnd >> 2] = ADDRESS.heap
  }

  get left(): number {
    return this.counter + this.#reserve
  }

  get isSpent(): boolean {
    return this.counter + this.#reserve < 0
  }

  /** The work until the module stops, or asks the host. */
  get counter(): number {
    return this.ints[WORK_LEFT] as number
  }

  /** Gives the counter at most `work` of what is left. */
  allow(work: number): void {
    const { left } = this
    this.ints[WORK_LEFT] = Math.min(left, work)
    this.#reserve = left - this.counter
  }

  add(work: number): void {
    this.pauses?.exempt(Math.ceil(work))
    this.#count(Math.ceil(work))
  }

  /** @returns false: the counter is spent, and the rest was taken from the reserve */
  #count(work: number): boolean {
    const counter = (this.ints[WORK_LEFT] as number) - work
    this.ints[WORK_LEFT] = counter < 0 ? -1 : counter
    if (counter >= 0) return true
    this.#reserve = Math.max(0, this.#reserve + Math.floor(counter) + 1)
    return false
  }

  meetLimit(): void {
    this.hasMetLimit = true
  }

  /**
   * Whether the host may build a string of `bytes`. It is in the memory twice while it is pushed.
   *
   * @throws SPENT instead of an answer of false, if the run is one that is stopped for its memory
   */
  hasRoomFor(bytes: number): boolean {
    if (!this.#stopsForMemory) return bytes <= MEMORY_BYTES_MAX / 2
    if (bytes <= this.#memoryBytesMax / 2) return true
    this.exceedMemory()
    throw SPENT
  }

  exceedMemory(): void {
    this.isOutOfMemory ||= !this.isSpent
    this.#count(Number.MAX_SAFE_INTEGER)
  }

  extend(work: number): void {
    if (this.isSpent) return
    this.bound += work
    this.ints[WORK_LEFT] = this.counter + work
  }

  extendMemory(): void {
    this.#memoryBytesMax = WRITER_MEMORY_BYTES_MAX
  }

  /** @throws SPENT if the run has not that much work left */
  charge(work: number): void {
    if (this.#count(work)) return
    if (this.pauses === null) throw SPENT
    this.pauses.check()
  }

  /**
   * Begins a run or a compilation.
   *
   * @param first       the part of `work` that the counter gets
   * @param memoryBytes the run is stopped if it needs more; null: the bounds and the error of earlier levels
   */
  begin(work: number, first = work, memoryBytes: number | null = null): void {
    this.bound = work
    this.#memoryBytesMax = memoryBytes ?? MEMORY_BYTES_MAX
    this.#stopsForMemory = memoryBytes !== null
    this.hasMetLimit = false
    this.isOutOfMemory = false
    this.#reserve = work
    this.ints[WORK_LEFT] = 0
    this.allow(first)
    this.pauses?.begin()
    this.c.stackRestore(ADDRESS.heap)
  }

  /** @returns the pointer by which C calls `f` */
  addFunction(f: Native): number {
    const table = this.c.__indirect_function_table
    const pointer = table.grow(1)
    table.set(pointer, (new wasm.Instance(this.#adapter, { e: { f } }).exports as { f: Native }).f)
    return pointer
  }

  save(): Image {
    return new Image(this.bytes, this.heapEnd)
  }

  /** Loads an image. It erases the heap of another script's run, so that a fault of Lua cannot reveal it. */
  restore(image: Image): void {
    const { heapEnd } = image
    if (this.heapEnd > heapEnd) Uint8Array.prototype.fill.call(this.bytes, 0, heapEnd, this.heapEnd)
    if (image === this.#restored) image.copyUsedTo(this.bytes)
    else image.copyTo(this.bytes)
    this.#restored = image
  }

  /** The bytes of memory that are in use, or were since the last `restore`. */
  get heapEnd(): number {
    return this.ints[ADDRESS.heapEnd >> 2] as number
  }

  /** The `setjmp` of Emscripten. */
  #protect(f: number, state: number, data: number): void {
    const { pauses } = this
    const kept = pauses?.mode === MODE.rewind ? pauses.protectedCalls.pop() : undefined
    const stack = kept?.stack ?? this.c.stackSave()
    const nested = kept?.nested ?? (this.bytes[state + STATE.nestedCalls] as number)
    const hostDepth = pauses?.hostDepth ?? 0
    try {
      this.#protected[f] ??= this.c.__indirect_function_table.get(f)
      this.#protected[f](state, data)
      if (pauses?.mode === MODE.unwind) pauses.protectedCalls.push({ stack, nested })
    } catch (thrown) {
      if (thrown !== LONG_JUMP) throw thrown
      pauses?.leaveHost(hostDepth)
      this.charge(COST.error + this.#unwoundLevels(state, nested) * COST.unwoundCall)
      // The matcher calls no Lua, so an error leaves all of its levels.
      this.ints[ADDRESS.patternDepth >> 2] = 0
      this.c.stackRestore(stack)
      this.c.setThrew(1, 0)
    }
  }

  /** About how many levels of the host's stack an error has left. @param nested C calls that stay */
  #unwoundLevels(state: number, nested: number): number {
    const word = (address: number) => this.ints[address >> 2] as number
    const calls = (this.bytes[state + STATE.nestedCalls] as number) - nested
    // Each level of JSON or MessagePack keeps a value on the stack of the function that raises the error.
    const values = (word(state + STATE.top) - word(state + STATE.base)) / VALUE.bytes
    const codecLevels = Math.min(Math.max(values - ORDINARY_VALUES, 0), CODEC_DEPTH_MAX)
    return Math.max(calls, 0) + 2 * codecLevels + (word(ADDRESS.patternDepth) >> 3)
  }

  /** Costs no work, since an earlier run may have grown the memory. If the host has no memory, it throws. */
  #grow(size: number): number {
    if (size > this.#memoryBytesMax) {
      if (!this.#stopsForMemory) return 0
      this.exceedMemory()
      throw SPENT
    }
    const wanted = Math.min(Math.max(size, this.bytes.length * 2), this.#memoryBytesMax)
    this.c.memory.grow(Math.ceil((wanted - this.bytes.length) / PAGE_BYTES))
    this.#view()
    return 1
  }

  #view(): void {
    const { buffer } = this.c.memory
    this.bytes = Buffer.from(buffer)
    this.ints = new Int32Array(buffer)
    this.doubles = new Float64Array(buffer)
  }
}
