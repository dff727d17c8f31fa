// How one option's value is read, whether it comes from YAML or from the environment.

import type { NamedAddress } from '../base/listener.ts'
import { UNDECODABLE } from '../base/text-encoding.ts'
import type { NodeId } from '../base/types.ts'
import type { Address } from '../topology/slot-map.ts'
import type { Option } from './option.ts'
import {
  readBoolean,
  readChoice,
  readDuration,
  readFraction,
  readInteger,
  readSize,
  writtenDuration,
  writtenSize,
} from './quantities.ts'
import type { SecretText } from './secret-text.ts'
import type { OPTIONS, OptionKey } from './table.ts'
import { quoted, tidied } from './written.ts'

/** A node that bootstraps the cluster, and where its peers connect to it. */
export type Seed = Address & {
  readonly id: NodeId
  /** `n1`. */
  readonly name: string
}

type Read<O> = O extends { kind: 'integer' | 'size' | 'duration' | 'fraction' }
  ? number | (O extends { default: null } ? null : never)
  : O extends { kind: 'flag' }
    ? boolean
    : O extends { kind: 'choice'; choices: readonly (infer C)[] }
      ? C
      : O extends { kind: 'address'; default: null }
        ? Address | null
        : O extends { kind: 'address' }
          ? Address
          : O extends { kind: 'seeds' }
            ? readonly Seed[]
            : O extends { kind: 'listeners' }
              ? readonly NamedAddress[]
              : O extends { kind: 'origins' | 'names' | 'members' }
                ? readonly string[]
                : O extends { kind: 'secret' }
                  ? SecretText
                  : string

/** The type of a key's value. */
export type OptionValue<K extends OptionKey> = Read<(typeof OPTIONS)[K]>

type Value =
  | number
  | boolean
  | string
  | Address
  | SecretText
  | readonly Seed[]
  | readonly NamedAddress[]
  | readonly string[]
  | null
type Ranged = Extract<Option, { range: unknown }>
type Raw = string | readonly string[] | null

/** The value of an option that nothing sets. */
export function defaultOf(option: Option): Value {
  if (option.kind === 'secret') return { text: '', literal: '', dropped: null }
  const value = option.default
  if (option.kind === 'address') return parseOption(option, option.default) as Value
  return value ?? (parseOption(option, null) as Value)
}

/**
 * Reads the text or the list of an option. Null: a key without a value. settings.ts reads paths and secrets.
 *
 * @returns the value, or an Error whose message follows the option's name
 */
export function parseOption(option: Option, raw: Raw): Value | Error {
  switch (option.kind) {
    case 'seeds':
      return parseSeeds(raw)
    case 'listeners':
      return parseListeners(raw)
    case 'members':
      return `${raw}`.toLowerCase() === 'wait'
        ? ['wait']
        : parseTexts(raw, addressTextOf, 'host:port')
    case 'origins':
      return parseTexts(raw, originOf, ORIGIN_WORDS)
    case 'names':
      return parseTexts(raw, hostNameOf, HOST_NAME_WORDS)
  }
  if (raw === null)
    return option.default === null
      ? null
      : new Error('has no value. If it is ~ or null, or begins with # or &, put it in quotes')
  if (typeof raw !== 'string')
    return new Error('needs one value, not a list. If it has brackets, put it in quotes')
  if (raw.includes(UNDECODABLE))
    return new Error(`is not valid UTF-8: ${quoted(raw)}. Save it as UTF-8`)
  if (option.kind === 'address')
    return option.default === null && raw === '' ? null : parseAddress(raw)
  if (option.default === null && raw.toLowerCase() === 'auto') return null
  switch (option.kind) {
    case 'integer':
      return inRange(readInteger(raw), option, raw)
    case 'size':
      return inRange(readSize(raw), option, raw)
    case 'duration':
      return inRange(readDuration(raw, option.unit ?? 'ms', option.unit ?? 'ms'), option, raw)
    case 'fraction':
      return readFraction(raw)
    case 'flag':
      return readBoolean(raw)
    case 'choice':
      return readChoice(raw, option.choices)
    case 'text':
      if (raw === option.default || option.shape?.[0].test(raw) !== false) return raw
      return new Error(`must be ${option.shape[1]}: ${quoted(raw)}`)
    default:
      return raw
  }
}

/** A value of `option` as people write it: `64mb`, `30s`. */
export function writtenNumber(option: Ranged, value: number): string {
  if (option.kind === 'duration') return writtenDuration(value, option.unit ?? 'ms')
  return option.kind === 'size' ? writtenSize(value) : `${value}`
}

function inRange(value: number | Error, option: Ranged, raw: string): number | Error {
  const [least, most] = option.range
  if (value instanceof Error || (value >= least && value <= most)) return value
  const range = `from ${writtenNumber(option, least)} to ${writtenNumber(option, most)}`
  const unit = option.kind === 'duration' ? (option.unit ?? 'ms') : 'bytes'
  const isBare = option.kind !== 'integer' && /^\d+$/.test(raw)
  return new Error(
    `must be ${range}: ${quoted(raw)}${isBare ? `, which without a unit is in ${unit}` : ''}`,
  )
}

/** Reads `host:port` or `[v6]:port`. */
export function parseAddress(raw: string): Address | Error {
  const parts = /^(?:\[([0-9a-fA-F:.]+)\]|([^\s:[\]]+)):(\d{1,5})$/.exec(tidied(raw))
  if (parts === null) return new Error(`is not host:port: ${quoted(raw)}`)
  const port = Number(parts[3])
  if (port < 1 || port > 65_535) return new Error(`needs a port from 1 to 65535: ${quoted(raw)}`)
  return { host: parts[1] ?? parts[2] ?? '', port }
}

function addressTextOf(item: string): string | null {
  return parseAddress(item) instanceof Error ? null : item
}

/** The items of a list, or of one string with commas. */
function itemsOf(raw: Raw): readonly string[] {
  if (raw === null || raw === '') return []
  return (typeof raw === 'string' ? raw.split(',') : raw).map(tidied)
}

function parseSeeds(raw: Raw): readonly Seed[] | Error {
  const seeds: Seed[] = []
  for (const item of itemsOf(raw)) {
    const parts = /^(n([1-9]\d{0,3}))\s*=(.+)$/.exec(item)
    if (parts === null) return new Error(`has an item that is not n1=host:port: ${quoted(item)}`)
    const address = parseAddress(parts[3] ?? '')
    if (address instanceof Error) return new Error(`has an item that ${address.message}`)
    const id = Number(parts[2])
    if (seeds.some(seed => seed.id === id)) return new Error(`names ${parts[1]} twice`)
    seeds.push({ id, name: parts[1] ?? '', ...address })
  }
  return seeds
}

/** Named listeners of one protocol. Their addresses are part of the map on every node. */
const LISTENERS_MAX = 8

function parseListeners(raw: Raw): readonly NamedAddress[] | Error {
  const items = itemsOf(raw)
  if (items.length > LISTENERS_MAX) return new Error(`may name at most ${LISTENERS_MAX} listeners`)
  const listeners: NamedAddress[] = []
  for (const item of items) {
    const [, written, rest = ''] = /^([a-z][\w-]{0,31})\s*=(.+)$/i.exec(item) ?? []
    const address = parseAddress(rest)
    if (written !== undefined && address instanceof Error)
      return new Error(`has an item that ${address.message}`)
    if (written === undefined || address instanceof Error || !/^[\w.:-]{1,255}$/.test(address.host))
      return new Error(`has an item that is not like internal=host:port: ${quoted(item)}`)
    const name = written.toLowerCase()
    if (listeners.some(other => other.name === name)) return new Error(`names ${name} twice`)
    listeners.push({ name, ...address })
  }
  return listeners
}

/**
 * @param read  null: the item is wrong
 * @param words what an item is, for the error
 */
function parseTexts(
  raw: Raw,
  read: (item: string) => string | null,
  words: string,
): readonly string[] | Error {
  const texts: string[] = []
  for (const item of itemsOf(raw)) {
    const text = read(item)
    if (text === null) return new Error(`has an item that is not ${words}: ${quoted(item)}`)
    texts.push(text)
  }
  return texts
}

const HOST_NAME_WORDS = 'a host name like broker.example.org or *.example.org'
const HOST_NAME = /^(\*|(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*)$/i

function hostNameOf(item: string): string | null {
  return HOST_NAME.test(item) ? item.toLowerCase() : null
}

const ORIGIN_WORDS = 'an origin like https://board.example.org or http://localhost:3000'
/** Scheme and host, then the port; a closing slash does not matter. */
const ORIGIN = /^(https?:\/\/(?:\[[0-9a-f:.]+\]|[^\s/?#@*\\:[\]]+))(:\d+|:\*)?\/?$/i

/** `item` as browsers write it: lower case, no port that goes without saying; null: it is not an origin. */
function originOf(item: string): string | null {
  if (item === '*') return item
  const [, site = '', port = ''] = ORIGIN.exec(item) ?? []
  const isAnyPort = port === ':*'
  const text = isAnyPort ? site : site + port
  if (!URL.canParse(text)) return null
  return isAnyPort ? `${new URL(text).origin}:*` : new URL(text).origin
}
