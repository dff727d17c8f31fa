// PFADD, PFCOUNT and PFMERGE.

import { type CommandSpec, isError } from '../../command.ts'
import { asIs, redis8LevelCommand as command } from '../../commands/command-info.ts'
import { integerOf } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail, integer, OK, ONE, ZERO } from '../../replies/reply.ts'
import {
  DENSE_BYTES,
  estimate,
  HyperLogLog,
  isDense,
  isHyperLogLog,
  mergeInto,
  REGISTERS,
  storedCount,
} from '../hyperloglog.ts'
import { contentFrom, Text } from '../text.ts'
import { sourcesOf } from './sources.ts'

const notHyperLogLog = fail('WRONGTYPE Key is not a valid HyperLogLog string value.')
const damaged = fail('INVALIDOBJ Corrupted HLL object detected')

function hyperLogLogsOf(state: Keyspace, keys: readonly string[]): readonly Buffer[] | ErrorReply {
  const sources = sourcesOf(state, keys, bytes => (isHyperLogLog(bytes) ? null : notHyperLogLog))
  return isError(sources) ? sources : sources.filter(bytes => bytes !== null)
}

function unionOf(sources: readonly Buffer[]): Uint8Array | ErrorReply {
  const registers = new Uint8Array(REGISTERS)
  return sources.every(bytes => mergeInto(registers, bytes)) ? registers : damaged
}

function open(text: Text | ErrorReply | null): HyperLogLog | ErrorReply {
  if (isError(text)) return text
  const bytes = text?.view() ?? null
  if (bytes !== null && !isHyperLogLog(bytes)) return notHyperLogLog
  return HyperLogLog.open(bytes) ?? damaged
}

/** An existing key keeps its expiry. */
function save(state: Keyspace, key: string, changed: HyperLogLog): void {
  const bytes = changed.finish()
  const content = contentFrom(bytes, 0, bytes.length)
  const text = state.text(key)
  if (text instanceof Text) text.set(content)
  else state.put(key, new Text(content))
  state.noteChange(key)
  state.notify(EVENT.STRING, 'pfadd', key)
}

export const hyperLogLogCommands: readonly CommandSpec[] = [
  command('pfadd', {
    parse: asIs,
    // An element adds at most three bytes, until the registers become dense.
    expands: () => DENSE_BYTES,
    apply(state, argv) {
      const key = argv.key(1)
      const text = state.text(key)
      const target = open(text)
      if (isError(target)) return target
      for (let i = 2; i < argv.count; i += 1) target.add(argv.buffer, argv.from(i), argv.to(i))
      if (text !== null && !target.isChanged) return ZERO
      save(state, key, target)
      return ONE
    },
  }),
  command('pfcount', {
    parse: argv => argv.keys(1),
    // Unlike Redis it does not store the count, because a read changes no state.
    query(state, keys) {
      const sources = hyperLogLogsOf(state, keys)
      if (isError(sources)) return sources
      const stored = keys.length === 1 && sources[0] ? storedCount(sources[0]) : null
      if (stored !== null) return integer(integerOf(String(stored)) ?? 0)
      const union = unionOf(sources)
      return isError(union) ? union : integer(estimate(union))
    },
  }),
  command('pfmerge', {
    parse: argv => argv.keys(1),
    expands: () => DENSE_BYTES,
    apply(state, keys) {
      const sources = hyperLogLogsOf(state, keys)
      if (isError(sources)) return sources
      const union = unionOf(sources)
      if (isError(union)) return union
      const key = keys[0] as string
      const target = open(state.text(key)) as HyperLogLog
      if (sources.some(isDense)) target.makeDense()
      for (let i = 0; i < REGISTERS; i += 1) target.raise(i, union[i] as number)
      save(state, key, target)
      return OK
    },
  }),
]
