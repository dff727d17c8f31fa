// The strings that a command combines.

import { limits } from '../../../base/limits.ts'
import { isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, failAtLimit } from '../../replies/reply.ts'

const tooMuch = failAtLimit(
  `ERR the strings have more than ${limits.combinedBytesMax} bytes together; combine them in steps`,
)

/** @returns the bytes of each key, valid until it changes; null for one that is missing */
export function sourcesOf(
  state: Keyspace,
  keys: readonly string[],
  flawOf?: (bytes: Buffer) => ErrorReply | null,
): readonly (Buffer | null)[] | ErrorReply {
  const sources: (Buffer | null)[] = []
  let total = 0
  for (const key of keys) {
    const text = state.text(key)
    state.noteReadInWrite(key)
    if (isError(text)) return text
    total += text?.length ?? 0
    if (total > limits.combinedBytesMax) return tooMuch
    const bytes = text?.view() ?? null
    const flaw = bytes && flawOf?.(bytes)
    if (flaw) return flaw
    sources.push(bytes)
  }
  return sources
}
