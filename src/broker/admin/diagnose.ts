// SLOTCAST DIAGNOSE part [node]: what `slotcast ctl bundle` collects of a node. The asked node fetches it from the
// named one, whose address for clients may be out of the operator's reach.

import { Argv } from '../../base/argv.ts'
import type { ProcessReport } from '../../base/process.ts'
import { fail, type Reply, syntaxError, text } from '../../machine/replies/reply.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import { wordAt } from './operation.ts'

const OWN_PARTS: readonly ProcessReport[] = ['log', 'config', 'metrics']

/** The command that returns each part. It runs with the rights of the user. */
const COMMANDS: ReadonlyMap<string, readonly string[]> = new Map([
  ...OWN_PARTS.map(part => [part, ['SLOTCAST', 'DIAGNOSE', part]] as [string, string[]]),
  ['info', ['INFO', 'everything']],
  ['slowlog', ['SLOWLOG', 'GET', '128']],
])

export const diagnose: RunCommand = ({ ports, forwarder }, session, argv, position) => {
  if (argv.count > 4) return syntaxError
  const part = wordAt(argv, 2).toLowerCase()
  const command = COMMANDS.get(part)
  if (command === undefined)
    return fail(`ERR the part must be one of ${[...COMMANDS.keys()].join(', ')}`)
  const name = wordAt(argv, 3)
  const node =
    argv.count === 3
      ? ports.self
      : [...ports.directory.map().nodes.values()].find(each => each.name === name)?.id
  if (node === undefined) return fail(`ERR there is no node ${name}`)
  const own = OWN_PARTS.find(each => each === part)
  if (node === ports.self && own !== undefined) return text(ports.process.report?.(own) ?? '')
  session.markWait(position, null)
  forwarder.execute(session, { node }, Argv.from(command), (reply: Reply) => {
    if (session.closed) return
    session.answer(position, reply)
    // Replies are sent at the end of a turn.
    ports.schedule?.()
  })
  return LATER
}
