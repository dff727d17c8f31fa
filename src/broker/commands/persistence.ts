// SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE: write all shards as snapshots.
//
// No data depends on them, since every write is on disk before its reply. A snapshot shortens the log and the next
// start.

import { fail, integer, OK, type Reply, syntaxError } from '../../machine/replies/reply.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import type { Behaviours } from './define.ts'

const busy = fail('ERR Background save already in progress')
const rewrites = fail('ERR Background append only file rewriting already in progress')
const failed = fail('ERR a snapshot could not be written')
const begun: Reply = { kind: 'simple', text: 'Background saving started' }
const rewriting: Reply = {
  kind: 'simple',
  text: 'Background append only file rewriting started',
}

const save: RunCommand = (context, session, _argv, position) => {
  const { snapshots } = context.ports
  if (snapshots === undefined) return OK
  if (snapshots.running) return busy
  let ended: boolean | null = null
  let answered = false
  snapshots.take(ok => {
    ended = ok
    if (answered && !session.closed) session.answer(position, ok ? OK : failed)
  })
  if (ended !== null) return ended ? OK : failed
  answered = true
  session.markWait(position, null)
  return LATER
}

const saveInBackground: RunCommand = (context, _session, argv) => {
  if (argv.count > 2 || (argv.count === 2 && !argv.is(1, 'SCHEDULE'))) return syntaxError
  return context.ports.snapshots?.take(() => {}) === false && argv.count === 1 ? busy : begun
}

/** Snapshots take the place of Redis' AOF rewrites. */
const rewriteLog: RunCommand = context => {
  return context.ports.snapshots?.take(() => {}) === false ? rewrites : rewriting
}

export const PERSISTENCE_COMMANDS: Behaviours = {
  save,
  bgsave: saveInBackground,
  bgrewriteaof: rewriteLog,
  lastsave: context => integer(Math.floor((context.ports.snapshots?.lastAt ?? 0) / 1000)),
}
