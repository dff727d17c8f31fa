// The library `cjson` and its settings. They last for one run; in Redis they last until the scripts are flushed.

import { COST } from '../limits.ts'
import { inSteps } from '../nested-steps.ts'
import type { CurrentRun } from '../run.ts'
import { type HostFunction, type Library, type Stack, TYPE, UPVALUE } from '../stack.ts'
import { decode } from './json-decoder.ts'
import { encode } from './json-encoder.ts'
import { JSON_DEFAULTS, type JsonSettings } from './json-settings.ts'

const INT_MAX = 2 ** 31 - 1
const SWITCH = ['off', 'on']

/** Reads an argument into a setting, unless it is nil, and pushes the setting. */
type Option = (lua: Stack, index: number, settings: JsonSettings) => void

function integer(name: keyof JsonSettings, min: number, max: number): Option {
  return (lua, index, settings) => {
    const value = lua.checkInt(index, settings[name])
    if (value < min || value > max)
      lua.raiseArgument(1, `expected integer between ${min} and ${max}`)
    settings[name] = value
    lua.pushNumber(value)
  }
}

function choice(name: keyof JsonSettings, names: readonly string[]): Option {
  return (lua, index, settings) => {
    if (lua.type(index) === TYPE.boolean) settings[name] = Number(lua.isTrue(index))
    else if (lua.type(index) !== TYPE.nil) {
      const word = lua.cText(index)
      if (!names.includes(word)) lua.raiseArgument(index, `invalid option '${word.slice(0, 100)}'`)
      settings[name] = names.indexOf(word)
    }
    if (settings[name] < SWITCH.length) lua.pushBoolean(settings[name] === 1)
    else lua.pushText(names[settings[name]] as string)
  }
}

const OPTIONS: Readonly<Record<string, readonly Option[]>> = {
  encode_sparse_array: [
    choice('convertsSparse', SWITCH),
    integer('sparseRatio', 0, INT_MAX),
    integer('sparseSafe', 0, INT_MAX),
  ],
  encode_max_depth: [integer('encodeDepth', 1, INT_MAX)],
  decode_max_depth: [integer('decodeDepth', 1, INT_MAX)],
  encode_number_precision: [integer('precision', 1, 14)],
  encode_keep_buffer: [choice('keepsBuffer', SWITCH)],
  encode_invalid_numbers: [choice('encodesInvalid', [...SWITCH, 'null'])],
  decode_invalid_numbers: [choice('decodesInvalid', SWITCH)],
}

/** Pushes the table. */
export function pushJson(lua: Stack, current: CurrentRun): void {
  /** The functions of each copy of the library have its number as their upvalue. */
  const copyOf = () => lua.c.lua_tonumber(lua.state, UPVALUE)
  const settings = () => current().json?.get(copyOf()) ?? JSON_DEFAULTS
  const configure =
    (options: readonly Option[]): HostFunction =>
    () => {
      if (lua.top > options.length)
        lua.raiseArgument(options.length + 1, 'found too many arguments')
      lua.c.lua_settop(lua.state, options.length)
      lua.vm.charge(COST.number)
      const changed = { ...settings() }
      const run = current()
      run.json ??= new Map()
      run.json.set(copyOf(), changed)
      for (const [i, option] of options.entries()) option(lua, i + 1, changed)
      return options.length
    }
  const library: Library = {
    encode: () => inSteps(lua, () => encode(checkOne(lua), settings())),
    decode: () => inSteps(lua, () => decode(checkOne(lua), settings())),
    ...Object.fromEntries(
      Object.entries(OPTIONS).map(([name, options]) => [name, configure(options)]),
    ),
    new: () => pushCopy(++current().jsonCopies),
  }
  const pointers = Object.entries(library).map(([name, f]) => [name, lua.pointerTo(f)] as const)
  const pushCopy = (copy: number): number => {
    lua.pushTable()
    for (const [name, pointer] of pointers) {
      lua.pushNumber(copy)
      lua.c.lua_pushcclosure(lua.state, pointer, 1)
      lua.setField(-2, name)
    }
    lua.pushNull()
    lua.setField(-2, 'null')
    lua.setConstants({ _NAME: 'cjson', _VERSION: '2.1.0' })
    return 1
  }
  pushCopy(0)
}

function checkOne(lua: Stack): Stack {
  if (lua.top !== 1) lua.raiseArgument(1, 'expected 1 argument')
  return lua
}
