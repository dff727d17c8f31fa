// MOVE and SWAPDB, and how commands read the number of a database.

import type { Argv } from '../../../base/argv.ts'
import { type Database, isDatabase } from '../../../base/database.ts'
import { SCRIPTING_LEVEL } from '../../../base/level.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import { parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, notInteger, OK, ONE, ZERO } from '../../replies/reply.ts'
import { EVENT } from '../key-events.ts'

export const sameObject = fail('ERR source and destination objects are the same')
export const noSuchDatabase = fail('ERR DB index is out of range')
const notInt32 = fail('ERR value is out of range, value must between -2147483648 and 2147483647')
const INT32_MAX = 2 ** 31 - 1

function isInt32(value: number | bigint): boolean {
  return value <= INT32_MAX && value >= -INT32_MAX - 1
}

/** Word `i` as the number of a database, or Redis' error. */
export function parseDatabase(argv: Argv, i: number): Database | ErrorReply {
  const number = parseInteger(argv, i)
  if (number === null) return notInteger
  if (!isInt32(number)) return notInt32
  return isDatabase(number) ? number : noSuchDatabase
}

/** The database that SELECT names, or Redis' error. */
export function parseSelect(argv: Argv, hasSlots: boolean): Database | ErrorReply {
  const database = parseDatabase(argv, 1)
  const isRefused = hasSlots && (isError(database) ? database === noSuchDatabase : database !== 0)
  return isRefused ? notInCluster('SELECT') : database
}

function notInCluster(name: string): ErrorReply {
  return fail(`ERR ${name} is not allowed in cluster mode`)
}

function parseSwap(argv: Argv): readonly [Database, Database] | ErrorReply {
  const first = parseInteger(argv, 1)
  if (first === null || !isInt32(first)) return fail('ERR invalid first DB index')
  const second = parseInteger(argv, 2)
  if (second === null || !isInt32(second)) return fail('ERR invalid second DB index')
  return isDatabase(first) && isDatabase(second) ? [first, second] : noSuchDatabase
}

export const databaseCommands: readonly CommandSpec[] = [
  command('move', {
    level: () => SCRIPTING_LEVEL,
    withSlots: () => notInCluster('MOVE'),
    parse(argv) {
      const database = parseDatabase(argv, 2)
      return isError(database) ? database : { key: argv.latin1(1), database }
    },
    apply(state, { key, database }) {
      const target = state.database(database)
      if (target === state) return sameObject
      const value = state.value(key)
      if (value === null || target.has(key)) return ZERO
      const expiry = state.expiry(key)
      state.delete(key)
      target.place(key, value, expiry)
      state.notify(EVENT.GENERIC, 'move_from', key)
      target.notify(EVENT.GENERIC, 'move_to', key)
      return ONE
    },
  }),
  command('swapdb', {
    level: () => SCRIPTING_LEVEL,
    withSlots: () => notInCluster('SWAPDB'),
    parse: parseSwap,
    apply(state, [first, second]) {
      if (first !== second) state.database(first).swap(state.database(second))
      return OK
    },
  }),
]
