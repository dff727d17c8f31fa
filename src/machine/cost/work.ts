// Estimates the time that a transaction will take. A leader uses it before it proposes one.
//
// Most commands work only on the keys and elements that they name, and are not listed here. Those below
// may visit a whole value. Two hundred thousand of them in one entry would block every replica for
// hours, and again at each start. The estimate uses the state before the first command, and adds what
// the earlier commands of the transaction may have added.

import type { Argv } from '../../base/argv.ts'
import { qualifiedKey } from '../../base/database.ts'
import { LEVELS, type Level, REDIS_8_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { type CommandSpec, isError } from '../command.ts'
import type { MemberScan } from '../commands/scan-options.ts'
import { PAGE_MEMBERS_MAX } from '../encoding/member-page.ts'
import { expandedBytes } from '../encoding/rdb/values.ts'
import { counterText } from '../hash/commands/hash-writes.ts'
import { ExpiringHash } from '../hash/expiring-hash.ts'
import { parseInteger } from '../integers.ts'
import { readsOf } from '../keys/commands/sort.ts'
import { parseSort, type SortArgs } from '../keys/commands/sort-options.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { AnyValue } from '../keys/value-types.ts'
import { keysOf } from '../keys-of.ts'
import { ENTRY_BYTES } from '../replies/reply-room.ts'
import type { FieldArgs } from '../string/commands/bit-fields.ts'
import { LCS_CELLS_MAX } from '../string/commands/lcs.ts'
import { bytesBefore } from '../string/commands/string-parts.ts'
import { DENSE_BYTES } from '../string/hyperloglog.ts'
import { DIGITS_MAX, hasHugeNumber, isHugeNumber } from './huge-numbers.ts'
import { type Amount, type Combination, combinationOf } from './zset-work.ts'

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
/** To note the keys of two databases for WATCH. */
const SWAP = 200
/** To parse, add and print numbers with thousands of digits. */
const HUGE_NUMBER = 700
/** To copy or clear a byte. */
const BYTE = 0.0003
/** To search a byte of a list. */
const SEARCHED_BYTE = 0.0001
/** To give an element or an entry Redis' format. */
const DUMPED_ELEMENT = 0.3
/** To make elements of a byte of a dump. */
const RESTORED_BYTE = 0.15
/** To unpack, search and pack a byte of a small hash. */
const PACKED_BYTE = 0.0005
/** To count the bits of a byte. */
const COUNTED_BYTE = 0.002
/** To read a byte of a HyperLogLog, and to visit all registers of one. */
const REGISTER_BYTE = 0.01
const ALL_REGISTERS = 60
/** To change a register in the runs of a sparse HyperLogLog, and how many it has at most. */
const RUN_CHANGE = 5
const RUNS_MAX = 3_000
/** To read and write a field of BITFIELD. */
const FIELD = 3
/** To fill a cell of the table of LCS. */
const CELL = 0.005
/** To read an element or a key for SORT, with its share of the comparisons. */
const SORTED = 2
/** Pending entries that XAUTOCLAIM visits for each one it may claim. */
const AUTOCLAIM_LOOKS = 10
/** Bytes of a string that count as one element. */
const TEXT_BYTES = 64
/** Blocks of a value by which a script estimates its bytes. */
export const SAMPLES = 5
/** Units of a script's work that take a microsecond. */
export const MICROSECOND = 1_000

type Call = {
  readonly argv: Argv
  /** The result of `parse`. */
  readonly args: unknown
  /** Elements of its first key's value. */
  readonly size: number
  /** Bytes of it: a few elements may be large. */
  readonly bytes: number
  /** Whether a word, or what is there, may be a number of very many digits. */
  readonly isHuge: boolean
  /** Keys of a database. */
  readonly keys: number
  readonly level: Level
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
const dumped: Work = call =>
  copied(call) + (call.level >= REDIS_8_LEVEL ? call.size * DUMPED_ELEMENT : 0)
const unpacked: Work = ({ argv, level }) => expandedBytes(argv.bytes(3), level) * LOOK
const stepped: Work = ({ size }) => size * STEP
const hugeNumber: Work = ({ isHuge }) => (isHuge ? HUGE_NUMBER : 0)
const fields: Work = ({ args }) => (args as FieldArgs).operations.length * FIELD
const told: Work = ({ size }) => size * FIGURES
const entries: Work = ({ args, size }) => Math.min(size, countOf(args)) * ENTRY

const range: Work = ({ args, size }) => {
  const { start, stop } = args as { readonly start: number; readonly stop: number }
  const from = Math.max(0, start < 0 ? start + size : start)
  const to = Math.min(size - 1, stop < 0 ? stop + size : stop)
  return size * STEP + Math.max(0, to - from + 1) * TAKE
}

/** A list is walked from the end that is nearer to the index. */
const indexed: Work = ({ argv, size }) => {
  const distance = Math.abs(Number(parseInteger(argv, 2) ?? 0))
  return Math.max(0, Math.min(distance, size - distance)) * STEP
}

const members: Work = ({ args, size }) => {
  const count = countOf(args)
  return (count < 0 ? -count : Math.min(size, count)) * TAKE
}

/** The string may have to be copied, because a reply or a snapshot shares it. */
function overwritten(perByte: number): Work {
  return ({ argv, bytes }) => (bytes + bytesBefore(argv, perByte)) * BYTE
}

/** To read `count` HyperLogLogs in strings of `bytes` in all. A much longer string is refused unread. */
function registers(bytes: number, count: number): number {
  return Math.min(bytes, count * DENSE_BYTES) * REGISTER_BYTE
}

/** Elements and keys that a SORT reads. If it would read more, it is refused. */
function sortReads(args: unknown, size: number): number {
  return Math.min(readsOf(args as SortArgs, size), limits.sortReadsMax)
}

const sorted: Work = call => sortReads(call.args, call.size) * SORTED + copied(call)

const scanned: Work = ({ args, size }) => {
  const { options } = args as MemberScan
  return isError(options) ? 0 : Math.min(size, options.count + PAGE_MEMBERS_MAX) * TAKE
}

/** By full name. */
const WORK: Readonly<Record<string, Work>> = {
  bitcount: ({ bytes }) => bytes * COUNTED_BYTE,
  bitfield: call => fields(call) + (call.bytes + (call.args as FieldArgs).length) * BYTE,
  bitfield_ro: fields,
  bitop: ({ bytes }) => 2 * bytes * COUNTED_BYTE,
  bitpos: ({ bytes }) => bytes * COUNTED_BYTE,
  copy: copied,
  dump: dumped,
  hgetall: copied,
  hincrbyfloat: hugeNumber,
  hkeys: taken,
  hrandfield: members,
  hscan: members,
  hvals: copied,
  incrbyfloat: hugeNumber,
  keys: ({ keys }) => keys * TAKE,
  lcs: () => LCS_CELLS_MAX * CELL,
  lindex: indexed,
  linsert: looked,
  lpos: looked,
  lrange: range,
  lrem: looked,
  lset: indexed,
  'memory|usage': stepped,
  pfadd: ({ argv, bytes }) => registers(bytes, 1) + Math.min(argv.count, RUNS_MAX) * RUN_CHANGE,
  pfcount: ({ argv, bytes }) => ALL_REGISTERS + registers(bytes, argv.count),
  pfmerge: ({ argv, bytes }) =>
    2 * ALL_REGISTERS + registers(bytes, argv.count) + Math.min(bytes, RUNS_MAX) * RUN_CHANGE,
  restore: unpacked,
  'restore-asking': unpacked,
  scan: ({ args, keys }) => Math.min(keys, countOf(args)) * TAKE,
  setbit: overwritten(8),
  setrange: overwritten(1),
  smembers: taken,
  sort: sorted,
  sort_ro: sorted,
  srandmember: members,
  sscan: members,
  swapdb: () => SWAP,
  // Only with ACKED: entries that are referenced stay, and the next command visits them again.
  xadd: stepped,
  xautoclaim: ({ args, size }) => Math.min(size, countOf(args) * AUTOCLAIM_LOOKS) * ENTRY,
  'xgroup|redrive': ({ size }) => size * LOOK + REDRIVE,
  'xinfo|consumers': told,
  'xinfo|entry': told,
  'xinfo|settings': stepped,
  'xinfo|groups': told,
  // It looks at each extent, which usually holds a thousand entries or more.
  'xinfo|storage': ({ size }) => Math.ceil(size / 1_000) * LOOK,
  'xinfo|stream': told,
  xpending: taken,
  xrange: entries,
  xread: entries,
  xreadgroup: entries,
  xrevrange: entries,
  xtrim: stepped,
  zscan: scanned,
}

/** The option without which a command visits few elements, by full name. */
const ONLY_WITH: Readonly<Record<string, string>> = {
  xadd: 'ACKED',
  'xinfo|stream': 'FULL',
  xtrim: 'ACKED',
}
/** The option is among the first words. */
const OPTION_WORDS_MAX = 16

/** Whether the command may visit elements that it does not name. */
export function isSearching(spec: CommandSpec, argv: Argv): boolean {
  if (spec.doesTasks || spec.combinesSets) return true
  const { name } = spec
  if (WORK[name] === undefined) return false
  const only = ONLY_WITH[name]
  return only === undefined || hasOption(argv, only)
}

function hasOption(argv: Argv, upper: string): boolean {
  for (let i = 2; i < argv.count && i < OPTION_WORDS_MAX; i += 1) if (argv.is(i, upper)) return true
  return false
}

function searchWorkOf({ name, replyShowsWork, doesTasks }: CommandSpec): Work | null {
  if (replyShowsWork) return null
  if (/^l(insert|pos|rem)$/.test(name)) return call => looked(call) + call.bytes * SEARCHED_BYTE
  if (name === 'restore' || name === 'restore-asking')
    return ({ argv, level }) =>
      (argv.length(3) + expandedBytes(argv.bytes(3), level)) * RESTORED_BYTE
  if (name === 'xpending')
    return call => (call.argv.count > 3 && call.argv.is(3, 'IDLE') ? looked(call) : 0)
  if (!doesTasks) return WORK[name] ?? null
  return ({ size }) => Math.min(size, limits.deliveryTasksMax) * LOOK
}

/**
 * Microseconds that a command of a script may take beyond what its words and its reply show. They are the same on all
 * replicas. The bound on a script's work counts them, so these estimates change only with a level.
 */
export type Estimate = (state: Keyspace, argv: Argv, args: unknown) => number

export function unseenWork(state: Keyspace, spec: CommandSpec, argv: Argv, args: unknown): number {
  return estimateOf(spec)?.(state, argv, args) ?? 0
}

/** Null: it is always 0. */
export function estimateOf(spec: CommandSpec): Estimate | null {
  const { name } = spec
  if (spec.combinesSets)
    return (state, argv, args) => combinationOf(name, args, amountsOf(state, spec, argv)).micros
  const search = searchOf(spec)
  if (spec.group !== 'hash') return search
  return (state, argv, args) => {
    const hash = state.inspect(argv.key(1))
    if (hash?.type !== 'hash') return search?.(state, argv, args) ?? 0
    const isHuge = name === 'hincrbyfloat' && isHugeNumber(counterText(hash, argv))
    return (
      hash.packedBytes * PACKED_BYTE + (isHuge ? HUGE_NUMBER : (search?.(state, argv, args) ?? 0))
    )
  }
}

function searchOf(spec: CommandSpec): Estimate | null {
  const work = searchWorkOf(spec)
  if (work === null) return null
  const option = ONLY_WITH[spec.name]
  const isFloat = spec.name.endsWith('float')
  return (state, argv, args) => {
    if (option !== undefined && !hasOption(argv, option)) return 0
    let size = 0
    let bytes = 0
    let isHuge = isFloat && hasHugeNumber(argv)
    for (const word of keysOf(spec, argv)) {
      const value = state.inspect(argv.key(word))
      size += sizeOf(value)
      bytes += value?.memoryBytes(SAMPLES) ?? 0
      isHuge ||= value?.type === 'string' && value.length > DIGITS_MAX
    }
    return work({ argv, args, size, bytes, isHuge, keys: state.size, level: state.shared.level })
  }
}

function amountsOf(state: Keyspace, spec: CommandSpec, argv: Argv): Amount[] {
  return keysOf(spec, argv).map(word => {
    const value = state.inspect(argv.key(word))
    return { size: sizeOf(value), bytes: value?.memoryBytes(SAMPLES) ?? 0, value }
  })
}

/** null: the command combines no sets, or its words are wrong. */
function combinationBy(spec: CommandSpec, argv: Argv, keys: readonly Amount[]): Combination | null {
  const args = spec.combinesSets ? spec.parse?.(argv) : undefined
  return args === undefined || isError(args) ? null : combinationOf(spec.name, args, keys)
}

/** Number of elements of a value. */
function sizeOf(value: AnyValue | null): number {
  if (value === null) return 0
  if (value.type === 'list') return value.length
  if (value.type === 'set' || value.type === 'hash' || value.type === 'zset') return value.size
  if (value.type === 'string') return value.memoryBytes() / TEXT_BYTES
  let size = value.length + value.groups.size
  for (const { pending, consumerCount } of value.groups.values())
    size += pending.size + consumerCount
  return size
}

/** Most elements that a SORT of `size` elements stores. */
function storedBySort(argv: Argv, size: number): number {
  const args = parseSort(argv, true)
  return isError(args) || args.destination === null ? 0 : sortReads(args, size)
}

/** Memory that a command with the trait `copies` adds. */
export function copiedBytes(state: Keyspace, spec: CommandSpec, argv: Argv): number {
  if (spec.combinesStrings) {
    let most = 0
    for (const word of keysOf(spec, argv).slice(1))
      most = Math.max(most, state.inspect(argv.key(word))?.memoryBytes(SAMPLES) ?? 0)
    return most
  }
  if (!spec.combinesSets) return bytesOf(state.peek(argv.latin1(1)))
  return combinationBy(spec, argv, amountsOf(state, spec, argv))?.bytes ?? 0
}

function bytesOf(value: AnyValue | null): number {
  return value?.memoryBytes(Number.POSITIVE_INFINITY) ?? 0
}

/** About how much memory a new key takes beside its arguments, by the group of the command that creates it. */
const KEY_BYTES: Readonly<Record<string, number>> = {
  string: 256,
  hyperloglog: 256,
  hash: 1024,
  list: 1024,
  set: 1024,
  'sorted-set': 1024,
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
      const qualified = qualifiedKey(argv.database, key)
      if (this.#seen.has(qualified)) continue
      this.#seen.add(qualified)
      if (this.#state.database(argv.database).peek(key) === null)
        this.total += KEY_BYTES[spec.group] ?? 0
    }
  }
}

/** What the estimate assumes about the value of a key. */
type Known = {
  size: number
  bytes: number
  /** Whether it may be a number with very many digits. */
  isHuge: boolean
  /** Whether it was a hash. Its fields are not searched for such numbers, so any copy of it may have one. */
  isHash: boolean
  /** Whether it may be a stream with settings. */
  hasSettings: boolean
}

const NOTHING: Known = { size: 0, bytes: 0, isHuge: false, isHash: false, hasSettings: false }

function largestOf(keys: readonly Known[]): number {
  return keys.reduce((most, { bytes }) => Math.max(most, bytes), 0)
}

/** Adds up the time of the commands of one transaction. */
export class WorkEstimate {
  readonly #state: Keyspace
  readonly #known = new Map<string, Known>()
  /** Keys of the largest database. */
  readonly #keys: number
  /** Most fields with an expiry in any hash so far. HRANDFIELD may have to pass them all. */
  #expiringMax = 0
  /** Bytes that commands add beyond their words, such as those of COPY. */
  copied = 0
  /** Microseconds so far, beyond what every command takes. */
  total = 0
  /** Microseconds that range commands can still take until the reply is full. */
  #rangesLeft: number

  /** @param replyBytesMax limit for the reply to the transaction */
  constructor(state: Keyspace, replyBytesMax: number) {
    this.#state = state
    this.#keys = state.databases.reduce((most, { size }) => Math.max(most, size), 0)
    this.#rangesLeft = (replyBytesMax / ENTRY_BYTES) * ENTRY
  }

  /** MOVE and SWAPDB may bring a key from any database, so the largest value under its name counts. */
  #at(key: string): Known {
    let known = this.#known.get(key)
    if (known !== undefined) return known
    known = { ...NOTHING }
    for (const database of this.#state.databases) {
      const value = database.peek(key)
      known.isHuge ||=
        value?.type === 'string' && (value.length > DIGITS_MAX || isHugeNumber(value.latin1()))
      known.isHash ||= value?.type === 'hash'
      if (value instanceof ExpiringHash)
        this.#expiringMax = Math.max(this.#expiringMax, value.expiring)
      known.hasSettings ||= value?.type === 'stream' && !value.isPlain
      known.size = Math.max(known.size, sizeOf(value))
      known.bytes = Math.max(known.bytes, bytesOf(value))
    }
    this.#known.set(key, known)
    return known
  }

  #hasHugeField(argv: Argv): boolean {
    return this.#state.databases.some(database => {
      const value = database.peek(argv.latin1(1))
      return value?.type === 'hash' && isHugeNumber(counterText(value, argv))
    })
  }

  /** Adds the next command. Its number of words must have been checked. */
  add(spec: CommandSpec, argv: Argv): void {
    const keys = keysOf(spec, argv).map(word => this.#at(argv.latin1(word)))
    const combination = combinationBy(spec, argv, keys)
    const { size, bytes } = combination ?? keys[0] ?? NOTHING
    const read = spec.combinesStrings ? keys.reduce((sum, each) => sum + each.bytes, 0) : bytes
    const kept = spec.combinesStrings ? largestOf(keys) : bytes
    this.total += combination?.micros ?? 0
    const expanded = spec.expands?.(argv, LEVELS.max) ?? 0
    this.copied += expanded + (spec.copies ? kept : 0)
    const isHuge =
      spec.makesHugeNumbers ||
      (spec.name === 'hincrbyfloat' && this.#hasHugeField(argv)) ||
      (keys.length > 1 && keys.some(each => each.isHash)) ||
      ((spec.group === 'string' || spec.group === 'hash' || keys.length > 1) &&
        (keys.some(each => each.isHuge) || hasHugeNumber(argv)))
    const work = isSearching(spec, argv) ? WORK[spec.name] : undefined
    if (work !== undefined) {
      const args = spec.parse?.(argv)
      const call = { argv, args, size, bytes: read, isHuge, keys: this.#keys, level: LEVELS.max }
      let more = isError(args) ? 0 : work(call)
      if (spec.name === 'hrandfield') more += this.#expiringMax * TAKE
      if (spec.stopsWhenFull) {
        more = Math.min(more, this.#rangesLeft)
        this.#rangesLeft -= more
      }
      this.total += more
    }
    if (spec.apply === undefined) return
    const hasSettings = spec.givesSettings || keys.some(each => each.hasSettings)
    if (hasSettings && spec.doesTasks) this.total += Math.min(size, limits.deliveryTasksMax) * ENTRY
    const made = spec.name === 'sort' ? storedBySort(argv, size) : expanded / TEXT_BYTES
    // A move or copy can make the other key as large as this one, and every word may be a new element.
    for (const each of combination !== null || spec.combinesStrings ? keys.slice(0, 1) : keys) {
      each.size = Math.max(size, each.size) + argv.count + made
      each.bytes = Math.max(kept, each.bytes) + made * TEXT_BYTES + argv.end - argv.start
      each.isHuge ||= isHuge
      each.hasSettings ||= hasSettings
    }
  }
}
