// The rights of a script's caller in the log: as text from the leader, and as answers on each replica.
//
// Users are state of the meta shard, whose replicas advance on their own. So each run carries the rules that its
// caller had when the leader proposed it.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { isError } from '../../machine/command.ts'
import type { CommandTable } from '../../machine/commands/table.ts'
import { fail } from '../../machine/replies/reply.ts'
import type { Denied, ScriptRights } from '../../machine/scripts/ports.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import { aclBudget } from '../acl/acl-budget.ts'
import type { AclCommands } from '../acl/acl-commands.ts'
import { aclDenial, dryRunText } from '../acl/denial.ts'
import { defaultUser, type User } from '../acl/user.ts'
import { userOf } from '../acl/user-text.ts'

/** Rules that a node keeps in parsed form. Beyond it all are dropped. */
const PARSED_MAX = 256

/** See `CommandIndex`. */
export type AllCommands = { readonly table: CommandTable; readonly acl: AclCommands }

const texts = new WeakMap<User, string>()

/** The name and the rights of `user`, without its passwords; '': it may do everything. */
export function rulesOf(user: User): string {
  if (user.isUnrestricted) return ''
  let text = texts.get(user)
  if (text === undefined) {
    const selectors = user.selectors.map(selector => `(${selector.text})`)
    text = [user.name, user.root.text, ...selectors].join(' ')
    texts.set(user, text)
  }
  return text
}

class CallerRights implements ScriptRights {
  readonly #user: User
  readonly #index: AllCommands

  constructor(user: User, index: AllCommands) {
    this.#user = user
    this.#index = index
  }

  get steps(): number {
    return this.#user.isUnrestricted ? 0 : aclBudget.spent
  }

  /** Forgets which patterns matched last. They would change the steps, and other replicas do not know them. */
  rewind(): void {
    if (this.#user.isUnrestricted) return
    for (const { keys, channels } of [this.#user.root, ...this.#user.selectors]) {
      keys.rewind()
      channels.rewind()
    }
  }

  denial(name: string, argv: Argv): Denied | null {
    const user = this.#user
    if (user.isUnrestricted) return null
    const refused = aclDenial(user, this.#index.acl.called(name), argv)
    if (refused === null) return null
    const reply = fail(`ERR ACL failure in script: ${shown(dryRunText(user, refused))}`)
    return { ...refused, reply, username: user.name }
  }

  allows(argv: Argv): boolean | null {
    aclBudget.begin()
    const { table, acl } = this.#index
    const spec = table.find(argv)
    return isError(spec) ? null : aclDenial(this.#user, acl.of(spec), argv) === null
  }
}

/** Makes rights of what `rulesOf` returned, here or on another node. */
export class RulesReader {
  readonly #index: AllCommands
  readonly #all: CallerRights
  readonly #parsed = new Map<string, CallerRights>()

  constructor(index: AllCommands) {
    this.#index = index
    this.#all = new CallerRights(defaultUser(), index)
  }

  /** See `ScriptPorts.rightsOf`. */
  rightsOf(rules: string): ScriptRights {
    if (rules === '') return this.#all
    const rights = this.#parsed.get(rules) ?? this.#parse(rules)
    rights.rewind()
    return rights
  }

  #parse(rules: string): CallerRights {
    const space = rules.indexOf(' ')
    const user = userOf(rules.slice(0, space), rules.slice(space + 1), this.#index.acl)
    assert(!isError(user), 'the rules of a caller can be read')
    if (this.#parsed.size >= PARSED_MAX) this.#parsed.clear()
    const rights = new CallerRights(user, this.#index)
    this.#parsed.set(rules, rights)
    return rights
  }
}
