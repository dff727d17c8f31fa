// A string as an array of bits: BITCOUNT, BITFIELD and BITFIELD_RO. Single bits are in string-parts.ts.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand as command } from '../../commands/command-info.ts'
import { clampToSafe, integerOf, parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  failAtLimit,
  integer,
  NULL,
  notInteger,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { Text } from '../text.ts'
import { badBitOffset, overwrite } from './string-parts.ts'

const badType = fail(
  'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
)
const badOverflow = fail('ERR Invalid OVERFLOW type specified')
const onlyGet = fail('ERR BITFIELD_RO only supports the GET subcommand')
const tooMany = failAtLimit(`ERR BITFIELD takes at most ${limits.bitFieldsMax} operations`)

const OVERFLOWS = ['WRAP', 'SAT', 'FAIL'] as const
const VERBS = ['GET', 'SET', 'INCRBY'] as const
/** Bytes of the longest type or offset, with room to spare. */
const WORD_BYTES_MAX = 24

/** An integer of `bits` bits, which begins at bit `offset` of a string. */
type Field = { readonly isSigned: boolean; readonly bits: number; readonly offset: number }

type Operation = Field & {
  readonly verb: (typeof VERBS)[number]
  readonly overflow: (typeof OVERFLOWS)[number]
  readonly operand: bigint
}

export type FieldArgs = {
  readonly key: string
  readonly operations: readonly Operation[]
  /** Bytes that the string needs for the writes; 0: there are none. */
  readonly length: number
}

const endOf = ({ offset, bits }: Field): number => Math.ceil((offset + bits) / 8)

/** Parses a type at word i, and an offset after it. `#2` is the third field of that type. */
function parseField(argv: Argv, i: number): Field | ErrorReply {
  const type = argv.length(i) > WORD_BYTES_MAX ? '' : argv.latin1(i)
  const isSigned = type[0] === 'i'
  const bits = /^[iu][1-9]\d?$/.test(type) ? Number(type.slice(1)) : 0
  if (bits === 0 || bits > (isSigned ? 64 : 63)) return badType
  const word = argv.length(i + 1) > WORD_BYTES_MAX ? '' : argv.latin1(i + 1)
  const isIndex = word[0] === '#'
  const number = integerOf(isIndex ? word.slice(1) : word)
  if (typeof number !== 'number' || number < 0) return badBitOffset
  const field = { isSigned, bits, offset: isIndex ? number * bits : number }
  return endOf(field) > limits.valueBytesMax ? badBitOffset : field
}

function parseOperation(
  argv: Argv,
  i: number,
  overflow: Operation['overflow'],
): Operation | ErrorReply {
  const verb = VERBS.find(name => argv.is(i, name))
  if (verb === undefined || i + (verb === 'GET' ? 2 : 3) >= argv.count) return syntaxError
  const field = parseField(argv, i + 1)
  if (isError(field)) return field
  const operand = verb === 'GET' ? 0 : parseInteger(argv, i + 3)
  return operand === null ? notInteger : { ...field, verb, overflow, operand: BigInt(operand) }
}

function parseFields(argv: Argv): FieldArgs | ErrorReply {
  const operations: Operation[] = []
  let overflow: Operation['overflow'] | undefined = 'WRAP'
  let length = 0
  for (let i = 2; i < argv.count;) {
    if (argv.is(i, 'OVERFLOW') && i + 1 < argv.count) {
      overflow = OVERFLOWS.find(name => argv.is(i + 1, name))
      if (overflow === undefined) return badOverflow
      i += 2
      continue
    }
    const operation = parseOperation(argv, i, overflow)
    if (isError(operation)) return operation
    if (operations.push(operation) > limits.bitFieldsMax) return tooMany
    if (operation.verb !== 'GET') length = Math.max(length, endOf(operation))
    i += operation.verb === 'GET' ? 3 : 4
  }
  return { key: argv.key(1), operations, length }
}

/** The bytes that hold a field, as one number, and the count of bits that follow the field in them. */
function around(text: Text | null, field: Field): { whole: bigint; shift: bigint } {
  const end = endOf(field)
  let whole = 0n
  for (let i = field.offset >> 3; i < end; i += 1)
    whole = (whole << 8n) | BigInt(text?.byteAt(i) ?? 0)
  return { whole, shift: BigInt(end * 8 - field.offset - field.bits) }
}

function wrapped({ isSigned, bits }: Field, value: bigint): bigint {
  return isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value)
}

function read(text: Text | null, field: Field): bigint {
  const { whole, shift } = around(text, field)
  return wrapped(field, whole >> shift)
}

function write(text: Text, field: Field, value: bigint): void {
  const { whole, shift } = around(text, field)
  const next = whole ^ (BigInt.asUintN(field.bits, (whole >> shift) ^ value) << shift)
  const from = field.offset >> 3
  const digits = 2 * (endOf(field) - from)
  text.overwrite(from, Buffer.from(next.toString(16).padStart(digits, '0'), 'hex'))
}

/** What a write leaves in a field that has `old`; null: it overflows and fails. */
function resultOf(operation: Operation, old: bigint): bigint | null {
  const { verb, operand, isSigned, bits, overflow } = operation
  // As in Redis, a negative value for an unsigned field is a very large one.
  const given = isSigned ? operand : BigInt.asUintN(64, operand)
  const exact = verb === 'SET' ? given : old + operand
  const fitted = wrapped(operation, exact)
  if (fitted === exact || overflow === 'WRAP') return fitted
  if (overflow === 'FAIL') return null
  const most = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n
  if (exact > most) return most
  return isSigned ? -most - 1n : 0n
}

const replyOf = (value: bigint): Reply => integer(integerOf(String(value)) ?? 0)

function readFields(state: Keyspace, { key, operations }: FieldArgs): Reply {
  const text = state.text(key)
  return isError(text) ? text : array(operations.map(field => replyOf(read(text, field))))
}

function applyFields(state: Keyspace, args: FieldArgs): Reply {
  const { key, operations, length } = args
  if (length === 0) {
    state.noteReadInWrite(key)
    return readFields(state, args)
  }
  const found = state.text(key)
  if (isError(found)) return found
  // As in Redis, the string grows even if every write fails.
  const grows = length > (found?.length ?? 0)
  if (grows) overwrite(state, key, found, length - 1, Buffer.alloc(1))
  const text = state.text(key) as Text
  let isChanged = false
  const replies = operations.map(operation => {
    const old = read(text, operation)
    if (operation.verb === 'GET') return replyOf(old)
    const next = resultOf(operation, old)
    if (next === null) return NULL
    if (next !== old) write(text, operation, next)
    isChanged ||= grows || next !== old
    return replyOf(operation.verb === 'SET' ? old : next)
  })
  if (isChanged) {
    state.noteChange(key)
    state.notify(EVENT.STRING, 'setbit', key)
  }
  return array(replies)
}

/** `start` and `stop` count `unit` bits. */
type Counted = { readonly start: number; readonly stop: number; readonly unit: number }

function parseCounted(argv: Argv): Counted | ErrorReply {
  if (argv.count === 2) return { start: 0, stop: -1, unit: 8 }
  if (argv.count !== 4 && argv.count !== 5) return syntaxError
  const start = parseInteger(argv, 2)
  const stop = parseInteger(argv, 3)
  if (start === null || stop === null) return notInteger
  const isBit = argv.count === 5 && argv.is(4, 'BIT')
  if (argv.count === 5 && !isBit && !argv.is(4, 'BYTE')) return syntaxError
  if (start < 0 && stop < 0 && start > stop) return { start: 1, stop: 0, unit: 8 }
  return { start: clampToSafe(start), stop: clampToSafe(stop), unit: isBit ? 1 : 8 }
}

const ONES = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).split('1').length - 1)

function countOnes(text: Text, { start, stop, unit }: Counted): number {
  const length = (text.length * 8) / unit
  const from = unit * Math.max(0, start < 0 ? start + length : start)
  const to = unit * Math.min(length, Math.max(0, stop < 0 ? stop + length : stop) + 1)
  if (from >= to) return 0
  const bytes = text.slice(from >> 3, (to + 7) >> 3)
  bytes[0] = (bytes[0] as number) & (0xff >> (from & 7))
  bytes[bytes.length - 1] = (bytes.at(-1) as number) & (0xff << (-to & 7))
  let count = 0
  for (let i = 0; i < bytes.length; i += 1) count += ONES[bytes[i] as number] as number
  return count
}

export const bitFieldCommands: readonly CommandSpec[] = [
  command('bitcount', {
    parse(argv) {
      const counted = parseCounted(argv)
      return isError(counted) ? counted : { key: argv.key(1), counted }
    },
    query(state, { key, counted }) {
      const text = state.text(key)
      return text instanceof Text ? integer(countOnes(text, counted)) : (text ?? ZERO)
    },
  }),
  command('bitfield', {
    parse: parseFields,
    expands(argv) {
      const args = parseFields(argv)
      return isError(args) ? 0 : args.length
    },
    apply: applyFields,
  }),
  command('bitfield_ro', {
    parse(argv) {
      const args = parseFields(argv)
      return isError(args) || args.length === 0 ? args : onlyGet
    },
    query: readFields,
  }),
]
