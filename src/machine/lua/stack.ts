// The stack of Lua, as host functions use it. As in C, index 1 is the first argument and -1 is the top.
//
// Values are read and written in the memory where that is safe, since a call into the module costs more.
// Strings of JavaScript have one character for each byte.

import { doubleText } from '../../base/double-text.ts'
import { Instance } from './instance.ts'
import { ADDRESS, STATE, STRING, TABLE, VALUE } from './layout.ts'
import { CODEC_DEPTH_MAX, COST, INNER_CODEC_DEPTH_MAX, SHALLOW_CALLS_MAX } from './limits.ts'
import { generalText, specialText } from './number-text.ts'
import { MODE } from './pausable.ts'
import type { Exports, Module } from './webassembly.ts'

export const TYPE = {
  none: -1,
  nil: 0,
  boolean: 1,
  pointer: 2,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
} as const
export const GLOBALS = -10_002
/** The first upvalue of the host function that runs. */
export const UPVALUE = -10_003
export const ALL_RESULTS = -1
export const READ_ONLY = 'Attempt to modify a readonly table'
/** Longer strings are copied by the runtime, shorter ones by a loop. */
const LOOP_BYTES_MAX = 48
const OUTPUT_BYTES = 16 * 1024
const LUA_PRECISION = 14
const OUT_OF_MEMORY = 4

/** @returns how many values from the top of the stack are its results */
export type HostFunction = (lua: Stack) => number
export type Library = Readonly<Record<string, HostFunction>>

export class Stack {
  readonly vm: Instance
  readonly c: Exports
  /** The first buffer of each `Output`. A function that builds a string calls no Lua meanwhile. */
  readonly output: Buffer = Buffer.allocUnsafeSlow(OUTPUT_BYTES)
  /** The coroutine that runs. */
  state = 0

  constructor(module: Module) {
    const raiseIn = (level: number, text: string) => (state: number) => {
      this.state = state
      this.vm.pauses?.enterHost()
      if (level > 0) this.vm.meetLimit()
      return this.raise(text, level)
    }
    this.vm = new Instance(module, {
      onReadOnly: raiseIn(0, READ_ONLY),
      onDeepPattern: raiseIn(1, 'pattern too complex'),
      printNumber: (to, from) => this.#printNumber(to, from),
    })
    this.c = this.vm.c
  }

  get top(): number {
    const { ints } = this.vm
    const at = this.state >> 2
    return ((ints[at + (STATE.top >> 2)] as number) - (ints[at + (STATE.base >> 2)] as number)) >> 4
  }

  /** Whether JSON or MessagePack may nest deeper than `depth` in the function that runs. */
  mayNest(depth: number): boolean {
    if (depth < INNER_CODEC_DEPTH_MAX) return true
    const calls = this.vm.bytes[this.state + STATE.nestedCalls] as number
    // Redis has the other limit too.
    if (calls > SHALLOW_CALLS_MAX) this.vm.meetLimit()
    return calls <= SHALLOW_CALLS_MAX && depth < CODEC_DEPTH_MAX
  }

  /** Whether a host function that works in steps should yield now (nested-steps.ts). */
  get mustPause(): boolean {
    return this.vm.pauses?.isDueInHost === true
  }

  /** The run is pausing: the host function returns at once. */
  get isUnwinding(): boolean {
    return this.vm.pauses?.mode === MODE.unwind
  }

  /** The run goes on after a pause: the host function repeats `tryCallPausing`, and nothing before it. */
  get isRewinding(): boolean {
    return this.vm.pauses?.mode === MODE.rewind
  }

  type(index: number): number {
    if (index > 0 && index > this.top) return TYPE.none
    return this.vm.ints[(this.slot(index) + VALUE.type) >> 2] as number
  }

  isTrue(index: number): boolean {
    const type = this.type(index)
    return type > TYPE.boolean || (type === TYPE.boolean && this.#word(index) !== 0)
  }

  /** Whether the value is a string or a number. */
  isText(index: number): boolean {
    const type = this.type(index)
    return type === TYPE.string || type === TYPE.number
  }

  /** The value, which must be a number. */
  number(index: number): number {
    return this.vm.doubles[this.slot(index) >> 3] as number
  }

  /** Where the bytes of the value are, which must be a string. A zero follows them. */
  start(index: number): number {
    return this.#word(index) + STRING.bytes
  }

  /** The length of the value, which must be a string. */
  length(index: number): number {
    return this.vm.ints[(this.#word(index) + STRING.length) >> 2] as number
  }

  /** An argument as a number. Raises Lua's error if it is none. */
  checkNumber(index: number): number {
    return this.type(index) === TYPE.number
      ? this.number(index)
      : this.c.luaL_checknumber(this.state, index)
  }

  /** An argument as an `int` of C. @param absent makes the argument optional */
  checkInt(index: number, absent?: number): number {
    return absent !== undefined && this.type(index) <= TYPE.nil
      ? absent
      : this.checkNumber(index) | 0
  }

  /** Turns a number into a string, and raises Lua's error for other types. @returns `start(index)` */
  checkString(index: number): number {
    if (this.type(index) !== TYPE.string) this.c.luaL_checklstring(this.state, index, 0)
    return this.start(index)
  }

  /** A copy of a string or a number. */
  text(index: number): string {
    const from = this.checkString(index)
    const length = this.length(index)
    this.vm.charge(COST.value + length * COST.copiedByte)
    return this.vm.bytes.latin1Slice(from, from + length)
  }

  /** A copy of a string or a number up to the first zero, as C reads it. */
  cText(index: number): string {
    const text = this.text(index)
    const zero = text.indexOf('\0')
    return zero < 0 ? text : text.slice(0, zero)
  }

  pop(count: number): void {
    ;(this.vm.ints[(this.state + STATE.top) >> 2] as number) -= count * VALUE.bytes
  }

  /** Makes room for more values. A host function begins with room for 20. */
  reserve(count: number): boolean {
    return this.c.lua_checkstack(this.state, count) !== 0
  }

  pushNil(): void {
    this.#push(TYPE.nil)
  }

  pushBoolean(value: boolean): void {
    this.vm.ints[this.#push(TYPE.boolean) >> 2] = value ? 1 : 0
  }

  /** The light userdata that is `cjson.null`. */
  pushNull(): void {
    this.vm.ints[this.#push(TYPE.pointer) >> 2] = 0
  }

  pushNumber(value: number): void {
    const slot = this.#push(TYPE.number)
    if (!Number.isNaN(value)) this.vm.doubles[slot >> 3] = value
    // JavaScript leaves the bits of a NaN open.
    else this.vm.ints.set([0, 0xfff8_0000], slot >> 2)
  }

  pushCopy(index: number): void {
    this.c.lua_pushvalue(this.state, index)
  }

  /** @param items room in its array part */
  pushTable(items = 0): void {
    this.c.lua_createtable(this.state, items, 0)
  }

  pushText(text: string): void {
    const at = this.#borrow(text.length)
    this.#write(text, at)
    this.#pushBorrowed(at, text.length)
  }

  /** @param source no view of the engine's memory: `pushSlice` is for that */
  pushBytes(source: Uint8Array, from = 0, to = source.length): void {
    const at = this.#borrow(to - from)
    copy(source, from, to, this.vm.bytes, at)
    this.#pushBorrowed(at, to - from)
  }

  /** Pushes a part of a string that is on the stack. */
  pushSlice(from: number, length: number): void {
    this.c.lua_pushlstring(this.state, from, length)
  }

  pushFunction(f: HostFunction): void {
    this.c.lua_pushcclosure(this.state, this.pointerTo(f), 0)
  }

  /** Makes a C function. Only for the time before the first image, since the table of functions is in no image. */
  pointerTo(f: HostFunction): number {
    const { pauses } = this.vm
    if (pauses === null)
      return this.vm.addFunction(state => {
        this.state = state
        this.vm.charge(COST.crossing)
        return f(this)
      })
    return this.vm.addFunction(state => {
      this.state = state
      pauses.enterHost()
      if (!this.isRewinding) this.vm.charge(COST.crossing)
      const results = f(this)
      pauses.leaveHost()
      return results
    })
  }

  /** Pushes a field of a table, without metamethods. @returns its type */
  pushField(table: number, name: string): number {
    this.pushText(name)
    this.c.lua_rawget(this.state, below(table))
    return this.type(-1)
  }

  /** Pushes an element of a table, without metamethods. @returns its type */
  pushItem(table: number, position: number): number {
    this.c.lua_rawgeti(this.state, table, position)
    return this.type(-1)
  }

  /** Replaces the key on top by the next key and value of the table under it, or pops it at the end. */
  next(): boolean {
    this.vm.charge(COST.value)
    return this.c.lua_next(this.state, -2) !== 0
  }

  /** Pops a value into a field of a table. */
  setField(table: number, name: string): void {
    this.pushText(name)
    this.c.lua_insert(this.state, -2)
    this.c.lua_rawset(this.state, below(table))
  }

  /** Pops a value into the table under it. */
  setItem(position: number): void {
    this.c.lua_rawseti(this.state, -2, position)
  }

  /** Pops a key and a value into the table under them. */
  setPair(): void {
    this.c.lua_rawset(this.state, -3)
  }

  /** Adds functions to the table on top. */
  setFunctions(library: Library): void {
    for (const [name, f] of Object.entries(library)) {
      this.pushFunction(f)
      this.setField(-2, name)
    }
  }

  /** Adds fields to the table on top. */
  setConstants(constants: Readonly<Record<string, string | number>>): void {
    for (const [name, value] of Object.entries(constants)) {
      if (typeof value === 'string') this.pushText(value)
      else this.pushNumber(value)
      this.setField(-2, name)
    }
  }

  /** False if all keys of the table are positions, as in most arrays. */
  hasHashPart(table: number): boolean {
    return this.vm.ints[(this.#word(table) + TABLE.nodes) >> 2] !== ADDRESS.noNodes
  }

  isReadOnly(table: number): boolean {
    return ((this.vm.bytes[this.#word(table) + TABLE.marks] as number) & TABLE.readOnlyBit) !== 0
  }

  setReadOnly(table: number, isReadOnly: boolean): void {
    const at = this.c.lua_topointer(this.state, table) + TABLE.marks
    const others = (this.vm.bytes[at] as number) & ~TABLE.readOnlyBit
    this.vm.bytes[at] = isReadOnly ? others | TABLE.readOnlyBit : others
  }

  call(args: number, results: number): void {
    const { state } = this
    this.c.lua_call(state, args, results)
    this.state = state
  }

  /** @param handler index of the error handler, or 0 @returns false if the error is on top instead of the results */
  tryCall(args: number, results: number, handler: number): boolean {
    const { state } = this
    const status = this.c.lua_pcall(state, args, results, handler)
    this.state = state
    if (status === OUT_OF_MEMORY) this.vm.meetLimit()
    return status === 0
  }

  /** Like `tryCall`, for a caller that minds `isUnwinding` and `isRewinding`, so that the run may pause inside. */
  tryCallPausing(args: number, results: number, handler: number): boolean {
    this.vm.pauses?.leaveHost()
    const isDone = this.tryCall(args, results, handler)
    this.vm.pauses?.enterHost()
    return isDone
  }

  /** Raises the value on top as an error of Lua. */
  raiseTop(): never {
    return this.c.lua_error(this.state) as never
  }

  /** Raises a text, after the place of the function at `level`: 1 is the caller of the host function. */
  raise(text: string, level = 1): never {
    // A full stack has five spare slots for this.
    this.c.luaL_where(this.state, level)
    this.pushText(text)
    this.c.lua_concat(this.state, 2)
    return this.raiseTop()
  }

  /** Raises `bad argument #index to 'name' (text)`. */
  raiseArgument(index: number, text: string): never {
    return this.c.luaL_argerror(this.state, index, this.cString(text)) as never
  }

  /** A short text as a C string, which lasts until the next string is pushed. */
  cString(text: string): number {
    this.#write(`${text}\0`, ADDRESS.scratch)
    return ADDRESS.scratch
  }

  /** The address of a value. Valid until a call into the module. */
  slot(index: number): number {
    const { ints } = this.vm
    return index > 0
      ? (ints[(this.state + STATE.base) >> 2] as number) + (index - 1) * VALUE.bytes
      : (ints[(this.state + STATE.top) >> 2] as number) + index * VALUE.bytes
  }

  #word(index: number): number {
    return this.vm.ints[this.slot(index) >> 2] as number
  }

  /** @returns the address of the new value */
  #push(type: number): number {
    const { ints } = this.vm
    const top = (this.state + STATE.top) >> 2
    const slot = ints[top] as number
    ints[(slot + VALUE.type) >> 2] = type
    ints[top] = slot + VALUE.bytes
    return slot
  }

  /** Memory for the bytes of a new string. */
  #borrow(length: number): number {
    this.vm.charge(COST.value + length * COST.copiedByte)
    if (length <= ADDRESS.scratchEnd - ADDRESS.scratch) return ADDRESS.scratch
    return this.c.malloc(length) || this.raise('not enough memory', 0)
  }

  #pushBorrowed(at: number, length: number): void {
    this.c.lua_pushlstring(this.state, at, length)
    if (at !== ADDRESS.scratch) this.c.free(at)
  }

  #write(text: string, at: number): void {
    const { bytes } = this.vm
    if (text.length > LOOP_BYTES_MAX) bytes.write(text, at, 'latin1')
    else for (let i = 0; i < text.length; i += 1) bytes[at + i] = text.charCodeAt(i)
  }

  /** `%.14g` */
  #printNumber(to: number, from: number): void {
    const { doubles, ints } = this.vm
    const value = doubles[from >> 3] as number
    const text = Number.isFinite(value)
      ? this.numberText(value, LUA_PRECISION)
      : specialText(value, (ints[(from >> 2) + 1] as number) < 0)
    this.#write(text, to)
    this.vm.bytes[to + text.length] = 0
  }

  /** The fewest digits that read back as `value`, and their work. */
  shortText(value: number): string {
    this.vm.charge(Number.isSafeInteger(value) ? 3 * COST.value : COST.number)
    return value === 0 ? '0' : doubleText(value)
  }

  /** `%.Ng`, and its work. */
  numberText(value: number, precision: number): string {
    const isSmallInteger =
      Number.isInteger(value) && Math.abs(value) < 1e14 && precision >= LUA_PRECISION
    this.vm.charge(isSmallInteger ? 3 * COST.value : COST.number)
    return value === 0 && 1 / value > 0 ? '0' : generalText(value, precision)
  }
}

/** The index of the same value after a push. */
function below(index: number): number {
  return index < 0 && index !== GLOBALS ? index - 1 : index
}

export function copy(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): void {
  const length = to - from
  if (length > LOOP_BYTES_MAX)
    target.set(new Uint8Array(source.buffer, source.byteOffset + from, length), at)
  else for (let i = 0; i < length; i += 1) target[at + i] = source[from + i] as number
}
