// `string.format`. The module's own prints integers with 32 bits, which a time in milliseconds exceeds.

import { COST } from '../limits.ts'
import { toInt64, toUint64 } from '../number-text.ts'
import { Output } from '../output.ts'
import { type HostFunction, type Stack, TYPE } from '../stack.ts'

const PERCENT = 0x25
/** The longest conversion that Lua takes, and one more character. */
const SPEC_BYTES_MAX = 13
const SPEC = /^([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/s
const FLAGS_MAX = 5
/** Lua copies a longer string whole, with the zeros in it. */
const LONG_STRING_BYTES = 100
const RADIX: Readonly<Record<string, number>> = { d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 }
const QUOTED: Readonly<Record<number, string>> = {
  0: '\\000',
  10: '\\\n',
  13: '\\r',
  34: '\\"',
  92: '\\\\',
}

type Spec = { flags: string; width: number; precision: number | null; conversion: string }

/** @param original the module's function, which prints floats */
export function formatWith(original: HostFunction): HostFunction {
  return lua => {
    const count = lua.top
    let at = lua.checkString(1)
    const end = at + lua.length(1)
    lua.vm.charge((end - at) * COST.byte)
    const out = new Output(lua)
    for (let index = 1; at < end;) {
      const byte = lua.vm.bytes[at++] as number
      if (byte !== PERCENT) out.byte(byte)
      else if (lua.vm.bytes[at] === PERCENT) out.byte(lua.vm.bytes[at++] as number)
      else {
        index += 1
        if (index > count) lua.raiseArgument(index, 'no value')
        lua.vm.charge(8 * COST.value)
        const text = lua.vm.bytes.latin1Slice(at, Math.min(at + SPEC_BYTES_MAX, end))
        const [whole, flags = '', width = '', precision, conversion = ''] = SPEC.exec(
          text,
        ) as RegExpExecArray
        if (flags.length > FLAGS_MAX) lua.raise('invalid format (repeated flags)')
        if (width.length > 2 || (precision?.length ?? 0) > 2) {
          lua.raise('invalid format (width or precision too long)')
        }
        at += whole.length
        if (/[eEfgG]/.test(conversion)) writeFloat(lua, out, index, whole, original)
        else {
          const digits = precision === undefined ? null : Number(precision)
          write(lua, out, index, { flags, width: Number(width), precision: digits, conversion })
        }
      }
    }
    return out.push()
  }
}

/** The original reads its first two arguments, so these make way for a while. */
function writeFloat(
  lua: Stack,
  out: Output,
  index: number,
  spec: string,
  original: HostFunction,
): void {
  const { c, state, top } = lua
  const value = lua.type(index) === TYPE.number ? null : lua.checkNumber(index)
  lua.vm.charge(top * COST.byte)
  if (value === null) lua.pushCopy(index)
  else lua.pushNumber(value)
  c.lua_insert(state, 1)
  lua.pushText(`%${spec}`)
  c.lua_insert(state, 1)
  original(lua)
  out.slice(lua.start(-1), lua.start(-1) + lua.length(-1))
  c.lua_settop(state, top + 2)
  c.lua_remove(state, 1)
  c.lua_remove(state, 1)
}

function write(lua: Stack, out: Output, index: number, spec: Spec): void {
  const { conversion, precision } = spec
  const radix = RADIX[conversion]
  if (radix !== undefined) out.text(padded(integerText(lua.checkNumber(index), radix, spec), spec))
  else if (conversion === 'c')
    out.text(beforeZero(padded(characterOf(lua.checkNumber(index)), spec)))
  else if (conversion === 'q') writeQuoted(lua, out, index)
  else if (conversion === 's') {
    const from = lua.checkString(index)
    const length = lua.length(index)
    if (precision === null && length >= LONG_STRING_BYTES) out.slice(from, from + length)
    else {
      const text = lua.vm.bytes.latin1Slice(from, from + Math.min(length, precision ?? length))
      out.text(padded(beforeZero(text), spec))
    }
  } else lua.raise(`invalid option '%${beforeZero(conversion)}' to 'format'`)
}

function characterOf(code: number): string {
  return String.fromCharCode(Math.abs(code) < 2 ** 31 ? code & 0xff : 0)
}

function beforeZero(text: string): string {
  const zero = text.indexOf('\0')
  return zero < 0 ? text : text.slice(0, zero)
}

function padded(text: string, { flags, width }: Spec): string {
  return flags.includes('-') ? text.padEnd(width) : text.padStart(width)
}

function integerText(
  number: number,
  radix: number,
  { flags, width, precision, conversion }: Spec,
): string {
  const isSigned = conversion === 'd' || conversion === 'i'
  const value = isSigned ? toInt64(number) : toUint64(number)
  let digits = value === 0n && precision === 0 ? '' : (value < 0n ? -value : value).toString(radix)
  digits = digits.padStart(precision ?? 0, '0')
  let prefix = ''
  if (value < 0n) prefix = '-'
  else if (isSigned) prefix = ['+', ' '].find(sign => flags.includes(sign)) ?? ''
  else if (flags.includes('#') && radix === 16 && value !== 0n) prefix = '0x'
  else if (flags.includes('#') && radix === 8 && digits[0] !== '0') prefix = '0'
  if (flags.includes('0') && !flags.includes('-') && precision === null) {
    digits = digits.padStart(width - prefix.length, '0')
  }
  return conversion === 'X' ? (prefix + digits).toUpperCase() : prefix + digits
}

function writeQuoted(lua: Stack, out: Output, index: number): void {
  const from = lua.checkString(index)
  const end = from + lua.length(index)
  lua.vm.charge((end - from) * 3 * COST.byte)
  out.text('"')
  for (let at = from; at < end; at += 1) {
    const byte = lua.vm.bytes[at] as number
    const quoted = QUOTED[byte]
    if (quoted === undefined) out.byte(byte)
    else out.text(quoted)
  }
  out.text('"')
}
