// Commands that change a hash. The reads are in hash-reads.ts.

import type { Argv } from '../../../base/argv.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { asIs, scriptingLevelCommand as command } from '../../commands/command-info.ts'
import { found, foundBytes } from '../../encoding/member-page.ts'
import { addIntegers, integerOf, parseInteger } from '../../integers.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  integer,
  NULL,
  notInteger,
  OK,
  ONE,
  type Reply,
  text,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { notFinite, notFloat, overflow } from '../../string/commands/counters.ts'
import { addLongDoubles, parseLongDouble, printLongDouble } from '../../string/long-double.ts'
import { Hash } from '../hash.ts'
import { FIRST_FIELD, parseFieldsOnly } from './field-options.ts'
import { createHash, hashToChange, noteSet, persistPairs } from './hash-access.ts'

const valueNotInteger = fail('ERR hash value is not an integer')
const valueNotFloat = fail('ERR hash value is not a float')
const stepNotFinite = fail('ERR value is NaN or Infinity')
/** No longer text is a number. Without this bound, a long value would be decoded only to be refused. */
const NUMBER_BYTES_MAX = 8192

function pairsOf(name: string) {
  const arity = fail(`ERR wrong number of arguments for '${name}' command`)
  return (argv: Argv): Argv | ErrorReply => (argv.count % 2 === 0 ? argv : arity)
}

/** @returns how many fields are new */
function setPairs(state: Keyspace, argv: Argv, at: ApplyContext): number | ErrorReply {
  const key = argv.key(1)
  const hash = hashToChange(state, argv, 2, argv.count, 2) ?? createHash(state, key)
  if (!(hash instanceof Hash)) return hash
  const added = hash.setAll(argv, 2, at.prng)
  persistPairs(hash, argv, 2, argv.count)
  noteSet(state, 'hset', key)
  return added
}

/** The value of the field that word 2 names, as the text of a number: `0` if there is none. */
export function counterText(hash: Hash | null, argv: Argv): string {
  if (hash === null || !hash.get(argv.buffer, argv.from(2), argv.to(2))) return '0'
  const { bytes, from, to } = found
  return to - from > NUMBER_BYTES_MAX ? '' : bytes.latin1Slice(from, to)
}

/** Sets the field that word 2 names to the text of a number. */
function setCounter(hash: Hash, argv: Argv, number: string, at: ApplyContext): void {
  const value = Buffer.from(number, 'latin1')
  hash.set(argv.buffer, argv.from(2), argv.to(2), value, 0, value.length, at.prng)
}

function applyHincrbyfloat(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const by = parseLongDouble(argv.latin1(3))
  if (by === null) return notFloat
  if (by === 'infinite') return stepNotFinite
  const key = argv.key(1)
  const hash = hashToChange(state, argv, 2, 3)
  if (isError(hash)) return hash
  const old = parseLongDouble(counterText(hash, argv))
  if (old === null) return valueNotFloat
  const sum = old === 'infinite' ? old : addLongDoubles(old, by)
  if (sum === 'infinite') return notFinite
  const shown = printLongDouble(sum)
  setCounter(hash ?? createHash(state, key), argv, shown, at)
  noteSet(state, 'hincrbyfloat', key)
  return text(shown)
}

function applyHgetdel(state: Keyspace, argv: Argv, { prng, taking }: ApplyContext): Reply {
  const key = argv.key(1)
  const hash = hashToChange(state, argv, FIRST_FIELD, argv.count)
  if (isError(hash)) return hash
  const fields = hash?.fieldsFor(argv.count - FIRST_FIELD, prng)
  // A field that is named twice is gone the second time.
  const taken = new Set<string>()
  const values: Reply[] = []
  for (let i = FIRST_FIELD; i < argv.count; i += 1) {
    const exists =
      fields?.get(argv.buffer, argv.from(i), argv.to(i)) === true && !taken.has(argv.latin1(i))
    if (exists && !taking.item(found.to - found.from)) return replyTooLarge
    if (exists) taken.add(argv.latin1(i))
    values.push(exists ? bulk(foundBytes()) : NULL)
  }
  if (hash !== null && hash.removeAll(argv, FIRST_FIELD, prng) > 0)
    noteTaken(state, EVENT.HASH, 'hdel', key, hash.size)
  return array(values)
}

export const hashWriteCommands: readonly CommandSpec[] = [
  command('hdel', {
    parse: asIs,
    apply(state, argv, at) {
      const key = argv.key(1)
      const hash = hashToChange(state, argv, 2, argv.count)
      if (!(hash instanceof Hash)) return hash ?? ZERO
      const removed = hash.removeAll(argv, 2, at.prng)
      if (removed > 0) noteTaken(state, EVENT.HASH, 'hdel', key, hash.size)
      return integer(removed)
    },
  }),
  command('hgetdel', { parse: parseFieldsOnly, apply: applyHgetdel }),
  command('hincrby', {
    parse(argv) {
      const by = parseInteger(argv, 3)
      return by === null ? notInteger : { argv, by }
    },
    apply(state, { argv, by }, at) {
      const key = argv.key(1)
      const hash = hashToChange(state, argv, 2, 3)
      if (isError(hash)) return hash
      const old = integerOf(counterText(hash, argv))
      if (old === null) return valueNotInteger
      const sum = addIntegers(old, by)
      if (sum === null) return overflow
      setCounter(hash ?? createHash(state, key), argv, String(sum), at)
      noteSet(state, 'hincrby', key)
      return integer(sum)
    },
  }),
  command('hincrbyfloat', { parse: asIs, apply: applyHincrbyfloat }),
  command('hmset', {
    parse: pairsOf('hmset'),
    apply(state, argv, at) {
      const added = setPairs(state, argv, at)
      return typeof added === 'number' ? OK : added
    },
  }),
  command('hset', {
    parse: pairsOf('hset'),
    apply(state, argv, at) {
      const added = setPairs(state, argv, at)
      return typeof added === 'number' ? integer(added) : added
    },
  }),
  command('hsetnx', {
    parse: asIs,
    apply(state, argv, at) {
      const hash = hashToChange(state, argv, 2, 3)
      if (isError(hash)) return hash
      if (hash?.get(argv.buffer, argv.from(2), argv.to(2)) === true) return ZERO
      setPairs(state, argv, at)
      return ONE
    },
  }),
]
