// The body of a WebAssembly function in a form that can be entered in the middle (pausable.ts).
//
// Blocks and conditions become labels and branches, and only loops stay nested. At each label, and at each call that
// may pause, the operands are in locals and not on the stack.

import { assert } from '../../base/assert.ts'
import { type Instruction, leb, OP, type Signature, VALUE_TYPE, WasmReader } from './wasm-reader.ts'

/** A target of branches. Only its identity counts. */
export type Label = object

/** The calls that may pause have numbers from 1 on. An item has `points` of them, from `point` on. */
type Points = { readonly point: number; points: number }

export type Item =
  | { readonly kind: 'code'; readonly bytes: number[] }
  | { readonly kind: 'label'; readonly label: Label }
  | { readonly kind: 'branch'; readonly op: number; readonly labels: readonly Label[] }
  | ({ readonly kind: 'loop'; readonly label: Label; readonly items: Item[] } & Points)
  | ({ readonly kind: 'call'; readonly bytes: readonly number[] } & Points)

/** `locals` are the types of all locals, the parameters first. */
export type FlatBody = { readonly locals: number[]; readonly items: readonly Item[] }

type Functions = {
  readonly types: readonly Signature[]
  /** By the index of a function. */
  readonly signatures: readonly Signature[]
  readonly pauses: ReadonlySet<number>
}

/** An open block, loop or condition. */
type Frame = {
  readonly label: Label
  /** Operands below it. */
  readonly height: number
  readonly result: number | null
  readonly loop: (Item & { kind: 'loop' }) | null
  /** Where the second branch of a condition begins, until that is reached. */
  otherwise: Label | null
  /** Where items go that follow it. */
  readonly items: Item[]
}

const { i32, i64, f32, f64 } = VALUE_TYPE
/** The last code of each range of instructions from the loads on, its number of operands, and its result. */
const EFFECTS: readonly (readonly [number, number, number | null])[] = [
  [0x28, 1, i32],
  [0x29, 1, i64],
  [0x2a, 1, f32],
  [0x2b, 1, f64],
  [0x2f, 1, i32],
  [0x35, 1, i64],
  [0x3e, 2, null],
  [0x3f, 0, i32],
  [0x40, 1, i32],
  [0x41, 0, i32],
  [0x42, 0, i64],
  [0x43, 0, f32],
  [0x44, 0, f64],
  [0x45, 1, i32],
  [0x4f, 2, i32],
  [0x50, 1, i32],
  [0x66, 2, i32],
  [0x69, 1, i32],
  [0x78, 2, i32],
  [0x7b, 1, i64],
  [0x8a, 2, i64],
  [0x91, 1, f32],
  [0x98, 2, f32],
  [0x9f, 1, f64],
  [0xa6, 2, f64],
  [0xab, 1, i32],
  [0xb1, 1, i64],
  [0xb6, 1, f32],
  [0xbb, 1, f64],
  [0xbc, 1, i32],
  [0xbd, 1, i64],
  [0xbe, 1, f32],
  [0xbf, 1, f64],
  [0xc1, 1, i32],
  [0xc4, 1, i64],
  [OP.truncateSaturating, 1, i32],
]

export function flattened(body: Uint8Array, signature: Signature, functions: Functions): FlatBody {
  return new Flattener(body, signature, functions).read()
}

class Flattener {
  readonly #reader: WasmReader
  readonly #functions: Functions
  readonly #result: number | null
  readonly #locals: number[]
  /** The local for an operand, by its height and its type. */
  readonly #slots = new Map<number, number[]>()
  /** The types of all operands. The last `#stacked` ones are on the stack, and the others in their locals. */
  readonly #operands: number[] = []
  #stacked = 0
  readonly #frames: Frame[] = []
  #items: Item[] = []
  #points = 0

  constructor(body: Uint8Array, { parameters, result }: Signature, functions: Functions) {
    this.#reader = new WasmReader(body, 0)
    this.#functions = functions
    this.#result = result
    this.#locals = [...parameters, ...this.#reader.localTypes()]
  }

  read(): FlatBody {
    this.#begin(OP.block, this.#result)
    while (this.#frames.length > 0) this.#instruction(this.#reader.instruction())
    this.#code([...this.#take(this.#result === null ? 0 : 1), OP.return])
    return { locals: this.#locals, items: this.#items }
  }

  #instruction(instruction: Instruction): void {
    const { op, operand, from, to } = instruction
    const bytes = this.#reader.bytes.subarray(from, to)
    const { types, signatures, pauses } = this.#functions
    if (op >= OP.load) {
      const [, count, result] = EFFECTS.find(([last]) => op <= last) as (typeof EFFECTS)[number]
      this.#plain(bytes, count, result)
    } else if (op >= OP.block && op <= OP.if)
      this.#begin(op, operand === VALUE_TYPE.none ? null : operand)
    else if (op === OP.else || op === OP.end) this.#end(op)
    else if (op >= OP.br && op <= OP.brTable) this.#branch(instruction)
    else if (op === OP.return || op === OP.unreachable) {
      this.#plain(bytes, op === OP.return && this.#result !== null ? 1 : 0, null)
      this.#skipUnreachable()
    } else if (op === OP.call)
      this.#call(bytes, signatures[operand] as Signature, 0, pauses.has(operand))
    else if (op === OP.callIndirect) this.#call(bytes, types[operand] as Signature, 1, true)
    else if (op === OP.select) this.#plain(bytes, 3, this.#operands.at(-2) as number)
    else if (op === OP.localGet) this.#plain(bytes, 0, this.#locals[operand] as number)
    else if (op === OP.localTee) this.#plain(bytes, 1, this.#locals[operand] as number)
    else if (op === OP.globalGet) this.#plain(bytes, 0, i32)
    else if (op !== OP.nop) this.#plain(bytes, 1, null)
  }

  #code(bytes: Iterable<number>): void {
    const last = this.#items.at(-1)
    if (last?.kind !== 'code') this.#items.push({ kind: 'code', bytes: [...bytes] })
    else for (const byte of bytes) last.bytes.push(byte)
  }

  #slot(height: number, type = this.#operands[height] as number): number[] {
    const key = height * 256 + type
    const slot = this.#slots.get(key) ?? leb(this.#locals.push(type) - 1)
    this.#slots.set(key, slot)
    return slot
  }

  /** Moves all operands from the stack to their locals. */
  #spill(): void {
    for (let i = 1; i <= this.#stacked; i += 1)
      this.#code([OP.localSet, ...this.#slot(this.#operands.length - i)])
    this.#stacked = 0
  }

  /** Removes the last `count` operands. @returns the code that puts them on the stack, unless they are there */
  #take(count: number): number[] {
    const first = this.#operands.length - count
    const code: number[][] = []
    if (this.#stacked >= count) this.#stacked -= count
    else {
      this.#spill()
      for (let i = 0; i < count; i += 1) code.push([OP.localGet, ...this.#slot(first + i)])
    }
    this.#operands.length = first
    return code.flat()
  }

  /** The same, and they will be all that is on the stack. */
  #takeAlone(count: number): number[] {
    if (this.#stacked > count) this.#spill()
    return this.#take(count)
  }

  #push(type: number | null): void {
    if (type === null) return
    this.#operands.push(type)
    this.#stacked += 1
  }

  #plain(bytes: Uint8Array, count: number, result: number | null): void {
    this.#code([...this.#take(count), ...bytes])
    this.#push(result)
  }

  /** @param more operands beside the parameters */
  #call(bytes: Uint8Array, { parameters, result }: Signature, more: number, pauses: boolean): void {
    if (!pauses) {
      this.#plain(bytes, parameters.length + more, result)
      return
    }
    this.#spill()
    this.#points += 1
    const call = [...this.#take(parameters.length + more), ...bytes]
    this.#items.push({ kind: 'call', bytes: call, point: this.#points, points: 1 })
    this.#push(result)
  }

  #begin(op: number, result: number | null): void {
    const [label, items] = [{}, this.#items]
    const otherwise = op === OP.if ? {} : null
    if (otherwise === null) this.#spill()
    else this.#branchUnless(otherwise)
    const loop: Frame['loop'] =
      op === OP.loop ? { kind: 'loop', label, items: [], point: this.#points + 1, points: 0 } : null
    this.#frames.push({ label, height: this.#operands.length, result, loop, otherwise, items })
    if (loop === null) return
    items.push(loop)
    this.#items = loop.items
  }

  #branchUnless(label: Label): void {
    this.#code([...this.#takeAlone(1), OP.isZero])
    this.#items.push({ kind: 'branch', op: OP.brIf, labels: [label] })
  }

  /** `else` or `end`. A result is in the local of its height then. */
  #end(op: number): void {
    const frame = this.#frames.at(-1) as Frame
    const { label, height, result, loop, otherwise } = frame
    this.#spill()
    this.#operands.length = height
    if (op === OP.else) this.#items.push({ kind: 'branch', op: OP.br, labels: [label] })
    if (otherwise !== null) this.#items.push({ kind: 'label', label: otherwise })
    frame.otherwise = null
    if (op === OP.else) return
    this.#frames.pop()
    this.#items = frame.items
    if (loop === null) this.#items.push({ kind: 'label', label })
    else loop.points = this.#points + 1 - loop.point
    if (result !== null) this.#operands.push(result)
  }

  #branch({ op, operand, from }: Instruction): void {
    const table = new WasmReader(this.#reader.bytes, from + 1)
    const depths =
      op === OP.brTable ? [...table.list(() => table.integer()), table.integer()] : [operand]
    const targets = depths.map(depth => this.#frames.at(-1 - depth) as Frame)
    const labels = targets.map(({ label }) => label)
    const { result, height, loop } = targets[0] as Frame
    if (result === null || loop !== null) {
      this.#code(this.#takeAlone(op === OP.br ? 0 : 1))
      this.#items.push({ kind: 'branch', op, labels })
    } else {
      assert(op !== OP.brTable, 'a table of branches carries no value')
      const skip = {}
      if (op === OP.brIf) this.#branchUnless(skip)
      this.#spill()
      const value = this.#slot(this.#operands.length - 1)
      this.#code([OP.localGet, ...value, OP.localSet, ...this.#slot(height, result)])
      this.#items.push({ kind: 'branch', op: OP.br, labels })
      if (op === OP.brIf) this.#items.push({ kind: 'label', label: skip })
    }
    if (op !== OP.brIf) this.#skipUnreachable()
  }

  /** Leaves out the rest of the current block, which nothing reaches. */
  #skipUnreachable(): void {
    this.#stacked = 0
    for (let open = 0; ;) {
      const { op, from } = this.#reader.instruction()
      if (open === 0 && (op === OP.end || op === OP.else)) {
        this.#reader.at = from
        return
      }
      if (op >= OP.block && op <= OP.if) open += 1
      if (op === OP.end) open -= 1
    }
  }
}
