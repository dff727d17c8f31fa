// One instance of Lua's module: its memory, its imports, its count of work, and images of its state.

import { ADDRESS, PAGE_BYTES, STATE, VALUE } from './layout.ts'
import { CODEC_DEPTH_MAX, COST, MEMORY_BYTES_MAX, WRITER_MEMORY_BYTES_MAX } from './limits.ts'
import type { Meter } from './port.ts'
import { type Exports, type Imports, type Module, type Native, wasm } from './webassembly.ts'

/** All state of Lua between two runs. It fits every instance. */
export type Image = { readonly data: Uint8Array; readonly heap: Uint8Array }

/** What the patches of the module call. */
export type Hooks = {
  onReadOnly(state: number): never
  onDeepPattern(state: number): never
  /** Writes the double at `from` as a C string to `to`. */
  printNumber(to: number, from: number): void
}

/** Thrown for an error of Lua, and caught by the innermost protected call. */
const LONG_JUMP = Symbol('long jump')
/** Thrown by the host when the work is spent. */
export const SPENT = Symbol('spent')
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
  #memoryBytesMax = MEMORY_BYTES_MAX
  readonly #adapter = new wasm.Module(ADAPTER)

  constructor(module: Module, hooks: Hooks) {
    const imports: Imports = {}
    for (const { module: from, name } of wasm.Module.imports(module)) {
      // Files, clocks and the environment belong to libraries that are never opened.
      imports[from] = { ...imports[from], [name]: () => -1 }
    }
    Object.assign(imports['env'] as object, {
      exit: hooks.onReadOnly,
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
    this.#view()
    this.ints[ADDRESS.heapEnd >> 2] = ADDRESS.heap
  }

  get left(): number {
    return this.ints[WORK_LEFT] as number
  }

  add(work: number): void {
    this.ints[WORK_LEFT] = Math.max((this.ints[WORK_LEFT] as number) - Math.ceil(work), -1)
  }

  extend(work: number): void {
    if (this.left < 0) return
    this.bound += work
    this.ints[WORK_LEFT] = this.left + work
  }

  extendMemory(): void {
    this.#memoryBytesMax = WRITER_MEMORY_BYTES_MAX
  }

  /** @throws SPENT if the run has not that much work left */
  charge(work: number): void {
    const left = (this.ints[WORK_LEFT] as number) - work
    this.ints[WORK_LEFT] = left < 0 ? -1 : left
    if (left < 0) throw SPENT
  }

  /** Begins a run or a compilation. */
  begin(work: number): void {
    this.bound = work
    this.#memoryBytesMax = MEMORY_BYTES_MAX
    this.ints[WORK_LEFT] = work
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
    return {
      data: new Uint8Array(this.bytes.subarray(0, ADDRESS.dataEnd)),
      heap: new Uint8Array(this.bytes.subarray(ADDRESS.heap, this.#heapEnd)),
    }
  }

  /** Also erases the heap of the run before, so that a fault of Lua cannot show it to another user. */
  restore({ data, heap }: Image): void {
    const end = ADDRESS.heap + heap.length
    if (this.#heapEnd > end) Uint8Array.prototype.fill.call(this.bytes, 0, end, this.#heapEnd)
    this.bytes.set(data, 0)
    this.bytes.set(heap, ADDRESS.heap)
  }

  get #heapEnd(): number {
    return this.ints[ADDRESS.heapEnd >> 2] as number
  }

  /** The `setjmp` of Emscripten. */
  #protect(f: number, state: number, data: number): void {
    const stack = this.c.stackSave()
    const nested = this.bytes[state + STATE.nestedCalls] as number
    try {
      this.c.__indirect_function_table.get(f)(state, data)
    } catch (thrown) {
      if (thrown !== LONG_JUMP) throw thrown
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
    if (size > this.#memoryBytesMax) return 0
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
