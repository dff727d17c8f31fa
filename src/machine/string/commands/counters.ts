// Counters: INCR, DECR, INCRBY, DECRBY, INCRBYFLOAT.

import type { Argv } from '../../../base/argv.ts'
import type { CommandSpec } from '../../command.ts'
import { asIs, command } from '../../commands/facts.ts'
import { addIntegers, INT64_MIN, parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { fail, integer, notInteger, type Reply, text as textReply } from '../../replies/reply.ts'
import {
  addLongDoubles,
  type LongDouble,
  parseLongDouble,
  printLongDouble,
} from '../long-double.ts'
import { Text } from '../text.ts'

export const overflow = fail('ERR increment or decrement would overflow')
const decrementOverflow = fail('ERR decrement would overflow')
export const notFloat = fail('ERR value is not a valid float')
export const notFinite = fail('ERR increment would produce NaN or Infinity')

function count(state: Keyspace, key: string, by: number | bigint): Reply {
  const text = state.text(key)
  if (text !== null && !(text instanceof Text)) return text
  const old = text === null ? 0 : text.integer()
  if (old === null) return notInteger
  const value = addIntegers(old, by)
  if (value === null) return overflow
  if (text === null) state.put(key, new Text(value))
  else text.set(value)
  state.noteChange(key)
  state.notify(EVENT.STRING, 'incrby', key)
  return integer(value)
}

const ZERO_FLOAT: LongDouble = { mantissa: 0n, exponent: 0 }

function applyIncrbyfloat(state: Keyspace, argv: Argv): Reply {
  const key = argv.key(1)
  const text = state.text(key)
  if (text !== null && !(text instanceof Text)) return text
  const old = text === null ? ZERO_FLOAT : parseLongDouble(text.bytes().latin1Slice())
  const by = parseLongDouble(argv.latin1(2))
  if (old === null || by === null) return notFloat
  const sum = old === 'infinite' || by === 'infinite' ? 'infinite' : addLongDoubles(old, by)
  if (sum === 'infinite') return notFinite
  const shown = printLongDouble(sum)
  if (text === null) state.put(key, new Text(shown))
  else text.set(shown)
  state.noteChange(key)
  state.notify(EVENT.STRING, 'incrbyfloat', key)
  return textReply(shown)
}

export const counterCommands: readonly CommandSpec[] = [
  command('decr', { parse: asIs, apply: (state, argv) => count(state, argv.key(1), -1) }),
  command('decrby', {
    parse(argv) {
      const by = parseInteger(argv, 2)
      if (by === null) return notInteger
      return by === INT64_MIN ? decrementOverflow : { key: argv.key(1), by: -by }
    },
    apply: (state, { key, by }) => count(state, key, by),
  }),
  command('incr', { parse: asIs, apply: (state, argv) => count(state, argv.key(1), 1) }),
  command('incrby', {
    parse(argv) {
      const by = parseInteger(argv, 2)
      return by === null ? notInteger : { key: argv.key(1), by }
    },
    apply: (state, { key, by }) => count(state, key, by),
  }),
  command('incrbyfloat', { parse: asIs, apply: applyIncrbyfloat }),
]
