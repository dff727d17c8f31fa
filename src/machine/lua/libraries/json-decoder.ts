// `cjson.decode`. It reads the text in place, and a zero ends it.

import { COST } from '../limits.ts'
import type { NestedSteps } from '../nested-steps.ts'
import { Output } from '../output.ts'
import type { Stack } from '../stack.ts'
import type { JsonSettings } from './json-settings.ts'

/** The names are those in the errors of Redis. */
const PUNCTUATION = Array.from({ length: 128 }, (_, byte) => {
  const names: Record<string, string> = {
    '{': 'T_OBJ_BEGIN',
    '}': 'T_OBJ_END',
    '[': 'T_ARR_BEGIN',
    ']': 'T_ARR_END',
    ':': 'T_COLON',
    ',': 'T_COMMA',
    '\0': 'T_END',
  }
  return names[String.fromCharCode(byte)]
})
const ESCAPED: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  t: '\t',
  n: '\n',
  f: '\f',
  r: '\r',
}
const [QUOTE, BACKSLASH, MINUS] = [0x22, 0x5c, 0x2d]
/** What `strtod` of C reads. */
const DECIMAL = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?/i
const NOT_DECIMAL =
  /^[-+]?(?:0x(?:[\da-f]+\.?[\da-f]*|\.[\da-f]+)(?:p[-+]?\d+)?|inf(?:inity)?|nan)/i
/** The beginnings of numbers that C has and JSON has not. */
const NOT_JSON = /^(?:\+|-?(?:0[x\d]|inf|nan))/i
const EXACT_DIGITS = 15

const isDigit = (byte: number) => byte >= 0x30 && byte <= 0x39
const isSpace = (byte: number) => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09
/** Letters, digits, signs and the point. */
const isInWord = (byte: number) =>
  isDigit(byte) ||
  ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a) ||
  byte === 0x2b ||
  byte === MINUS ||
  byte === 0x2e

export function decode(lua: Stack, settings: Readonly<JsonSettings>): NestedSteps {
  const start = lua.checkString(1)
  if (lua.length(1) >= 2 && (lua.vm.bytes[start] === 0 || lua.vm.bytes[start + 1] === 0)) {
    lua.raise('JSON parser does not support UTF-16 or UTF-32')
  }
  lua.vm.charge(lua.length(1) * COST.byte)
  return new Decoder(lua, start, settings).whole()
}

class Decoder {
  readonly #lua: Stack
  readonly #start: number
  readonly #settings: Readonly<JsonSettings>
  #at: number
  /** Where the last token begins. */
  #tokenAt = 0

  constructor(lua: Stack, start: number, settings: Readonly<JsonSettings>) {
    this.#lua = lua
    this.#start = start
    this.#at = start
    this.#settings = settings
  }

  *whole(): NestedSteps {
    const table = this.#value(this.#token(), 0)
    if (table !== null) yield table
    this.#expect(this.#token(), 'T_END', 'the end')
  }

  #expect(token: string, wanted: string, name: string): void {
    if (token !== wanted) this.#refuse(token, name)
  }

  #refuse(token: string, name: string): never {
    return this.#lua.raise(
      `Expected ${name} but found ${token} at character ${this.#tokenAt - this.#start + 1}`,
    )
  }

  /** @returns the steps that fill the value, if it is a table */
  #value(token: string, depth: number): NestedSteps | null {
    if (token === 'T_STRING' || token === 'T_NUMBER' || token === 'T_BOOLEAN' || token === 'T_NULL')
      return null
    if (token !== 'T_OBJ_BEGIN' && token !== 'T_ARR_BEGIN') this.#refuse(token, 'value')
    const lua = this.#lua
    if (depth >= this.#settings.decodeDepth || !lua.mayNest(depth) || !lua.reserve(4)) {
      lua.raise(
        `Found too many nested data structures (${depth + 1}) at character ${this.#at - this.#start}`,
      )
    }
    lua.pushTable()
    return this.#fill(token === 'T_ARR_BEGIN', depth)
  }

  *#fill(isArray: boolean, depth: number): NestedSteps {
    const lua = this.#lua
    const end = isArray ? 'T_ARR_END' : 'T_OBJ_END'
    let next = this.#token()
    if (next === end) return
    for (let position = 1; ; position += 1) {
      if (!isArray) {
        this.#expect(next, 'T_STRING', 'object key string')
        this.#expect(this.#token(), 'T_COLON', 'colon')
        next = this.#token()
      }
      const table = this.#value(next, depth + 1)
      if (table !== null) yield table
      if (lua.mustPause) yield null
      if (isArray) lua.setItem(position)
      else lua.setPair()
      next = this.#token()
      if (next === end) return
      this.#expect(next, 'T_COMMA', isArray ? 'comma or array end' : 'comma or object end')
      next = this.#token()
    }
  }

  /** Pushes the token if it is a value. @returns its name, or what is wrong with it */
  #token(): string {
    const { vm } = this.#lua
    vm.charge(COST.value)
    const { bytes } = vm
    while (isSpace(bytes[this.#at] as number)) this.#at += 1
    this.#tokenAt = this.#at
    const byte = bytes[this.#at] as number
    if (byte === QUOTE) return this.#string()
    const punctuation = PUNCTUATION[byte]
    if (punctuation === undefined) return this.#integer() ? 'T_NUMBER' : this.#word()
    this.#at += 1
    return punctuation
  }

  /** The fast way for the usual number. */
  #integer(): boolean {
    const { bytes } = this.#lua.vm
    const from = bytes[this.#at] === MINUS ? this.#at + 1 : this.#at
    let at = from
    let value = 0
    for (; isDigit(bytes[at] as number); at += 1)
      value = value * 10 + ((bytes[at] as number) - 0x30)
    const digits = at - from
    if (digits === 0 || digits > EXACT_DIGITS || isInWord(bytes[at] as number)) return false
    if (digits > 1 && bytes[from] === 0x30) return false
    this.#lua.pushNumber(from === this.#at ? value : -value)
    this.#at = at
    return true
  }

  #word(): string {
    const lua = this.#lua
    let end = this.#at
    while (isInWord(lua.vm.bytes[end] as number)) end += 1
    lua.vm.charge(2 * COST.value + (end - this.#at) * 2 * COST.byte)
    const word = lua.vm.bytes.latin1Slice(this.#at, end)
    if (word.startsWith('null')) {
      this.#at += 4
      lua.pushNull()
      return 'T_NULL'
    }
    if (word.startsWith('true') || word.startsWith('false')) {
      this.#at += word[0] === 't' ? 4 : 5
      lua.pushBoolean(word[0] === 't')
      return 'T_BOOLEAN'
    }
    lua.vm.charge(COST.number)
    const isRefused = NOT_JSON.test(word) && !this.#settings.decodesInvalid
    if (!/^[-\d]/.test(word) && (isRefused || !NOT_JSON.test(word))) return 'invalid token'
    const other = NOT_DECIMAL.exec(word)?.[0]
    const text = other ?? DECIMAL.exec(word)?.[0]
    if (isRefused || text === undefined) return 'invalid number'
    this.#at += text.length
    if (other === undefined) lua.pushNumber(Number(text))
    else {
      lua.pushText(text)
      const value = lua.checkNumber(-1)
      lua.pop(1)
      lua.pushNumber(value)
    }
    return 'T_NUMBER'
  }

  #string(): string {
    const lua = this.#lua
    const { bytes } = lua.vm
    let out: Output | null = null
    let from = this.#at + 1
    let at = from
    for (let byte = bytes[at]; byte !== QUOTE; byte = bytes[at]) {
      if (byte !== 0 && byte !== BACKSLASH) {
        at += 1
        continue
      }
      this.#tokenAt = at
      if (byte === 0) return 'unexpected end of string'
      lua.vm.charge(COST.value)
      out ??= new Output(lua)
      out.slice(from, at)
      const letter = String.fromCharCode(bytes[at + 1] as number)
      const length = letter === 'u' ? this.#unicode(at, out) : 2
      if (length === 0) return 'invalid unicode escape code'
      if (letter !== 'u') {
        const text = ESCAPED[letter]
        if (text === undefined) return 'invalid escape code'
        out.text(text)
      }
      at += length
      from = at
    }
    this.#tokenAt = this.#at
    this.#at = at + 1
    if (out === null) lua.pushSlice(from, at - from)
    else {
      out.slice(from, at)
      out.push()
    }
    return 'T_STRING'
  }

  /** Writes the character of a `\u` escape or of a pair of them. @returns the bytes that it read; 0 if invalid */
  #unicode(at: number, out: Output): number {
    const { vm } = this.#lua
    vm.charge(COST.number)
    const escapes = /^\\u(?:(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})|(?!d[89a-f])([\da-f]{4}))/i
    const text = vm.bytes.latin1Slice(at, Math.min(at + 12, vm.bytes.length))
    const [whole, high, low, single] = escapes.exec(text) ?? []
    if (whole === undefined || whole.includes('U')) return 0
    const units = (single === undefined ? [high, low] : [single]).map(hex => Number(`0x${hex}`))
    out.text(Buffer.from(units.map(unit => String.fromCharCode(unit)).join('')).latin1Slice())
    return whole.length
  }
}
