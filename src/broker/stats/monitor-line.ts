// A command as MONITOR shows it: `1339518083.107412 [0 127.0.0.1:60866] "keys" "*"`.
//
// Unlike in Redis, a line is bounded. It is cut with the words of the slow log.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import type { Ms } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'
import { HIDDEN } from './slow-log.ts'

const WORD_BYTES_MAX = 4 * 1024
/** No argument begins after so many bytes of arguments. Each counts WORD_BYTES more. */
const LINE_BYTES_MAX = 16 * 1024
const WORD_BYTES = 4

const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '"': '\\"',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
}

/** The beginning of a line, up to the first argument. @param now Unix ms @param address `host:port` */
export function lineStart(now: Ms, database: Database, address: string): string {
  const seconds = Math.floor(now / 1000)
  const micros = String(Math.floor((now - seconds * 1000) * 1000)).padStart(6, '0')
  return `${seconds}.${micros} [${database} ${address.replace(/^([^[]*:.*)(:\d+)$/, '[$1]$2')}] `
}

/** The arguments in quotes, without secrets. The text is ASCII. */
export function quotedWords({ hides }: CommandInfo, argv: Argv): string {
  const words: string[] = []
  for (let left = LINE_BYTES_MAX; left > 0 && words.length < argv.count;) {
    const from = argv.from(words.length)
    const length = argv.length(words.length)
    const word = argv.buffer.latin1Slice(from, from + Math.min(length, WORD_BYTES_MAX))
    words.push(length > word.length ? `${word}... (${length - word.length} more bytes)` : word)
    left -= word.length + WORD_BYTES
  }
  const isHidden = hides?.(words)
  const shown = words.map((word, i) => quoted(isHidden?.(i) === true ? HIDDEN : word))
  if (argv.count > words.length)
    shown.push(quoted(`... (${argv.count - words.length} more arguments)`))
  return shown.join(' ')
}

/** @param word one character for each byte */
export function quoted(word: string): string {
  return `"${word.replace(/[^ !#-[\]-~]/g, escaped)}"`
}

function escaped(character: string): string {
  return ESCAPES[character] ?? `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
}
