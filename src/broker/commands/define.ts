// How the node's commands are defined. `C` is the part of `BrokerContext` that a family of commands needs.

import { assert } from '../../base/assert.ts'
import { fail, OK } from '../../machine/replies/reply.ts'
import { helpReply } from '../../machine/stream/commands/group-lookup.ts'
import { LATER, type NodeCommand, type RunCommand } from '../node-command.ts'
import type { Session } from '../sessions/session.ts'
import { COMMAND_INFO } from './command-info.ts'

/** What commands do, by name: a function, or also properties that are not in the table of command-info.ts. */
export type Behaviours<C> = Readonly<Record<string, RunCommand<C> | Partial<NodeCommand<C>>>>

/** A behaviour in its long form. */
export function traitsOf<C>(behaviour: Behaviours<C>[string]): Partial<NodeCommand<C>> {
  return typeof behaviour === 'function' ? { run: behaviour } : behaviour
}

/** The commands that `behaviours` names, with their rows of command-info.ts. */
export function commandsOf<C>(behaviours: Behaviours<C>, prefix = ''): readonly NodeCommand<C>[] {
  return Object.entries(behaviours).map(([word, own]) => {
    const name = prefix + word
    const rest = traitsOf(own)
    const info = COMMAND_INFO.get(name)
    // Without a row it is a command of the state machine. Its statistics belong to this very object.
    const command = (info === undefined ? rest : { ...info, ...rest }) as NodeCommand<C>
    assert(command.name === name, () => `command-info.ts has no row for ${name}`)
    return command
  })
}

/**
 * The subcommands of the command `name`, HELP among them.
 *
 * @param lines what HELP prints; absent: the summaries of the subcommands
 */
export function container<C>(
  name: string,
  behaviours: Behaviours<C>,
  lines: readonly string[] = summaries(name, behaviours),
): Pick<NodeCommand<C>, 'subcommands'> {
  const reply = helpReply(name.toUpperCase(), lines)
  const all = commandsOf<C>({ ...behaviours, help: () => reply }, `${name}|`)
  return { subcommands: new Map(all.map(sub => [sub.name.slice(name.length + 1), sub])) }
}

/** The lines of HELP for these subcommands: word and summary. */
export function summaries<C>(name: string, behaviours: Behaviours<C>): readonly string[] {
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
