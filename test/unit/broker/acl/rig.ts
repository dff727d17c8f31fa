// Users made by rules, as in ACL SETUSER, and what they may run.

import assert from 'node:assert/strict'
import { Argv } from '../../../../src/base/argv.ts'
import { aclDenial, dryRunText } from '../../../../src/broker/acl/denial.ts'
import { changed, type RuleContext } from '../../../../src/broker/acl/rules.ts'
import { newUser, type User } from '../../../../src/broker/acl/user.ts'
import { NODE_COMMANDS } from '../../../../src/broker/commands/table.ts'
import { CommandIndex } from '../../../../src/broker/dispatch/command-index.ts'
import { isError } from '../../../../src/machine/command.ts'
import { COMMANDS } from '../../../../src/machine/commands/table.ts'
import { sha256 } from '../../../../src/system/sha256.ts'

export const index = new CommandIndex(COMMANDS, NODE_COMMANDS)
export const context: RuleContext = { commands: index.acl, sha256 }

/** @param rules words of ACL SETUSER */
export function userWith(...rules: readonly string[]): User {
  const user = changed(newUser('u'), rules, context)
  assert.ok(!isError(user), isError(user) ? user.text : '')
  return user
}

/** The error of these rules. */
export function faultOf(...rules: readonly string[]): string {
  const fault = changed(newUser('u'), rules, context)
  assert.ok(isError(fault), rules.join(' ').slice(0, 100))
  return fault.text
}

/** `OK`, or why the user may not run the command, as in ACL DRYRUN. */
export function dryRun(user: User, ...words: readonly string[]): string {
  return dryRunOf(user, words)
}

/** The same for more words than fit on the stack. */
export function dryRunOf(user: User, words: readonly string[]): string {
  const argv = Argv.from(words)
  const command = index.find(argv)
  assert.ok(!isError(command), words.slice(0, 9).join(' '))
  const refused = aclDenial(user, command.acl, argv)
  return refused === null ? 'OK' : dryRunText(user, refused)
}
