// RENAME, RENAMENX and COPY: move or copy a value to another key of the same slot. COPY may name another database.

import type { Argv } from '../../../base/argv.ts'
import type { Database } from '../../../base/database.ts'
import { FIRST_LEVEL, SCRIPTING_LEVEL } from '../../../base/level.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import {
  type ErrorReply,
  noSuchKey,
  OK,
  ONE,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { confineDeadLetters, noCompanion } from '../../stream/delivery/companions.ts'
import { Stream } from '../../stream/stream.ts'
import { EVENT } from '../key-events.ts'
import type { Keyspace } from '../keyspace.ts'
import type { Value } from '../value.ts'
import { noSuchDatabase, parseDatabase, sameObject } from './databases.ts'

type Names = { readonly from: string; readonly to: string }

function parseNames(argv: Argv): Names {
  return { from: argv.latin1(1), to: argv.latin1(2) }
}

function move(state: Keyspace, { from, to }: Names, value: Value): void {
  const expiry = state.expiry(from)
  state.delete(from)
  state.place(to, value, expiry)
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

/** `database` null: the selected one. */
type Copy = Names & { readonly replaces: boolean; readonly database: Database | null }

/** @param hasOthers whether there are more databases than one */
function parseCopy(argv: Argv, hasOthers: boolean): Copy | ErrorReply {
  let replaces = false
  let database: Database | null = null
  for (let i = 3; i < argv.count; i += 1) {
    if (argv.is(i, 'REPLACE')) {
      replaces = true
    } else if (argv.is(i, 'DB') && i + 1 < argv.count) {
      i += 1
      const named = parseDatabase(argv, i)
      if (isError(named)) return named
      if (named !== 0 && !hasOthers) return noSuchDatabase
      database = named
    } else {
      return syntaxError
    }
  }
  const names = parseNames(argv)
  return names.from === names.to && database === null
    ? sameObject
    : { ...names, replaces, database }
}

const namesOther = (argv: Argv): boolean => parseCopy(argv, false) === noSuchDatabase

export const renamingCommands: readonly CommandSpec[] = [
  command('copy', {
    level: argv => (namesOther(argv) ? SCRIPTING_LEVEL : FIRST_LEVEL),
    withSlots: argv => (namesOther(argv) ? noSuchDatabase : null),
    // The level of the entry decides what the words mean: older logs have COPY with DB in transactions.
    parse(argv) {
      const copy = parseCopy(argv, true)
      return isError(copy) ? copy : { ...copy, needsOthers: namesOther(argv) }
    },
    apply(state, { from, to, replaces, database, needsOthers }, at) {
      if (needsOthers && at.level < SCRIPTING_LEVEL) return noSuchDatabase
      const target = state.database(database ?? state.number)
      if (from === to && target === state) return sameObject
      const value = state.value(from)
      state.noteRead(from)
      if (value === null || (!replaces && target.has(to))) return ZERO
      const copy = value.copy()
      if (copy instanceof Stream && !confineDeadLetters(to, copy)) return noCompanion
      target.place(to, copy, state.expiry(from))
      target.notify(EVENT.GENERIC, 'copy_to', to)
      return ONE
    },
  }),
  command('rename', { parse: parseNames, apply: applyRename }),
  command('renamenx', { parse: parseNames, apply: applyRenamenx }),
]
