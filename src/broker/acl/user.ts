// A user with its rights. Immutable: `changed` (rules.ts) returns another one.

import { limits } from '../../base/limits.ts'
import type { Sha256 } from '../../base/sha256.ts'
import { NO_QUOTAS, type Quotas } from './quotas.ts'
import { Selector } from './selector.ts'

/** What lets a client in: the hash of a password, or one of these. */
export const NO_PASSWORD = ''
export const CERTIFICATE = 'certificate'

type UserState = {
  readonly isOn: boolean
  readonly isOpen: boolean
  readonly sanitizes: boolean
  readonly passwordHashes: readonly string[]
  readonly root: Selector
  readonly selectors: readonly Selector[]
  readonly quotas: Quotas
}

export class User implements UserState {
  /** One character per byte, as all names. */
  readonly name: string
  /** Whether clients can log in as this user. */
  readonly isOn: boolean
  /** `nopass`: every password is right. */
  readonly isOpen: boolean
  /** `sanitize-payload`. It changes nothing here: RESTORE checks every payload. */
  readonly sanitizes: boolean
  /** SHA-256 of the passwords, as hexadecimal digits. */
  readonly passwordHashes: readonly string[]
  /** The rights outside of parentheses. */
  readonly root: Selector
  readonly selectors: readonly Selector[]
  readonly quotas: Quotas
  /** The user may run every command with all keys and channels. */
  readonly isUnrestricted: boolean

  constructor(name: string, state: UserState) {
    this.name = name
    this.isOn = state.isOn
    this.isOpen = state.isOpen
    this.sanitizes = state.sanitizes
    this.passwordHashes = state.passwordHashes
    this.root = state.root
    this.selectors = state.selectors
    this.quotas = state.quotas
    this.isUnrestricted = [state.root, ...state.selectors].some(({ allowsAll }) => allowsAll)
  }

  /**
   * The hash of `password` if it is one of the user's, NO_PASSWORD if none is needed; null: it is wrong. Takes as long
   * for a wrong one as for a right one. Does not ask `isOn`.
   */
  proofOf(password: Uint8Array, sha256: Sha256): string | null {
    if (this.isOpen) return NO_PASSWORD
    if (password.length > limits.passwordBytesMax) return null
    const hash = sha256(password)
    let isRight = false
    for (const own of this.passwordHashes) if (isSame(own, hash)) isRight = true
    return isRight ? hash : null
  }

  /** Whether it lets in whom `proof` has let in before. */
  admits(proof: string): boolean {
    if (!this.isOn) return false
    return this.isOpen || proof === CERTIFICATE || this.passwordHashes.includes(proof)
  }
}

/** Compares texts of the same length, in a time that does not depend on them. */
function isSame(one: string, other: string): boolean {
  let difference = 0
  for (let i = 0; i < one.length; i += 1) difference |= one.charCodeAt(i) ^ other.charCodeAt(i)
  return difference === 0
}

/** As ACL SETUSER creates it: off, without a password and without rights. */
export function newUser(name: string): User {
  const root = new Selector(null)
  const none = { isOn: false, isOpen: false, passwordHashes: [], selectors: [], quotas: NO_QUOTAS }
  return new User(name, { ...none, sanitizes: true, root })
}

/** `default` as long as nobody has changed it: on, without a password, with all rights. */
export function defaultUser(name = 'default'): User {
  const root = new Selector(null)
  root.commands.setAll(true)
  root.keys.setAll(true)
  root.channels.setAll(true)
  return new User(name, { ...newUser(name), isOn: true, isOpen: true, root })
}
