// A library of functions as text: its first line, `#!lua name=mail`, and what FUNCTION LOAD learns of it.

import { type ErrorReply, fail } from '../replies/reply.ts'
import type { ScriptFlag } from './shebang.ts'

/** Texts have one character for each byte. */
export type RegisteredFunction = {
  readonly name: string
  readonly description: string | null
  readonly flags: readonly ScriptFlag[]
}

export type LibraryHead = {
  readonly kind: 'head'
  readonly name: string
  /** Where the Lua text begins. It keeps the end of the line, so that lines keep their numbers. */
  readonly bodyAt: number
}

/** Takes the place of the first digit of a SHA-1. No script has such an id, so EVALSHA never finds a library. */
const LIBRARY_MARK = 'L'
/** The name of a function is in the log with each call. */
export const NAME_BYTES_MAX = 256
const LINE_BYTES_MAX = 1024
const BAD_NAME =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long'

const badHead = fail('ERR Invalid library metadata')

/** The id under which shards and the engine keep a library among the scripts. */
export function libraryId(sha: string): string {
  return LIBRARY_MARK + sha.slice(1)
}

export function isLibraryId(id: string): boolean {
  return id.startsWith(LIBRARY_MARK)
}

/** Why no library or function may have this name, or null. */
export function flawOfName(name: string): string | null {
  if (name.length > NAME_BYTES_MAX) return `a name may have at most ${NAME_BYTES_MAX} bytes`
  return /^\w+$/.test(name) ? null : BAD_NAME
}

export function parseHead(text: Buffer): LibraryHead | ErrorReply {
  if (text.toString('latin1', 0, 2) !== '#!') return fail('ERR Missing library metadata')
  const bodyAt = text.subarray(0, LINE_BYTES_MAX).indexOf('\n')
  if (bodyAt < 0) return badHead
  const [engine = '', ...options] = text.toString('utf8', 2, bodyAt).trimEnd().split(/\s+/)
  let name: string | null = null
  for (const quoted of options) {
    const option = quoted.replace(/(["'])(.*)\1$/, '$2')
    if (/["']/.test(option)) return badHead
    if (!/^name=/i.test(option)) return fail(`ERR Invalid metadata value given: ${option}`)
    if (name !== null)
      return fail('ERR Invalid metadata value, name argument was given multiple times')
    name = option.slice('name='.length)
  }
  if (name === null) return fail('ERR Library name was not given')
  const flaw = flawOfName(name)
  if (flaw !== null) return fail(`ERR ${flaw}`)
  if (engine.toLowerCase() !== 'lua') return fail(`ERR Engine '${engine}' not found`)
  return { kind: 'head', name, bodyAt }
}
