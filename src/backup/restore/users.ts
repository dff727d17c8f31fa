// Gives the target of a restore the users of the backup.

import { Refused } from '../../base/errors.ts'
import { escapeHidden } from '../../base/readable.ts'
import { NO_QUOTAS, withStored } from '../../broker/acl/quotas.ts'
import { ReplyError } from '../../client/errors.ts'
import type { Executor } from '../../client/executor.ts'
import type { UserRow } from '../../topology/user-table.ts'

/**
 * `default` and the tool's own user stay as they are, since a change could lock the operator out or open the cluster.
 *
 * @returns warnings
 * @throws Refused if the target does not take a user
 */
export async function setUsers(
  target: Executor,
  rows: Iterable<UserRow>,
  ownName: string | undefined,
): Promise<string[]> {
  const warnings: string[] = []
  for (const row of rows) {
    const name = Buffer.from(row.name, 'latin1').toString()
    if (name === 'default' || name === ownName) {
      warnings.push(`the user ${name} is not copied: it keeps the target's password and rights`)
      continue
    }
    try {
      for (const words of commandsOf(row)) await target.execute(words, { key: null })
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      throw new Refused(escapeHidden(`the target refuses the user ${name}: ${error.message}`))
    }
  }
  return warnings
}

/** Quotas are stored among the rules, but have a command of their own. Names and rules need not be UTF-8. */
function commandsOf({ name, rules }: UserRow): Buffer[][] {
  const words = rules.split(' ')
  const quotas = words.reduce((known, word) => withStored(known, word) ?? known, NO_QUOTAS)
  const others = words.filter(word => withStored(NO_QUOTAS, word) === null)
  return [
    ['ACL', 'SETUSER', name, 'reset', ...others],
    ['ACL', 'QUOTA', name, ...Object.entries(quotas).flat()],
  ].map(command => command.map(word => Buffer.from(`${word}`, 'latin1')))
}
