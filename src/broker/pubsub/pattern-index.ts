// Patterns by prefix, so that a channel is compared with few of thousands.
//
// The part before the first wildcard must be a prefix of the channel's name. For each length of such prefixes, one
// lookup finds the patterns that may match. Patterns that begin with a wildcard are all tried.

import { getOrMake } from '../../base/get-or-make.ts'
import { Glob } from '../../machine/glob.ts'
import type { MatchTime } from './match-time.ts'

const WILDCARDS = /[*?[\\]/
/** Longest prefix that is indexed. It bounds the lookups for one name. */
const PREFIX_MAX = 32

function prefixOf(pattern: string): string {
  const wildcard = pattern.search(WILDCARDS)
  return pattern.slice(0, Math.min(wildcard < 0 ? pattern.length : wildcard, PREFIX_MAX))
}

type Row<T> = { readonly glob: Glob; readonly value: T }

export class PatternIndex<T> {
  /** By length of the prefix, by prefix, by pattern. */
  readonly #byLength = new Map<number, Map<string, Map<string, Row<T>>>>()
  size = 0

  get(pattern: string): T | undefined {
    const prefix = prefixOf(pattern)
    return this.#byLength.get(prefix.length)?.get(prefix)?.get(pattern)?.value
  }

  set(pattern: string, value: T): void {
    const prefix = prefixOf(pattern)
    const byPrefix = getOrMake(this.#byLength, prefix.length, () => new Map())
    const patterns = getOrMake(byPrefix, prefix, () => new Map())
    if (!patterns.has(pattern)) this.size += 1
    patterns.set(pattern, { glob: new Glob(pattern), value })
  }

  delete(pattern: string): void {
    const prefix = prefixOf(pattern)
    const byPrefix = this.#byLength.get(prefix.length)
    const patterns = byPrefix?.get(prefix)
    if (byPrefix === undefined || patterns?.delete(pattern) !== true) return
    this.size -= 1
    if (patterns.size === 0) byPrefix.delete(prefix)
    if (byPrefix.size === 0) this.#byLength.delete(prefix.length)
  }

  clear(): void {
    this.#byLength.clear()
    this.size = 0
  }

  /** The values of the patterns that match `name`. @param unknown gets those for which there was no time */
  matching(name: string, time: MatchTime, unknown: T[]): T[] {
    const values: T[] = []
    for (const { glob, value } of this.#candidates(name)) {
      const matches = time.matches(glob, name)
      if (matches !== false) (matches ? values : unknown).push(value)
    }
    return values
  }

  /** Whether a pattern matches `name`, or there was no time to find out. */
  mayMatch(name: string, time: MatchTime): boolean {
    if (this.size === 0) return false
    for (const { glob } of this.#candidates(name))
      if (time.matches(glob, name) !== false) return true
    return false
  }

  *#candidates(name: string): Generator<Row<T>> {
    for (const [length, byPrefix] of this.#byLength) {
      if (length > name.length) continue
      yield* byPrefix.get(name.slice(0, length))?.values() ?? []
    }
  }

  *patterns(): IterableIterator<string> {
    for (const byPrefix of this.#byLength.values())
      for (const patterns of byPrefix.values()) yield* patterns.keys()
  }
}
