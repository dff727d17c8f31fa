// Copies the users of a source, with the hashes of their passwords.

import { readFileSync } from 'node:fs'
import { OperationalError, Refused } from '../base/errors.ts'
import { escapeHidden } from '../base/readable.ts'
import { decodeText } from '../base/text-encoding.ts'
import { ReplyError } from '../client/errors.ts'
import type { Executor } from '../client/executor.ts'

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
  const warnings: string[] = []
  for (const { name, rules } of users) {
    if (name === 'default' || name === ownName) {
      warnings.push(`the user ${name} is not copied: it keeps the target's password and rights`)
      continue
    }
    try {
      await target.execute(['ACL', 'SETUSER', name, 'reset', ...rules], { key: null })
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      throw new Refused(escapeHidden(`the target refuses the user ${name}: ${error.message}`))
    }
  }
  return warnings
}
