// Names of streams, groups and consumers as arguments of `slotcast ctl`: as a user types them, or pastes them.
//
// `b64=<base64url>` stands for any bytes, as in the paths of the JSON API.

import { isUtf8 } from 'node:buffer'
import { nameText } from '../../api/display.ts'
import { refuse } from './output/output.ts'
import { safeText } from './output/untrusted.ts'

const ENCODED = 'b64='
/** Longer names are cut. `--json` has them whole. */
const SHOWN_MAX = 256
const UNQUOTED = /^[\w:@./,+][\w:@./,+=-]*$/

/** @throws OperationalError CONFIG */
export function parseName(text: string): Buffer {
  if (!text.startsWith(ENCODED)) return Buffer.from(text)
  const digits = text.slice(ENCODED.length)
  // `--json` prints base64, so that is taken too.
  if (!/^[\w+/-]*={0,2}$/.test(digits))
    refuse(`${ENCODED} needs base64 or base64url, not ${shellWord(digits)}`)
  return Buffer.from(digits, 'base64url')
}

/** One word for bash, zsh and fish, of which `parseName` makes `name` again. */
export function nameWord(name: Buffer): string {
  const text = name.toString()
  // In fish a backslash has a meaning between single quotes, too.
  const isTypable = isUtf8(name) && safeText(text) === text && !/^-|^b64=|\\/.test(text)
  return isTypable ? shellWord(text) : `${ENCODED}${name.toString('base64url')}`
}

/** A name in a table or a sentence. */
export function shownName(name: Buffer | string): string {
  return nameText(name, SHOWN_MAX)
}

export function shellWord(text: string): string {
  return UNQUOTED.test(text) ? text : `'${safeText(text).replaceAll("'", "'\\''")}'`
}
