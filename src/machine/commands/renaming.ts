// RENAME, RENAMENX and COPY: move or copy a value to another key of the same slot.

import type { Argv } from '../../base/argv.ts'
import type { CommandSpec } from '../command.ts'
import { confineDeadLetters, noCompanion } from '../delivery/companions.ts'
import { parseInteger } from '../integers.ts'
import { EVENT } from '../key-events.ts'
import type { Keyspace } from '../keyspace.ts'
import { fail, noSuchKey, notInteger, OK, ONE, type Reply, syntaxError, ZERO } from '../reply.ts'
import { Stream } from '../types/stream.ts'
import type { Value } from '../types/value.ts'
import { command } from './facts.ts'

/** Creates or replaces `key`. Commands that wait on it run again. */
export function place(state: Keyspace, key: string, value: Value, expiry: number): void {
  state.delete(key)
  state.put(key, value)
  state.setExpiry(key, expiry)
  state.touch(key)
}

type Names = { readonly from: string; readonly to: string }

function parseNames(argv: Argv): Names {
  return { from: argv.latin1(1), to: argv.latin1(2) }
}

function move(state: Keyspace, { from, to }: Names, value: Value): void {
  const expiry = state.expiry(from)
  state.delete(from)
  place(state, to, value, expiry)
  state.notify(EVENT.GENERIC, 'rename_from', from)
  state.notify(EVENT.GENERIC, 'rename_to', to)
}

function applyRename(state: Keyspace, names: Names): Reply {
  const value = state.value(names.from)
  if (value === null) return noSuchKey
  if (names.from !== names.to) move(state, names, value)
  return OK
}

function applyRenamenx(state: Keyspace, names: Names): Reply {
  const value = state.value(names.from)
  if (value === null) return noSuchKey
  if (names.from === names.to || state.has(names.to)) return ZERO
  move(state, names, value)
  return ONE
}

const sameObject = fail('ERR source and destination objects are the same')
const noSuchDb = fail('ERR DB index is out of range')
const notInt32 = fail('ERR value is out of range, value must between -2147483648 and 2147483647')
const INT32_MAX = 2 ** 31 - 1

export const renamingCommands: readonly CommandSpec[] = [
  command('copy', {
    parse(argv) {
      let replaces = false
      for (let i = 3; i < argv.count; i += 1) {
        if (argv.is(i, 'REPLACE')) {
          replaces = true
        } else if (argv.is(i, 'DB') && i + 1 < argv.count) {
          i += 1
          const db = parseInteger(argv, i)
          if (db === null) return notInteger
          if (db > INT32_MAX || db < -INT32_MAX - 1) return notInt32
          // There is one database, as in a Redis cluster.
          if (db !== 0) return noSuchDb
        } else {
          return syntaxError
        }
      }
      const names = parseNames(argv)
      return names.from === names.to ? sameObject : { ...names, replaces }
    },
    apply(state, { from, to, replaces }) {
      const value = state.value(from)
      if (value === null) state.miss(from)
      if (value === null || (!replaces && state.has(to))) return ZERO
      const copy = value.copy()
      if (copy instanceof Stream && !confineDeadLetters(to, copy)) return noCompanion
      place(state, to, copy, state.expiry(from))
      state.notify(EVENT.GENERIC, 'copy_to', to)
      return ONE
    },
  }),
  command('rename', { parse: parseNames, apply: applyRename }),
  command('renamenx', { parse: parseNames, apply: applyRenamenx }),
]
