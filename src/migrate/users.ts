// Copies the users of a source, with the hashes of their passwords.

import { readFileSync } from 'node:fs'
import { OperationalError, Refused } from '../base/errors.ts'
import { escapeHidden } from '../base/readable.ts'
import { decodeText } from '../base/text-encoding.ts'
import { isAbsentCategory } from '../broker/acl/absent-commands.ts'
import { changed } from '../broker/acl/rules.ts'
import { newUser } from '../broker/acl/user.ts'
import { ReplyError } from '../client/errors.ts'
import type { Executor } from '../client/executor.ts'
import { isError } from '../machine/command.ts'
import { sha256 } from '../system/sha256.ts'
import { KNOWN_COMMANDS } from './known-commands.ts'
import { itemsOf } from './source/reply-parser.ts'
import type { RespClient } from './source/resp-client.ts'

export type User = { readonly name: string; readonly rules: readonly string[] }

/** Reads the lines of ACL LIST, or of an ACL file. No error repeats a line, which may have a password. */
export function parseUsers(lines: readonly string[], origin: string): User[] {
  return lines.flatMap((line, i) => {
    // redis-cli numbers and quotes the lines for a terminal.
    const bare = line.trim().replace(/^\d+\) "(.*)"$/, '$1')
    const [first = '', name, ...rules] = bare.match(/\([^)]*\)(?!\S)|\S+/g) ?? []
    if (first === '' || first.startsWith('#')) return []
    if (first !== 'user' || name === undefined)
      throw new OperationalError(
        'CONFIG',
        `${origin}, line ${i + 1}: it must begin with \`user NAME\``,
      )
    return [{ name, rules }]
  })
}

/** @throws OperationalError CONFIG */
export function readUsers(path: string): User[] {
  try {
    return parseUsers(decodeText(readFileSync(path)).split('\n'), path)
  } catch (error) {
    if (error instanceof OperationalError) throw error
    throw new OperationalError('CONFIG', `--users: ${(error as Error).message}`, error)
  }
}

export async function listUsers(server: Pick<RespClient, 'call'>): Promise<User[]> {
  return parseUsers(itemsOf(await server.call('ACL', 'LIST')).map(String), 'ACL LIST')
}

/** Tries the rules in this process. @returns a line for each user that `copyUsers` could not create */
export function flawsOfUsers(users: readonly User[], ownName?: string): string[] {
  return users.flatMap(({ name, rules }) => {
    if (name === 'default' || name === ownName) return []
    const words = rules.map(rule => Buffer.from(rule).latin1Slice())
    const user = changed(newUser(name), words, { commands: KNOWN_COMMANDS, sha256 })
    return isError(user) ? escapeHidden(`the target refuses the user ${name}: ${user.text}`) : []
  })
}

/** @throws Refused */
export function checkUsers(users: readonly User[], ownName: string | undefined): void {
  const flaws = flawsOfUsers(users, ownName)
  if (flaws.length > 0) throw new Refused(flaws.join('\n'))
}

/** Leaves out words that have no effect, and that earlier builds refuse. @param rule may be a whole selector */
function withoutIdleWords(rule: string): string {
  if (/^\(.*\)$/.test(rule)) return `(${rule.slice(1, -1).replace(/\S+/g, withoutIdleWords)})`
  return rule === 'alldbs' || (/^[+-]/.test(rule) && isAbsentCategory(rule.slice(1))) ? '' : rule
}

/**
 * `default` and the tool's own user stay as they are, since a change could lock the operator out or open the cluster.
 *
 * @returns warnings
 * @throws Refused if the target does not take a user
 */
export async function copyUsers(
  target: Executor,
  users: readonly User[],
  ownName: string | undefined,
): Promise<string[]> {
  checkUsers(users, ownName)
  const warnings: string[] = []
  for (const { name, rules } of users) {
    if (name === 'default' || name === ownName) {
      warnings.push(`the user ${name} is not copied: it keeps the target's password and rights`)
      continue
    }
    try {
      await target.execute(['ACL', 'SETUSER', name, 'reset', ...rules.map(withoutIdleWords)], {
        key: null,
      })
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      throw new Refused(escapeHidden(`the target refuses the user ${name}: ${error.message}`))
    }
  }
  return warnings
}
