// Reads the binary format of WebAssembly 1.0, as far as patch.ts and pausable.ts need it.

import { assert } from '../../base/assert.ts'

export const OP = {
  unreachable: 0x00,
  nop: 0x01,
  block: 0x02,
  loop: 0x03,
  if: 0x04,
  else: 0x05,
  end: 0x0b,
  br: 0x0c,
  brIf: 0x0d,
  brTable: 0x0e,
  return: 0x0f,
  call: 0x10,
  callIndirect: 0x11,
  drop: 0x1a,
  select: 0x1b,
  localGet: 0x20,
  localSet: 0x21,
  localTee: 0x22,
  globalGet: 0x23,
  globalSet: 0x24,
  load: 0x28,
  loadSignedByte: 0x2c,
  store: 0x36,
  lastStore: 0x3e,
  memorySize: 0x3f,
  i32Const: 0x41,
  i64Const: 0x42,
  f32Const: 0x43,
  f64Const: 0x44,
  isZero: 0x45,
  lessThan: 0x48,
  f64Equal: 0x61,
  add: 0x6a,
  subtract: 0x6b,
  f64Ceil: 0x9b,
  f64Divide: 0xa3,
  lastPlain: 0xc4,
  /** Newer than 1.0. Only patch.ts writes it. */
  truncateSaturating: 0xfc,
} as const

export const SECTION = {
  type: 1,
  import: 2,
  function: 3,
  memory: 5,
  global: 6,
  export: 7,
  code: 10,
} as const
export const VALUE_TYPE = { none: 0x40, i32: 0x7f, i64: 0x7e, f32: 0x7d, f64: 0x7c } as const
const HEADER_BYTES = 8

export type Signature = { readonly parameters: readonly number[]; readonly result: number | null }

/** An instruction, with its place in the module. `operand` is the first one, if that is an integer. */
export type Instruction = { op: number; operand: number; from: number; to: number }

export class WasmReader {
  readonly bytes: Uint8Array
  at: number

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes
    this.at = at
  }

  byte(): number {
    return this.bytes[this.at++] as number
  }

  /** An integer in LEB128, read without a sign. */
  integer(): number {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = this.byte()
      value += (byte & 0x7f) * scale
      if (byte < 0x80) return value
    }
  }

  take(count: number): Uint8Array {
    this.at += count
    return this.bytes.subarray(this.at - count, this.at)
  }

  rest(): Uint8Array {
    return this.take(this.bytes.length - this.at)
  }

  header(): Uint8Array {
    return this.take(HEADER_BYTES)
  }

  /** All that follows the header, by id and in order. */
  sections(): Map<number, Uint8Array> {
    const sections = new Map<number, Uint8Array>()
    while (this.at < this.bytes.length) sections.set(this.byte(), this.take(this.integer()))
    return sections
  }

  /** The section of types. */
  signatures(): Signature[] {
    return this.list(() => {
      this.byte()
      const parameters = [...this.take(this.integer())]
      return { parameters, result: this.take(this.integer())[0] ?? null }
    })
  }

  /** The section of imports, which are all functions. @returns the indexes of their types */
  importedTypes(): number[] {
    return this.list(() => {
      this.take(this.integer())
      this.take(this.integer())
      this.byte()
      return this.integer()
    })
  }

  /** The beginning of a function's body. */
  localTypes(): number[] {
    return this.list(() => new Array<number>(this.integer()).fill(this.byte())).flat()
  }

  /** A count, and that many items. */
  list<T>(item: (index: number) => T): T[] {
    return Array.from({ length: this.integer() }, (_, index) => item(index))
  }

  instruction(): Instruction {
    const from = this.at
    const op = this.byte()
    assert(op <= OP.lastPlain || op === OP.truncateSaturating, 'an instruction is known')
    let operand = 0
    if (op === OP.brTable) {
      for (let targets = this.integer(); targets >= 0; targets -= 1) this.integer()
    } else if (op === OP.f32Const) this.at += 4
    else if (op === OP.f64Const) this.at += 8
    else if (op === OP.callIndirect || (op >= OP.load && op <= OP.lastStore)) {
      operand = this.integer()
      this.integer()
    } else if (hasOneInteger(op)) operand = this.integer()
    return { op, operand, from, to: this.at }
  }
}

function hasOneInteger(op: number): boolean {
  return (
    (op >= OP.block && op <= OP.if) ||
    op === OP.br ||
    op === OP.brIf ||
    op === OP.call ||
    op === OP.truncateSaturating ||
    (op >= OP.localGet && op <= OP.globalSet) ||
    (op >= OP.memorySize && op <= OP.i64Const)
  )
}

/** `bytes` after their length. */
export function sized(bytes: Uint8Array): Uint8Array {
  return Buffer.concat([Uint8Array.from(leb(bytes.length)), bytes])
}

export function moduleOf(header: Uint8Array, sections: Map<number, Uint8Array>): Uint8Array {
  const parts = [...sections].flatMap(([id, content]) => [Uint8Array.of(id), sized(content)])
  return Buffer.concat([header, ...parts])
}

/** A number that is not negative in LEB128. It reads the same with and without a sign. */
export function leb(value: number): number[] {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...leb(value >>> 7)]
}
