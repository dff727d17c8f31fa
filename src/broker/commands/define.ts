// What the node's commands share: how they are defined, and replies with named fields.

import { assert } from '../../base/assert.ts'
import { fail, OK } from '../../machine/replies/reply.ts'
import { helpReply } from '../../machine/stream/commands/group-lookup.ts'
import { LATER, type NodeCommand, type RunCommand } from '../node-command.ts'
import type { Session } from '../sessions/session.ts'
import { COMMAND_INFO } from './command-info.ts'

/** What commands do, by name: a function, or also properties that are not in the table of command-info.ts. */
export type Behaviours = Readonly<Record<string, RunCommand | Partial<NodeCommand>>>

/** The commands that `behaviours` names, with their facts. */
export function commandsOf(behaviours: Behaviours, prefix = ''): readonly NodeCommand[] {
  return Object.entries(behaviours).map(([word, own]) => {
    const name = prefix + word
    const rest = typeof own === 'function' ? { run: own } : own
    const facts = COMMAND_INFO.get(name)
    // Without a row it is a command of the state machine. Its statistics belong to this very object.
    const command = (facts === undefined ? rest : { ...facts, ...rest }) as NodeCommand
    assert(command.name === name, () => `command-info.ts has no row for ${name}`)
    return command
  })
}

/**
 * The subcommands of the command `name`, HELP among them.
 *
 * @param lines what HELP prints; absent: the summaries of the subcommands
 */
export function container(
  name: string,
  behaviours: Behaviours,
  lines: readonly string[] = summaries(name, behaviours),
): Pick<NodeCommand, 'subcommands'> {
  const reply = helpReply(name.toUpperCase(), lines)
  const all = commandsOf({ ...behaviours, help: () => reply }, `${name}|`)
  return { subcommands: new Map(all.map(sub => [sub.name.slice(name.length + 1), sub])) }
}

/** The lines of HELP for these subcommands: word and summary. */
export function summaries(name: string, behaviours: Behaviours): readonly string[] {
  const all = commandsOf(behaviours, `${name}|`)
  return all.flatMap(sub => [sub.name.slice(name.length + 1).toUpperCase(), `    ${sub.summary}`])
}

/**
 * Answers the command at `position` once the work that `start` begins is done.
 *
 * @param start calls `done` with null, or with the reason why it failed
 */
export function answerLater(
  session: Session,
  position: number,
  start: (done: (failure: string | null) => void) => void,
): typeof LATER {
  session.markWait(position, null)
  start(failure => {
    if (!session.closed) session.answer(position, failure === null ? OK : fail(`ERR ${failure}`))
  })
  return LATER
}
