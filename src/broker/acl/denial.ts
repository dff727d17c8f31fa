// Whether a user may run a command with its keys and channels.

import { Argv } from '../../base/argv.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import { textOf } from '../stats/slow-log.ts'
import { aclBudget } from './acl-budget.ts'
import type { AclCommand } from './acl-commands.ts'
import { COMMAND, NOTHING } from './selector.ts'
import type { User } from './user.ts'

export const noKey = fail('NOPERM No permissions to access a key')
const noChannel = fail('NOPERM No permissions to access a channel')
const tooMuch = fail('ERR too many keys for a user with so many patterns')

/** Why a user may not run a command. `kind` and `object` are the `reason` and `object` of ACL LOG. */
export type AclDenial = {
  /** `effort`: it would take too long to find out. */
  readonly kind: 'command' | 'key' | 'channel' | 'effort'
  /** The command's full name, the key, or the channel. One character per byte; shortened if it is long. */
  readonly object: string
  /** Set if `object` is a pattern of SORT: the option that has it. */
  readonly option?: string
}

/**
 * Null: the user may run it. Asks neither whether the user is on nor whether the session has logged in. The number of
 * words must have been checked.
 *
 * @param isPart it is one of several commands that come as one, and share the bound for the work
 */
export function aclDenial(
  user: User,
  command: AclCommand,
  argv: Argv,
  isPart = false,
): AclDenial | null {
  if (user.isUnrestricted) return null
  if (!isPart) aclBudget.begin()
  if (command.standsFor !== undefined) {
    const denials = command
      .standsFor(argv)
      .map(([other, words]) => aclDenial(user, other, words, true))
    return denials.find(denial => denial !== null) ?? null
  }
  const denial = denialOfWords(user, command, argv)
  const other = denial === null ? (command.onCompanion?.(argv) ?? null) : null
  return other === null ? denial : denialOfWords(user, command, other)
}

function denialOfWords(user: User, command: AclCommand, argv: Argv): AclDenial | null {
  let word = user.root.refusedWord(command, argv)
  if (word === NOTHING) return null
  // As in Redis, the answer is about the selector that allows most.
  for (const selector of user.selectors) {
    const refused = selector.refusedWord(command, argv)
    if (refused === NOTHING) return null
    if (refused > word) word = refused
  }
  if (aclBudget.isSpent) return { kind: 'effort', object: '' }
  if (word === COMMAND) return { kind: 'command', object: command.name }
  if (command.keyPatterns?.(argv)[0] === word)
    return { kind: 'key', object: textOf(argv, word), option: argv.upper(word - 1) }
  return { kind: command.channels === null ? 'key' : 'channel', object: textOf(argv, word) }
}

/** What the client gets: `NOPERM …`. */
export function denialReply(user: User, refused: AclDenial): ErrorReply {
  if (refused.kind === 'command') return fail(`NOPERM ${shown(dryRunText(user, refused))}`)
  if (refused.kind === 'effort') return tooMuch
  if (refused.option !== undefined)
    return fail(`ERR ${refused.option} option of SORT denied due to insufficient ACL permissions.`)
  return refused.kind === 'key' ? noKey : noChannel
}

/** A denial in the words of ACL DRYRUN, which names the key or channel. One character per byte. */
export function dryRunText({ name }: User, { kind, object }: AclDenial): string {
  if (kind === 'effort') return tooMuch.text
  const user = `User ${name} has no permissions to`
  if (kind === 'command') return `${user} run the '${object}' command`
  return `${user} access the '${object}' ${kind}`
}

/** Whether the user may have the subscription. A pattern must be one of its own, word for word. */
export function mayListen(user: User, channel: string, isPattern: boolean): boolean {
  aclBudget.begin()
  const argv = new Argv()
  argv.buffer = Buffer.from(channel, 'latin1')
  argv.push(0, argv.buffer.length)
  return [user.root, ...user.selectors].some(({ channels }) =>
    isPattern ? channels.has(argv, 0) : channels.allow(argv, 0, 0),
  )
}
