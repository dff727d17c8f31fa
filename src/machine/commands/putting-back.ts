// Returns popped elements to their list, and popped members to their sorted set.

import { Argv } from '../../base/argv.ts'
import type { Reply } from '../replies/reply.ts'

/** Limits of one command: a pop may have removed more than one command can hold. */
const ELEMENTS_MAX = 1024
const BYTES_MAX = 1024 * 1024
const NOTHING: readonly Argv[] = []

type Word = string | Uint8Array

/** @param reply to a pop: `[key, element]` or `[key, [element, ...]]`, in the order of their removal */
export function pushesBack(atHead: boolean, reply: Reply): readonly Argv[] {
  if (reply.kind !== 'array') return NOTHING
  const [key, taken] = reply.items
  if (key?.kind !== 'bulk' || taken === undefined) return NOTHING
  // The element that was removed last was farthest from the end, so it is pushed first.
  const elements = elementsOf(taken).reverse()
  return commandsOf([atHead ? 'LPUSH' : 'RPUSH', key.bytes], elements, 1)
}

/**
 * A member that was added again since keeps its newer score.
 *
 * @param reply to a pop: `[key, member, score]` or `[key, [[member, score], ...]]`
 */
export function addsBack(reply: Reply): readonly Argv[] {
  if (reply.kind !== 'array') return NOTHING
  const [key, ...rest] = reply.items
  if (key?.kind !== 'bulk') return NOTHING
  const pairs = rest[0]?.kind === 'array' ? rest[0].items.map(itemsOf) : [rest]
  const words = pairs.flatMap(([member, score]): Word[] =>
    member?.kind === 'bulk' && score?.kind === 'double' ? [score.text, member.bytes] : [],
  )
  return addsScored(key.bytes, words)
}

/** @param words score, member, score, member, ... */
export function addsScored(key: Uint8Array, words: readonly Word[]): readonly Argv[] {
  return commandsOf(['ZADD', key, 'NX'], words, 2)
}

function itemsOf(reply: Reply): readonly Reply[] {
  return reply.kind === 'array' ? reply.items : []
}

/** Commands that begin with `head`, and together have all `words`. Each element has `step` of them. */
function commandsOf(head: readonly Word[], words: readonly Word[], step: number): Argv[] {
  const commands: Argv[] = []
  for (let from = 0; from < words.length;) {
    const end = Math.min(words.length, from + ELEMENTS_MAX * step)
    let to = from
    for (let bytes = 0; to < end && bytes < BYTES_MAX; to += step)
      bytes += (words[to + step - 1] as Word).length
    commands.push(Argv.from([...head, ...words.slice(from, to)]))
    from = to
  }
  return commands
}

function elementsOf(taken: Reply): Uint8Array[] {
  if (taken.kind === 'bulk') return [taken.bytes]
  if (taken.kind !== 'bulks') return []
  const { bytes, bounds } = taken
  return Array.from({ length: bounds.length / 2 }, (_, i) =>
    bytes.subarray(bounds[2 * i], bounds[2 * i + 1]),
  )
}
