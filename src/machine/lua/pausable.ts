// Rewrites a module so that a run can leave WebAssembly in the middle, and go on later.
//
// A pause begins in an import, which sets the mode to UNWIND. Each function on the stack then saves its locals and the
// number of its current call in a second memory, and returns. To go on, the host sets REWIND and repeats its own call.
// Each function restores its locals and jumps to that call, down to the import, which sets RUN again.

import { assert } from '../../base/assert.ts'
import type { Sliced } from '../../base/sliced.ts'
import { type FlatBody, flattened, type Item, type Label } from './flat-body.ts'
import {
  leb,
  moduleOf,
  OP,
  SECTION,
  type Signature,
  sized,
  VALUE_TYPE,
  WasmReader,
} from './wasm-reader.ts'

export const MODE = { run: 0, unwind: 1, rewind: 2 } as const
/** The name under which the module exports its mode. */
export const MODE_EXPORT = 'mode'

/** Room for the frames of the deepest stack that Lua allows. Pages that are never touched take no memory. */
const FRAME_PAGES = 128
const LOCAL_BYTES = 8
/** The flag of a load or store that names its memory, and that memory. */
const IN_FRAMES = [0x40, 1]
const EXPORT_GLOBAL = 3
const MUTABLE_ZERO = [VALUE_TYPE.i32, 1, OP.i32Const, 0, OP.end]

type Globals = { readonly mode: number; readonly frames: number }

/** @param pausing the imports in which a pause may begin, or through which it may pass */
export function* pausable(module: Uint8Array, pausing: readonly number[]): Sliced<Uint8Array> {
  const reader = new WasmReader(module, 0)
  const header = reader.header()
  const sections = reader.sections()
  const open = (id: number) => new WasmReader(sections.get(id) as Uint8Array, 0)
  const append = (id: number, ...items: number[][]) => {
    const section = open(id)
    const count = section.integer()
    const more = Uint8Array.from(items.flat())
    const parts = [Uint8Array.from(leb(count + items.length)), section.rest(), more]
    sections.set(id, Buffer.concat(parts))
    return count
  }
  const types = open(SECTION.type).signatures()
  const imports = open(SECTION.import).importedTypes()
  const functions = open(SECTION.function)
  const signatures = [...imports, ...functions.list(() => functions.integer())].map(
    type => types[type] as Signature,
  )
  const code = open(SECTION.code)
  const bodies = code.list(() => code.take(code.integer()))
  const pauses = yield* callersOf(pausing, bodies, imports.length)

  const mode = append(SECTION.global, MUTABLE_ZERO, MUTABLE_ZERO)
  append(SECTION.memory, [0, ...leb(FRAME_PAGES)])
  append(SECTION.export, [MODE_EXPORT.length, ...Buffer.from(MODE_EXPORT), EXPORT_GLOBAL, mode])
  for (const [i, body] of bodies.entries()) {
    const index = imports.length + i
    if (!pauses.has(index)) continue
    const signature = signatures[index] as Signature
    const flat = flattened(body, signature, { types, signatures, pauses })
    bodies[i] = new BodyWriter(flat, { mode, frames: mode + 1 }).write(signature)
    yield
  }
  const count = Uint8Array.from(leb(bodies.length))
  sections.set(SECTION.code, Buffer.concat([count, ...bodies.map(sized)]))
  return moduleOf(header, sections)
}

/** `imports`, and all functions that may reach one of them. A call through the table may reach any function. */
function* callersOf(
  imports: readonly number[],
  bodies: Uint8Array[],
  first: number,
): Sliced<Set<number>> {
  const reaching = new Set(imports)
  const callers = new Map<number, number[]>()
  for (const [i, body] of bodies.entries()) {
    const reader = new WasmReader(body, 0)
    reader.localTypes()
    while (reader.at < body.length) {
      const { op, operand } = reader.instruction()
      if (op === OP.callIndirect) reaching.add(first + i)
      if (op === OP.call) callers.set(operand, [...(callers.get(operand) ?? []), first + i])
    }
    yield
  }
  for (const callee of reaching)
    for (const caller of callers.get(callee) ?? []) reaching.add(caller)
  return reaching
}

/** Writes a flat body as WebAssembly. Each label becomes the end of a block that opens with its function or loop. */
class BodyWriter {
  readonly #body: FlatBody
  readonly #globals: Globals
  /** The local with the number of the call that the function rewinds to; 0: it runs. */
  readonly #point: number[]
  readonly #save: Label = {}
  readonly #out: number[] = []
  /** The targets of branches, by their place among the open blocks. */
  readonly #levels = new Map<Label, number>()
  #level = 0

  constructor(body: FlatBody, globals: Globals) {
    this.#body = body
    this.#globals = globals
    this.#point = leb(body.locals.push(VALUE_TYPE.i32) - 1)
  }

  write({ parameters, result }: Signature): Uint8Array {
    const { locals, items } = this.#body
    const { mode, frames } = this.#globals
    const own = locals.slice(parameters.length)
    this.#emit(leb(own.length))
    for (const type of own) this.#emit([1, type])
    const size = [OP.i32Const, ...leb(locals.length * LOCAL_BYTES)]
    const place = (i: number) => [...IN_FRAMES, ...leb(i * LOCAL_BYTES)]
    // The loads and the stores of the four types are in the order of these.
    const kind = (type: number) => VALUE_TYPE.i32 - type

    this.#emit([OP.globalGet, mode, OP.if, VALUE_TYPE.none])
    this.#emit([OP.globalGet, frames, ...size, OP.subtract, OP.globalSet, frames])
    for (const [i, type] of locals.entries())
      this.#emit([OP.globalGet, frames, OP.load + kind(type), ...place(i), OP.localSet, ...leb(i)])
    this.#emit([OP.end])

    this.#open(OP.block, this.#save)
    this.#region(items)
    this.#emit([OP.unreachable])
    this.#close()

    for (const [i, type] of locals.entries())
      this.#emit([OP.globalGet, frames, OP.localGet, ...leb(i), OP.store + kind(type), ...place(i)])
    this.#emit([OP.globalGet, frames, ...size, OP.add, OP.globalSet, frames])
    // The caller ignores the result.
    if (result !== null) this.#emit([OP.i32Const, 0, OP.load + kind(result), ...place(0)])
    this.#emit([OP.end])
    return Uint8Array.from(this.#out)
  }

  #emit(bytes: Iterable<number>): void {
    for (const byte of bytes) this.#out.push(byte)
  }

  #open(op: number, label: Label): void {
    this.#emit([op, VALUE_TYPE.none])
    this.#level += 1
    this.#levels.set(label, this.#level)
  }

  #close(): void {
    this.#emit([OP.end])
    this.#level -= 1
  }

  #depth(label: Label): number[] {
    return leb(this.#level - (this.#levels.get(label) as number))
  }

  /** The body of the function, or of a loop. A rewinding run passes its start, and jumps on from there. */
  #region(items: readonly Item[]): void {
    const targets: Label[] = []
    const ends: Label[] = []
    let first = 0
    for (const item of items) {
      if (item.kind === 'label') ends.push(item.label)
      if ((item.kind !== 'call' && item.kind !== 'loop') || item.points === 0) continue
      first ||= item.point
      ends.push(item)
      for (let i = 0; i < item.points; i += 1) targets.push(item)
    }
    for (const label of ends.toReversed()) this.#open(OP.block, label)
    if (targets.length > 0) {
      this.#emit([OP.localGet, ...this.#point])
      this.#open(OP.if, {})
      this.#emit([OP.localGet, ...this.#point, OP.i32Const, ...leb(first), OP.subtract])
      this.#branchTable(targets)
      this.#close()
    }
    for (const item of items) this.#item(item)
  }

  #branchTable(labels: readonly Label[]): void {
    assert(labels.length > 0, 'a table of branches has a default')
    this.#emit([OP.brTable, ...leb(labels.length - 1)])
    for (const label of labels) this.#emit(this.#depth(label))
  }

  #item(item: Item): void {
    switch (item.kind) {
      case 'code':
        this.#emit(item.bytes)
        break
      case 'label':
        this.#close()
        break
      case 'branch':
        if (item.op === OP.brTable) this.#branchTable(item.labels)
        else this.#emit([item.op, ...this.#depth(item.labels[0] as Label)])
        break
      case 'loop':
        if (item.points > 0) this.#close()
        this.#open(OP.loop, item.label)
        this.#region(item.items)
        this.#close()
        break
      case 'call':
        this.#close()
        this.#emit([OP.i32Const, 0, OP.localSet, ...this.#point])
        this.#emit([...item.bytes, OP.globalGet, this.#globals.mode])
        this.#open(OP.if, {})
        this.#emit([OP.i32Const, ...leb(item.point), OP.localSet, ...this.#point])
        this.#emit([OP.br, ...this.#depth(this.#save)])
        this.#close()
    }
  }
}
