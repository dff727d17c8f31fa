// The one reader of passwords and tokens, for nodes and for the commands that log in.
//
// What cannot be seen is dropped: the encoding of a file, and blanks at the ends. What can be seen never is. A cluster
// may have stored the text with all that, so it is kept too.

import { decodeText, encodingOf } from '../base/text-encoding.ts'
import { trimmed } from './written.ts'

export type SecretText = {
  readonly text: string
  /** The bytes as UTF-8, but for the last line end of a file. */
  readonly literal: string
  /** What `literal` has and `text` has not, such as `a byte order mark`. Null: they are equal. */
  readonly dropped: string | null
}

const EXTRAS: readonly (readonly [RegExp, string])[] = [
  [/^\ufeff/, 'a byte order mark'],
  [/\r\s*$/, 'a carriage return (a Windows line end)'],
  [/^\s*\n|\n\s*$/, 'an extra line break'],
  [/^\ufeff?[^\S\r\n\ufeff]|[^\S\r\n][\r\n]*$/, 'a leading or trailing space'],
]

export function secretInText(literal: string): SecretText {
  const text = trimmed(literal)
  return { text, literal, dropped: text === literal ? null : extrasOf(literal) }
}

export function secretInFile(bytes: Buffer): SecretText {
  const literal = bytes.toString().replace(/\r?\n$/, '')
  const encoding = encodingOf(bytes)
  return encoding === 'UTF-8'
    ? secretInText(literal)
    : { text: trimmed(decodeText(bytes)), literal, dropped: `the encoding ${encoding}` }
}

function extrasOf(literal: string): string {
  const names = EXTRAS.filter(([pattern]) => pattern.test(literal)).map(([, name]) => name)
  return names.join(' and ') || 'an invisible character'
}
