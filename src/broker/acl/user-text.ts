// Users as text: as ACL LIST shows them, and as the meta shard stores them. And their fields, for ACL GETUSER.

import { array, type ErrorReply, type Reply, text } from '../../machine/replies/reply.ts'
import { nameReply } from '../../machine/stream/commands/group-lookup.ts'
import { record } from '../record.ts'
import type { AclCommands } from './acl-commands.ts'
import { applied } from './draft.ts'
import { quotaWords } from './quotas.ts'
import type { Selector } from './selector.ts'
import { newUser, type User } from './user.ts'

function flagsOf({ isOn, isOpen, sanitizes }: User): readonly string[] {
  return [
    isOn ? 'on' : 'off',
    ...(isOpen ? ['nopass'] : []),
    sanitizes ? 'sanitize-payload' : 'skip-sanitize-payload',
  ]
}

/** The rules of a user, as in ACL LIST: `on nopass sanitize-payload ~* &* +@all`. One character per byte. */
export function textOf(user: User): string {
  const hashes = user.passwordHashes.map(hash => `#${hash}`)
  const selectors = user.selectors.map(selector => `(${selector.text})`)
  return [...flagsOf(user), ...hashes, user.root.text, ...selectors].join(' ')
}

/** The same with the quotas, as the meta shard stores it. */
export function storedText(user: User): string {
  return [textOf(user), ...quotaWords(user.quotas)].join(' ')
}

/**
 * The user of whom `storedText` returned `stored`, here or in another build. Rules on commands that this build does not
 * have are kept, and have no effect.
 *
 * @returns an error if the text is damaged
 */
export function userOf(name: string, stored: string, commands: AclCommands): User | ErrorReply {
  return applied(newUser(name), stored.split(' '), { commands, sha256: null })
}

function rightsOf(selector: Selector): Readonly<Record<string, Reply>> {
  return {
    commands: nameReply(selector.commands.text),
    keys: nameReply(selector.keysText),
    channels: nameReply(selector.channelsText),
  }
}

/** The reply of ACL GETUSER. */
export function describe(user: User): Reply {
  return record({
    flags: { kind: 'set', items: flagsOf(user).map(text) },
    passwords: array(user.passwordHashes.map(text)),
    ...rightsOf(user.root),
    selectors: array(user.selectors.map(selector => record(rightsOf(selector)))),
  })
}
