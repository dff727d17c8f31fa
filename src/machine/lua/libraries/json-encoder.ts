// `cjson.encode`.

import { COST } from '../limits.ts'
import type { NestedSteps } from '../nested-steps.ts'
import { Output } from '../output.ts'
import { type Stack, TYPE } from '../stack.ts'
import type { JsonSettings } from './json-settings.ts'

const TYPE_NAMES = [
  'nil',
  'boolean',
  'userdata',
  'number',
  'string',
  'table',
  'function',
  'userdata',
  'thread',
]
/** By byte: its escape, or '' if it stands for itself. */
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  if (byte === 0x2f) return '\\/'
  if (byte === 0x7f) return '\\u007f'
  const text = JSON.stringify(String.fromCharCode(byte)).slice(1, -1)
  return text.length > 1 ? text : ''
})
const IS_ESCAPED = Uint8Array.from(ESCAPES, text => text.length)

export function* encode(lua: Stack, settings: Readonly<JsonSettings>): NestedSteps {
  const out = new Output(lua)
  const table = new Encoder(lua, out, settings).value(0)
  if (table !== null) yield table
  out.push()
}

class Encoder {
  readonly #lua: Stack
  readonly #out: Output
  readonly #settings: Readonly<JsonSettings>

  constructor(lua: Stack, out: Output, settings: Readonly<JsonSettings>) {
    this.#lua = lua
    this.#out = out
    this.#settings = settings
  }

  /** Writes the value on top. @returns the steps that do so, if it is a table */
  value(depth: number): NestedSteps | null {
    const lua = this.#lua
    lua.vm.charge(COST.value)
    const type = lua.type(-1)
    if (type === TYPE.string) this.#string(-1)
    else if (type === TYPE.number) this.#number(-1)
    else if (type === TYPE.boolean) this.#out.text(lua.isTrue(-1) ? 'true' : 'false')
    else if (type === TYPE.nil || type === TYPE.pointer) this.#out.text('null')
    else if (type === TYPE.table) {
      if (depth >= this.#settings.encodeDepth || !lua.mayNest(depth) || !lua.reserve(3)) {
        lua.raise(`Cannot serialise, excessive nesting (${depth + 1})`)
      }
      return this.#table(depth + 1)
    } else this.#refuse(-1, 'type not supported')
    return null
  }

  #refuse(index: number, reason: string): never {
    return this.#lua.raise(`Cannot serialise ${TYPE_NAMES[this.#lua.type(index)]}: ${reason}`)
  }

  #string(index: number): void {
    const out = this.#out
    const { vm } = this.#lua
    let from = this.#lua.start(index)
    const end = from + this.#lua.length(index)
    vm.charge((end - from) * COST.byte)
    const { bytes } = vm
    out.text('"')
    for (let at = from; at < end; at += 1) {
      if (IS_ESCAPED[bytes[at] as number] === 0) continue
      vm.charge(COST.value)
      out.slice(from, at)
      out.text(ESCAPES[bytes[at] as number] as string)
      from = at + 1
    }
    out.slice(from, end)
    out.text('"')
  }

  #number(index: number): void {
    const value = this.#lua.number(index)
    const { encodesInvalid, precision } = this.#settings
    if (!Number.isFinite(value) && encodesInvalid === 0)
      this.#refuse(index, 'must not be NaN or Inf')
    if (!Number.isFinite(value) && encodesInvalid === 2) this.#out.text('null')
    else this.#out.text(Number.isNaN(value) ? 'nan' : this.#lua.numberText(value, precision))
  }

  *#table(depth: number): NestedSteps {
    const lua = this.#lua
    let count = 0
    let last = 0
    for (lua.pushNil(); lua.next(); lua.pop(1)) {
      const key = lua.type(-2) === TYPE.number ? lua.number(-2) : 0
      if (Math.floor(key) !== key || key < 1) {
        lua.pop(2)
        last = 0
        break
      }
      // Redis keeps the last index in an `int`, which a larger one makes negative.
      if (key > last) last = key < 2 ** 31 ? key : -1
      count += 1
      if (lua.mustPause) yield null
    }
    const length = this.#arrayLength(count, last)
    yield length > 0 ? this.#array(length, depth) : this.#object(depth)
  }

  /** @param last the highest key, if all are positions @returns 0 if the table is written as an object */
  #arrayLength(count: number, last: number): number {
    const { convertsSparse, sparseRatio, sparseSafe } = this.#settings
    if (sparseRatio === 0 || last <= count * sparseRatio || last <= sparseSafe) return last
    return convertsSparse ? 0 : this.#refuse(-1, 'excessively sparse array')
  }

  *#array(length: number, depth: number): NestedSteps {
    for (let i = 1; i <= length; i += 1) {
      this.#out.text(i === 1 ? '[' : ',')
      this.#lua.pushItem(-1, i)
      const table = this.value(depth)
      if (table !== null) yield table
      if (this.#lua.mustPause) yield null
      this.#lua.pop(1)
    }
    this.#out.text(']')
  }

  *#object(depth: number): NestedSteps {
    const lua = this.#lua
    const out = this.#out
    out.text('{')
    const start = out.length
    for (lua.pushNil(); lua.next(); lua.pop(1)) {
      if (out.length > start) out.text(',')
      if (lua.type(-2) === TYPE.string) this.#string(-2)
      else if (lua.type(-2) === TYPE.number) {
        out.text('"')
        this.#number(-2)
        out.text('"')
      } else this.#refuse(-2, 'table key must be a number or string')
      out.text(':')
      const table = this.value(depth)
      if (table !== null) yield table
      if (lua.mustPause) yield null
    }
    out.text('}')
  }
}
