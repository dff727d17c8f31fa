// Finds the keys among the words of a command, by its key specifications.
//
// Routing needs this for every command. So the common case, one key at a fixed position, allocates
// nothing (`soleKey`).

import type { Argv } from '../base/argv.ts'
import { optionAt } from '../base/read-options.ts'
import type { CommandInfo, KeySpec } from './command.ts'
import { parseInteger } from './integers.ts'

/** The position of the command's only key beside `moreKeys`, or 0 if it has several or no fixed position. */
export function soleKey(spec: CommandInfo): number {
  const keys = spec.keys[0]
  if (keys === undefined || spec.keys.length !== 1) return 0
  return typeof keys.find !== 'string' && keys.find.last === 0 && 'index' in keys.begin
    ? keys.begin.index
    : 0
}

/** The word at which `keys` begin, or 0 if the command has none. */
function beginOf(keys: KeySpec, argv: Argv): number {
  if ('index' in keys.begin) return keys.begin.index < argv.count ? keys.begin.index : 0
  // At least one word must follow.
  const at = optionAt(argv, keys.begin.keyword, argv.count - 1)
  return at === 0 ? 0 : at + 1
}

/** The position of the last key among `count` words, where the first one is at `first`. */
function lastOf(find: Exclude<KeySpec['find'], string>, first: number, count: number): number {
  const { last, limit } = find
  if (last >= 0) return first + last
  if (limit <= 1) return count + last
  return first + Math.floor((count - first) / limit) + last
}

/** The positions of the keys that one specification finds: every `step`-th word from `first` to `last`. */
export class KeyRange {
  first = 0
  last = 0
  step = 1

  /** @returns whether the words tell where the keys are; not without STREAMS, for example */
  find(keys: KeySpec, argv: Argv): boolean {
    const { find } = keys
    const first = beginOf(keys, argv)
    if (first === 0) return false
    if (typeof find === 'string') {
      const count = parseInteger(argv, first)
      const step = find === 'counted' ? 1 : 2
      if (typeof count !== 'number' || count < 1 || count * step >= argv.count - first) return false
      this.first = first + 1
      this.last = this.first + (count - 1) * step
      this.step = step
      return true
    }
    this.first = first
    this.last = lastOf(find, first, argv.count)
    this.step = find.step
    return this.last >= first && this.last < argv.count
  }

  /** The list is allocated once, because growing it is slow for many keys. */
  positions(): number[] {
    const { first, last, step } = this
    const words = new Array<number>(Math.floor((last - first) / step) + 1)
    for (let i = 0; i < words.length; i += 1) words[i] = first + i * step
    return words
  }
}

const range = new KeyRange()

/**
 * The positions of all keys, in order. The number of words must have been checked.
 *
 * @returns an empty list if the words do not tell where the keys are
 */
export function keysOf(spec: CommandInfo, argv: Argv): readonly number[] {
  let words: number[] = []
  for (const keys of spec.keys) {
    // PFMERGE needs no sources.
    if (words.length > 0 && 'index' in keys.begin && keys.begin.index === argv.count) break
    if (!range.find(keys, argv)) return NONE
    words = words.length === 0 ? range.positions() : words.concat(range.positions())
  }
  for (const word of spec.moreKeys?.(argv) ?? NONE) words.push(word)
  return words
}

const NONE: readonly number[] = []
