// The keys whose values a command or a transaction gives to its client.

import type { Argv } from '../../base/argv.ts'
import type { CommandSpec } from '../../machine/command.ts'
import { keysOf } from '../../machine/keys-of.ts'
import { isEval } from '../../machine/scripts/commands/scripts.ts'
import type { Session } from '../sessions/session.ts'
import type { Tracker } from './tracker.ts'

/** The part of a `Request` (dispatch/request.ts) that tracking uses. */
export type Asked = {
  readonly session: Session
  readonly position: number
  readonly argv: Argv
  readonly command: { readonly spec: CommandSpec }
}

/** A script counts as reading the keys that it declares, because it may run on another node. */
function collect(spec: CommandSpec, argv: Argv, keys: Set<string>): void {
  if (!spec.flags.includes('readonly') && !isEval(spec)) return
  for (const i of keysOf(spec, argv)) keys.add(argv.latin1(i))
}

/** The keys of `request` that the client may cache. */
export function cachedKeys({ session, command, argv }: Asked, tracker: Tracker): Set<string> {
  const keys = new Set<string>()
  const { transaction } = session
  if (command.spec.name === 'exec') {
    // Queued commands of CLIENT run after the reads, so it is unknown yet which reads they choose.
    const mayChoose = transaction?.steps.some(({ spec }) => spec.name.startsWith('client|'))
    if (tracker.isCaching || mayChoose)
      transaction?.forShard((spec, queued) => collect(spec, queued, keys))
  } else if (tracker.isCaching) collect(command.spec, argv, keys)
  if (!tracker.isBroadcast) return keys
  const prefixes = [...tracker.prefixes]
  return new Set([...keys].filter(key => prefixes.some(prefix => key.startsWith(prefix))))
}
