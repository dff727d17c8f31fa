// The keys that a user sees in a report: those that it may read, by the selectors that allow the report's command.

import type { Argv } from '../../base/argv.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { Glob } from '../../machine/glob.ts'
import { type AclCommand, READS } from '../acl/acl-commands.ts'
import type { NamePattern } from '../acl/name-pattern.ts'
import type { User } from '../acl/user.ts'

/** Bytes of a key that a pattern passes in one unit of work. */
const BYTES_PER_UNIT = 32

export type KeyVisibility = {
  /** Equal for users with equal patterns. Empty: all keys. */
  readonly id: string
  sees(key: string): boolean
  /** The work of `sees`, in the units of slices.ts. */
  cost(key: string): number
}

export const ALL_KEYS: KeyVisibility = { id: '', sees: () => true, cost: () => 1 }

const globs = new WeakMap<NamePattern, Glob>()

/** The work of matching `key` with patterns of this weight. */
export function matchCost(key: string, weight: number): number {
  return weight * (1 + key.length / BYTES_PER_UNIT)
}

export function visibilityOf(user: User | null, command: AclCommand, argv: Argv): KeyVisibility {
  const selectors = user === null ? [] : [user.root, ...user.selectors]
  return visibilityIn(selectors.filter(({ commands }) => commands.allow(command, argv)))
}

/** The keys that one of the selectors may read. */
export function visibilityIn(rights: User['selectors']): KeyVisibility {
  const patterns = rights
    .flatMap(({ keys }) => keys.list)
    .filter(({ access }) => (access & READS) !== 0)
    .map(({ pattern }) => pattern)
  if (rights.some(({ keys }) => keys.isAll) || patterns.some(({ text }) => text === '*'))
    return ALL_KEYS
  const all = patterns.map(pattern => getOrMake(globs, pattern, () => new Glob(pattern.text)))
  const weight = patterns.reduce((sum, pattern) => sum + pattern.weight, 1)
  return {
    id: JSON.stringify(patterns.map(({ text }) => text)),
    sees: key => all.some(glob => glob.matches(key)),
    cost: key => matchCost(key, weight),
  }
}
