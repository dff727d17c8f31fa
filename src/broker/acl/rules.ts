// Changes users by rules, as in ACL SETUSER.

import { limits } from '../../base/limits.ts'
import type { Sha256 } from '../../base/sha256.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import type { AclCommands } from './acl-commands.ts'
import { applied } from './draft.ts'
import type { User } from './user.ts'
import { storedText } from './user-text.ts'

const tooLong = fail(`ERR the rules of a user are longer than ${limits.userRulesBytesMax} bytes`)
const tooManySelectors = fail(`ERR a user has more than ${limits.userSelectorsMax} selectors`)
const tooManyPatterns = fail(
  `ERR a user has more than ${limits.userPatternsMax} patterns (one with wildcards before its end counts as 16)`,
)

export type RuleContext = { readonly commands: AclCommands; readonly sha256: Sha256 }

/**
 * The user after all `rules`.
 *
 * @param rules the words after the name in ACL SETUSER, with one character per byte
 * @returns the error of the first rule that is wrong, or of a limit
 */
export function changed(
  user: User,
  rules: readonly string[],
  context: RuleContext,
): User | ErrorReply {
  if (rules.reduce((sum, rule) => sum + rule.length, 0) > limits.userRulesBytesMax) return tooLong
  const next = applied(user, rules, context)
  return isError(next) ? next : (limitFault(next) ?? next)
}

function limitFault(user: User): ErrorReply | null {
  if (user.selectors.length > limits.userSelectorsMax) return tooManySelectors
  const weight = [user.root, ...user.selectors].reduce((sum, one) => sum + one.weight, 0)
  if (weight > limits.userPatternsMax) return tooManyPatterns
  return storedText(user).length > limits.userRulesBytesMax ? tooLong : null
}
