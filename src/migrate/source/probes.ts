// Finds out what a server of the source allows, by commands that change nothing.
//
// COMMAND INFO ignores rights, and ACL DRYRUN needs Redis 7 and an administrator. So the commands themselves are sent,
// with a key that does not exist, or with an argument that the server rejects once it has checked the rights.

import { randomUUID } from 'node:crypto'
import { escapeHidden } from '../../base/readable.ts'
import { slotOfKey } from '../../base/slot.ts'
import { ReplyError } from './reply-parser.ts'
import type { RespClient, Word } from './resp-client.ts'
import type { Primary } from './source.ts'

/** Whether an ACL, `rename-command` or a hosted service has forbidden a command. */
export function isDenial(error: string): boolean {
  return /^NOPERM|^ERR .*(unknown (sub)?command|not (allowed|supported)|disabled)/i.test(error)
}

/** Null if the server lacks the command or forbids it, as hosted services do. */
export async function optional<T>(reply: Promise<T>): Promise<T | null> {
  try {
    return await reply
  } catch (error) {
    if (error instanceof ReplyError) return null
    throw error
  }
}

/** The error with which the server answers; empty: it has run the command. */
export async function errorOf(client: RespClient, args: readonly Word[]): Promise<string> {
  try {
    await client.send(args)
    return ''
  } catch (error) {
    if (error instanceof ReplyError) return escapeHidden(error.message)
    throw error
  }
}

/** Why the user may not send the command, or null. */
export async function denialOf(client: RespClient, args: readonly Word[]): Promise<string | null> {
  const error = await errorOf(client, args)
  return isDenial(error) ? error : null
}

/** A key in a slot of the primary that no application has. */
export function absentKey({ slots }: Primary): string {
  const prefix = `slotcast:probe:${randomUUID()}:`
  for (let i = 0; ; i += 1) {
    const slot = slotOfKey(prefix + i)
    if (slots?.some(([first, last]) => first <= slot && slot <= last) ?? true) return prefix + i
  }
}

/** The server's version if it is older than `version`, else null. Valkey calls itself Redis 7.2.4. */
export async function versionBelow(client: RespClient, version: string): Promise<string | null> {
  const own = (await client.info('server')).get('redis_version') ?? version
  return own.localeCompare(version, 'en', { numeric: true }) < 0 ? escapeHidden(own) : null
}

/** Why the user may not be a replica, or null if nothing speaks against it. No copy begins. */
export async function denialOfPsync(client: RespClient): Promise<string | null> {
  const args = ['PSYNC', '?', 'probe']
  if ((await versionBelow(client, '7.0.0')) === null) return denialOf(client, args)
  // Redis 6.2 begins a copy even after a malformed offset, but it checks the rights when it queues a command.
  if ((await optional(client.call('MULTI'))) === null) return null
  return denialOf(client, args).finally(() => optional(client.call('DISCARD')))
}
