// A user while rules change it. The rules are those of ACL SETUSER, and faults have Redis' texts.

import { limits } from '../../base/limits.ts'
import type { Sha256 } from '../../base/sha256.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import type { AclCommands } from './acl-commands.ts'
import { type Quotas, withStored } from './quotas.ts'
import { Selector } from './selector.ts'
import { applyToSelector, SYNTAX_ERROR } from './selector-rules.ts'
import { User } from './user.ts'

const NO_SUCH_PASSWORD = 'The password you are trying to remove from the user does not exist'
const BAD_HASH =
  'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters'
const PASSWORD_TOO_LONG = `A password is longer than ${limits.passwordBytesMax} bytes`

export type DraftContext = {
  readonly commands: AclCommands
  /** Null: the rules are from a stored user. They have no passwords, and may be about commands of other builds. */
  readonly sha256: Sha256 | null
}

class Draft {
  isOn: boolean
  isOpen: boolean
  sanitizes: boolean
  readonly hashes: Set<string>
  root: Selector
  selectors: Selector[]
  quotas: Quotas

  constructor(user: User) {
    this.isOn = user.isOn
    this.isOpen = user.isOpen
    this.sanitizes = user.sanitizes
    this.hashes = new Set(user.passwordHashes)
    this.root = new Selector(user.root)
    // Rules never change a selector that is there.
    this.selectors = [...user.selectors]
    this.quotas = user.quotas
  }

  /** @returns what is wrong with the rule, or null */
  apply(rule: string, { commands, sha256 }: DraftContext): string | null {
    if (this.#changeFlag(rule.toLowerCase())) return null
    const isStored = sha256 === null
    const quotas = isStored ? withStored(this.quotas, rule) : null
    if (quotas !== null) {
      this.quotas = quotas
      return null
    }
    if (rule[0] === '(' && rule.endsWith(')')) return this.#addSelector(rule, commands, isStored)
    if (/^[><#!]/.test(rule)) return this.#changePassword(rule, sha256)
    return applyToSelector(this.root, rule, commands, isStored)
  }

  /** @returns whether the rule is one of those that are one word */
  #changeFlag(rule: string): boolean {
    if (rule === 'on' || rule === 'off') this.isOn = rule === 'on'
    else if (rule === 'nopass' || rule === 'resetpass') this.#removePasswords(rule === 'nopass')
    else if (rule === 'sanitize-payload') this.sanitizes = true
    else if (rule === 'skip-sanitize-payload') this.sanitizes = false
    else if (rule === 'clearselectors') this.selectors = []
    else if (rule === 'reset') this.#reset()
    else return rule === ''
    return true
  }

  #removePasswords(isOpen: boolean): void {
    this.isOpen = isOpen
    this.hashes.clear()
  }

  #reset(): void {
    this.#removePasswords(false)
    this.isOn = false
    this.sanitizes = true
    this.root = new Selector(null)
    this.selectors = []
  }

  /** `>password` and `#hash` add one, `<password` and `!hash` remove it. */
  #changePassword(rule: string, sha256: Sha256 | null): string | null {
    let hash = rule.slice(1)
    if (rule[0] === '>' || rule[0] === '<') {
      if (sha256 === null) return SYNTAX_ERROR
      if (hash.length > limits.passwordBytesMax) return PASSWORD_TOO_LONG
      hash = sha256(Buffer.from(hash, 'latin1'))
    } else if (!/^[\da-f]{64}$/.test(hash)) return BAD_HASH
    if (rule[0] === '<' || rule[0] === '!')
      return this.hashes.delete(hash) ? null : NO_SUCH_PASSWORD
    this.hashes.add(hash)
    this.isOpen = false
    return null
  }

  /** `(~orders:* +@read)`. */
  #addSelector(rule: string, commands: AclCommands, isStored: boolean): string | null {
    const selector = new Selector(null)
    for (const word of rule.slice(1, -1).split(/[\0\t-\r ]+/)) {
      if (word === '') continue
      // Redis unquotes words here. And a parenthesis would end the selector when its text is read again.
      if (/["']|\)$/.test(word)) return SYNTAX_ERROR
      const fault = applyToSelector(selector, word, commands, isStored)
      if (fault !== null) return fault
    }
    this.selectors.push(selector)
    return null
  }
}

/** Joins the arguments of selectors: `(~a` and `+get)` are one rule. */
function joined(args: readonly string[]): readonly string[] | ErrorReply {
  const rules: string[] = []
  let selector: string[] = []
  for (const word of args) {
    if (selector.length === 0 && (word[0] !== '(' || word.endsWith(')'))) rules.push(word)
    else if (!word.endsWith(')')) selector.push(word)
    else {
      rules.push([...selector, word].join(' '))
      selector = []
    }
  }
  const [first] = selector
  if (first === undefined) return rules
  return fail(`ERR Unmatched parenthesis in acl selector starting at '${shown(first)}'.`)
}

/** The user after all rules, or the error of the first one that is wrong. */
export function applied(
  user: User,
  args: readonly string[],
  context: DraftContext,
): User | ErrorReply {
  const rules = joined(args)
  if (isError(rules)) return rules
  const draft = new Draft(user)
  for (const rule of rules) {
    const fault = draft.apply(rule, context)
    if (fault !== null) return fail(`ERR Error in ACL SETUSER modifier '${shown(rule)}': ${fault}`)
  }
  return new User(user.name, { ...draft, passwordHashes: [...draft.hashes] })
}
