// Parts of a string: GETRANGE, SUBSTR, SETRANGE, GETBIT and SETBIT.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { type CommandFunctions, type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand as command } from '../../commands/facts.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { bulk, type ErrorReply, fail, integer, notInteger, ONE, ZERO } from '../../replies/reply.ts'
import { Text } from '../text.ts'
import { tooLong } from './strings.ts'

const negativeOffset = fail('ERR offset is out of range')
export const badBitOffset = fail('ERR bit offset is not an integer or out of range')
const badBit = fail('ERR bit is not an integer or out of range')
const NO_BYTES = Buffer.alloc(0)

type Range = { readonly key: string; readonly start: number; readonly stop: number }

const getrange: CommandFunctions<Range> = {
  parse(argv) {
    const start = parseInteger(argv, 2)
    const stop = parseInteger(argv, 3)
    if (start === null || stop === null) return notInteger
    // Decided before the numbers lose their last digits.
    const isEmpty = start < 0 && stop < 0 && start > stop
    const key = argv.key(1)
    if (isEmpty) return { key, start: 1, stop: 0 }
    return { key, start: clampToSafe(start), stop: clampToSafe(stop) }
  },
  query(state, { key, start, stop }) {
    const text = state.text(key)
    if (!(text instanceof Text)) return text ?? bulk(NO_BYTES)
    const { length } = text
    // As in Redis, an end before the string means its first byte.
    const from = Math.max(0, start < 0 ? start + length : start)
    const to = Math.min(length, Math.max(0, stop < 0 ? stop + length : stop) + 1)
    return bulk(from < to ? text.slice(from, to) : NO_BYTES)
  },
}

/** Writes `bytes` at `offset` of `text`, which is at `key`; null: the key is created. @returns the new length */
export function overwrite(
  state: Keyspace,
  key: string,
  text: Text | null,
  offset: number,
  bytes: Buffer,
) {
  const target = text ?? new Text('')
  target.overwrite(offset, bytes)
  if (text === null) state.put(key, target)
  state.noteChange(key)
  return target.length
}

/** Word 2 as the number of a bit. */
function parseBitOffset(argv: Argv): number | ErrorReply {
  const offset = parseInteger(argv, 2)
  const isValid = typeof offset === 'number' && offset >= 0 && offset < limits.valueBytesMax * 8
  return isValid ? offset : badBitOffset
}

/** Bytes before the offset in word 2, which counts `perByte` for each; 0: the command will be refused. */
export function bytesBefore(argv: Argv, perByte: number): number {
  const bytes = Math.floor(clampToSafe(parseInteger(argv, 2) ?? 0) / perByte)
  return bytes < 0 || bytes > limits.valueBytesMax ? 0 : bytes
}

export const stringPartCommands: readonly CommandSpec[] = [
  command('getbit', {
    parse(argv) {
      const offset = parseBitOffset(argv)
      return isError(offset) ? offset : { key: argv.key(1), offset }
    },
    query(state, { key, offset }) {
      const text = state.text(key)
      if (!(text instanceof Text)) return text ?? ZERO
      return (text.byteAt(offset >> 3) & (0x80 >> (offset & 7))) === 0 ? ZERO : ONE
    },
  }),
  command('getrange', getrange),
  command('setbit', {
    parse(argv) {
      const offset = parseBitOffset(argv)
      if (isError(offset)) return offset
      const bit = parseInteger(argv, 3)
      return bit === 0 || bit === 1 ? { key: argv.key(1), offset, isSet: bit === 1 } : badBit
    },
    expands: argv => bytesBefore(argv, 8),
    apply(state, { key, offset, isSet }) {
      const text = state.text(key)
      if (isError(text)) return text
      const at = offset >> 3
      const mask = 0x80 >> (offset & 7)
      const old = text?.byteAt(at) ?? 0
      const byte = isSet ? old | mask : old & ~mask
      if (byte !== old || at >= (text?.length ?? 0)) {
        overwrite(state, key, text, at, Buffer.from([byte]))
        state.notify(EVENT.STRING, 'setbit', key)
      }
      return (old & mask) === 0 ? ZERO : ONE
    },
  }),
  command('setrange', {
    parse(argv) {
      const offset = parseInteger(argv, 2)
      if (offset === null) return notInteger
      return offset < 0 ? negativeOffset : { argv, offset: clampToSafe(offset) }
    },
    expands: argv => bytesBefore(argv, 1),
    apply(state, { argv, offset }) {
      const key = argv.key(1)
      const text = state.text(key)
      if (isError(text)) return text
      if (argv.length(3) === 0) return integer(text?.length ?? 0)
      if (offset + argv.length(3) > limits.valueBytesMax) return tooLong
      const length = overwrite(state, key, text, offset, argv.bytes(3))
      state.notify(EVENT.STRING, 'setrange', key)
      return integer(length)
    },
  }),
  command('substr', getrange),
]
