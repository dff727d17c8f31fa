// Estimates the time that a transaction will take. A leader uses it before it proposes one.
//
// Most commands work only on the keys and elements that they name, and are not listed here. Those below
// may visit a whole value. Two hundred thousand of them in one entry would block every replica for
// hours, and again at each start. The estimate uses the state before the first command, and adds what
// the earlier commands of the transaction may have added.

import type { Argv } from '../base/argv.ts'
import { limits } from '../base/limits.ts'
import { type CommandSpec, isError } from './command.ts'
import { keysOf } from './keys-of.ts'
import type { Keyspace } from './keyspace.ts'
import { ENTRY_BYTES } from './reply-room.ts'
import type { AnyValue } from './types/value-types.ts'

// Approximate microseconds on one core of a cloud machine.
/** To visit an element. */
const LOOK = 0.02
/** To copy an element or to return it. */
const TAKE = 0.2
/** To return or deliver a stream entry with its fields. */
const ENTRY = 1
/** To return all facts of a group or a consumer. */
const FIGURES = 4
/** An element's share of the time to skip a block of a list or stream. */
const STEP = 0.002
/** To search a dead-letter stream and move a thousand entries. */
const REDRIVE = 20_000
/** To parse, add and print numbers with thousands of digits. */
const VAST = 700
/** Digits, or the exponent, of a number whose arithmetic takes no notable time. */
const DIGITS_MAX = 64
const EXPONENT = /[ep]([+-]?\d+)$/i
/** The shortest argument with a larger exponent. */
const VAST_BYTES_MIN = 4
/** Pending entries that XAUTOCLAIM visits for each one it may claim. */
const AUTOCLAIM_LOOKS = 10
/** Bytes of a string that count as one element. */
const TEXT_BYTES = 64

type Call = {
  readonly argv: Argv
  /** The result of `parse`. */
  readonly args: unknown
  /** Elements of its first key's value. */
  readonly size: number
  /** Bytes of it: a few elements may be large. */
  readonly bytes: number
  /** Whether a word, or what is there, may be a number of very many digits. */
  readonly isVast: boolean
  /** Keys of the shard. */
  readonly keys: number
}

/** @returns microseconds */
type Work = (call: Call) => number

/** COUNT or the number of requested elements, 1 by default. */
function countOf(args: unknown): number {
  const { count = Number.POSITIVE_INFINITY } = args as { count?: number | null }
  return count ?? 1
}

const looked: Work = ({ size }) => size * LOOK
const taken: Work = ({ size }) => size * TAKE
const copied: Work = ({ size, bytes }) => Math.max(size, bytes / TEXT_BYTES) * TAKE
const stepped: Work = ({ size }) => size * STEP
const told: Work = ({ size }) => size * FIGURES
const entries: Work = ({ args, size }) => Math.min(size, countOf(args)) * ENTRY

const range: Work = ({ args, size }) => {
  const { start, stop } = args as { readonly start: number; readonly stop: number }
  const from = Math.max(0, start < 0 ? start + size : start)
  const to = Math.min(size - 1, stop < 0 ? stop + size : stop)
  return size * STEP + Math.max(0, to - from + 1) * TAKE
}

const members: Work = ({ args, size }) => {
  const count = countOf(args)
  return (count < 0 ? -count : Math.min(size, count)) * TAKE
}

/** By full name. */
const WORK: Readonly<Record<string, Work>> = {
  copy: copied,
  dump: copied,
  incrbyfloat: ({ isVast }) => (isVast ? VAST : 0),
  keys: ({ keys }) => keys * TAKE,
  lindex: stepped,
  linsert: looked,
  lpos: looked,
  lrange: range,
  lrem: looked,
  lset: stepped,
  'memory|usage': stepped,
  scan: ({ args, keys }) => Math.min(keys, countOf(args)) * TAKE,
  smembers: taken,
  srandmember: members,
  sscan: members,
  // Only with ACKED: entries that are referenced stay, and the next command visits them again.
  xadd: stepped,
  xautoclaim: ({ args, size }) => Math.min(size, countOf(args) * AUTOCLAIM_LOOKS) * ENTRY,
  'xgroup|redrive': ({ size }) => size * LOOK + REDRIVE,
  'xinfo|consumers': told,
  'xinfo|entry': told,
  'xinfo|settings': stepped,
  'xinfo|groups': told,
  'xinfo|stream': told,
  xpending: taken,
  xrange: entries,
  xread: entries,
  xreadgroup: entries,
  xrevrange: entries,
  xtrim: stepped,
}

/** These do tasks (delivery/step.ts) in a stream with settings, and can do the same ones again after each other. */
const WITH_TASKS: ReadonlySet<string> = new Set([
  'xcfgset',
  'xclaim',
  'xgroup|cfgset',
  'xgroup|create',
  'xgroup|delconsumer',
  'xgroup|destroy',
  'xgroup|setid',
  'xreadgroup',
])
const GIVE_SETTINGS: ReadonlySet<string> = new Set(['restore', 'xcfgset', 'xgroup|cfgset'])

/** Commands that stop when the reply to the whole transaction is full. */
const RANGES: ReadonlySet<string> = new Set(['xrange', 'xread', 'xrevrange'])

/** APPEND can make a number longer step by step. The arguments of RESTORE do not show what it restores. */
const MAY_BE_VAST: ReadonlySet<string> = new Set(['append', 'restore'])

/** These commands visit many elements only with this option. */
const ONLY_WITH: Readonly<Record<string, string>> = {
  xadd: 'ACKED',
  'xinfo|stream': 'FULL',
  xtrim: 'ACKED',
}
/** The option is among the first words. */
const OPTION_WORDS_MAX = 16

/** Whether the command may visit elements that it does not name. */
export function isSearching({ name }: CommandSpec, argv: Argv): boolean {
  if (WITH_TASKS.has(name)) return true
  if (WORK[name] === undefined) return false
  const only = ONLY_WITH[name]
  if (only === undefined) return true
  for (let i = 2; i < argv.count && i < OPTION_WORDS_MAX; i += 1) if (argv.is(i, only)) return true
  return false
}

/** Number of elements of a value. */
function sizeOf(value: AnyValue | null): number {
  if (value === null) return 0
  if (value.type === 'list') return value.length
  if (value.type === 'set') return value.size
  if (value.type === 'string') return value.memoryBytes() / TEXT_BYTES
  let size = value.length + value.groups.size
  for (const { pending, consumerCount } of value.groups.values())
    size += pending.size + consumerCount
  return size
}

/** Whether `text` may be a number with very many digits, such as `1e4900`. */
function isVastNumber(text: string): boolean {
  if (text.length > DIGITS_MAX) return true
  const exponent = EXPONENT.exec(text)?.[1]
  return exponent !== undefined && Math.abs(Number(exponent)) > DIGITS_MAX
}

function hasVastNumber(argv: Argv): boolean {
  for (let i = 1; i < argv.count; i += 1) {
    const length = argv.length(i)
    if (length > DIGITS_MAX) return true
    if (length >= VAST_BYTES_MIN && isVastNumber(argv.latin1(i))) return true
  }
  return false
}

/** Memory that a COPY adds: that of the value of its first key. */
export function copiedBytes(state: Keyspace, argv: Argv): number {
  return bytesOf(state.peek(argv.latin1(1)))
}

function bytesOf(value: AnyValue | null): number {
  return value?.memoryBytes(Number.POSITIVE_INFINITY) ?? 0
}

/** About how much memory a new key takes beside its arguments, by the group of the command that creates it. */
const KEY_BYTES: Readonly<Record<string, number>> = {
  string: 256,
  list: 1024,
  set: 1024,
  stream: 2048,
}
const GROUP_BYTES = 640
/** The most that one command adds by creating a key or a group. */
export const ADDED_BYTES_MAX = 2048 + GROUP_BYTES

/** Adds up the memory of the keys and groups that the commands of one transaction create. */
export class GrowthEstimate {
  readonly #state: Keyspace
  readonly #seen = new Set<string>()
  /** Bytes so far. */
  total = 0

  constructor(state: Keyspace) {
    this.#state = state
  }

  add(spec: CommandSpec, argv: Argv): void {
    if (!spec.flags.includes('denyoom')) return
    if (spec.name.startsWith('xgroup|')) this.total += GROUP_BYTES
    for (const at of keysOf(spec, argv)) {
      const key = argv.latin1(at)
      if (this.#seen.has(key)) continue
      this.#seen.add(key)
      if (this.#state.peek(key) === null) this.total += KEY_BYTES[spec.group] ?? 0
    }
  }
}

/** What the estimate assumes about the value of a key. */
type Known = {
  size: number
  bytes: number
  /** Whether it may be a number with very many digits. */
  isVast: boolean
  /** Whether it may be a stream with settings. */
  hasSettings: boolean
}

const NOTHING: Known = { size: 0, bytes: 0, isVast: false, hasSettings: false }

/** Adds up the time of the commands of one transaction. */
export class WorkEstimate {
  readonly #state: Keyspace
  readonly #known = new Map<string, Known>()
  /** Bytes that COPY commands add. */
  copied = 0
  /** Microseconds so far, beyond what every command takes. */
  total = 0
  /** Microseconds that range commands can still take until the reply is full. */
  #rangesLeft: number

  /** @param replyBytesMax limit for the reply to the transaction */
  constructor(state: Keyspace, replyBytesMax: number) {
    this.#state = state
    this.#rangesLeft = (replyBytesMax / ENTRY_BYTES) * ENTRY
  }

  #at(key: string): Known {
    let known = this.#known.get(key)
    if (known === undefined) {
      const value = this.#state.peek(key)
      const isVast =
        value?.type === 'string' &&
        (value.length > DIGITS_MAX || isVastNumber(value.bytes().latin1Slice()))
      const hasSettings = value?.type === 'stream' && !value.isPlain
      known = { size: sizeOf(value), bytes: bytesOf(value), isVast, hasSettings }
      this.#known.set(key, known)
    }
    return known
  }

  /** Adds the next command. Its number of words must have been checked. */
  add(spec: CommandSpec, argv: Argv): void {
    const keys = keysOf(spec, argv).map(word => this.#at(argv.latin1(word)))
    const { size, bytes } = keys[0] ?? NOTHING
    if (spec.name === 'copy') this.copied += bytes
    const isVast =
      MAY_BE_VAST.has(spec.name) ||
      ((spec.group === 'string' || keys.length > 1) &&
        (keys.some(each => each.isVast) || hasVastNumber(argv)))
    const work = isSearching(spec, argv) ? WORK[spec.name] : undefined
    if (work !== undefined) {
      const args = spec.parse?.(argv)
      let more = isError(args)
        ? 0
        : work({ argv, args, size, bytes, isVast, keys: this.#state.size })
      if (RANGES.has(spec.name)) {
        more = Math.min(more, this.#rangesLeft)
        this.#rangesLeft -= more
      }
      this.total += more
    }
    if (spec.apply === undefined) return
    const hasSettings = GIVE_SETTINGS.has(spec.name) || keys.some(each => each.hasSettings)
    if (hasSettings && WITH_TASKS.has(spec.name))
      this.total += Math.min(size, limits.deliveryTasksMax) * ENTRY
    // A move or copy can make the other key as large as this one, and every word may be a new element.
    for (const each of keys) {
      each.size = Math.max(size, each.size) + argv.count
      each.bytes = Math.max(bytes, each.bytes) + argv.end - argv.start
      each.isVast ||= isVast
      each.hasSettings ||= hasSettings
    }
  }
}
