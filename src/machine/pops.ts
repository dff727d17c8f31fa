// Describes pops for the replica, which puts them back if their reply may be lost
// (replica/redelivery/unanswered-pops.ts).

import type { Argv } from '../base/argv.ts'
import type { Pop } from '../base/pop.ts'
import { Wait } from '../base/wait.ts'
import { putBackCommands } from './blocking.ts'
import type { CommandSpec } from './command.ts'
import type { Reply } from './replies/reply.ts'
import type { ScriptRemoval } from './scripts/script-removal.ts'
import { WORD } from './scripts/script-run.ts'

/** Celery pops from one list for each priority, and has these bytes in their names (kombu, `Channel.sep`). */
const CELERY_SEPARATOR = Buffer.from([0x06, 0x16])

/** A worker of Celery relays its task to the hash `unacked`. @returns null: the command took nothing */
export function blockingPop(
  spec: CommandSpec,
  args: unknown,
  argv: Argv,
  outcome: Reply | Wait,
): Pop | null {
  const commands = outcome instanceof Wait ? [] : putBackCommands(spec, args, outcome, argv)
  if (commands.length === 0) return null
  const isRelayed = argv.buffer.subarray(argv.start, argv.end).includes(CELERY_SEPARATOR)
  const name = argv.upper(0)
  return { commands, isRelayed, isScript: false, isRepeatedBy: next => next.is(0, name) }
}

/** A scheduler relays the jobs that are due to their queues. @returns null: the run was no pop */
export function scriptPop(removal: ScriptRemoval, run: Argv, reply: Reply): Pop | null {
  const commands = removal.putsBack(run, reply)
  if (commands.length === 0) return null
  const sha = run.key(WORD.SHA)
  const isRepeatedBy = (next: Argv) => next.is(0, 'SLOTCAST.SCRIPT') && next.key(WORD.SHA) === sha
  return { commands, isRelayed: true, isScript: true, isRepeatedBy }
}
