// What the client needs to know to send a command: its key, whether it only reads, and whether it blocks.

import { optionAt, type Words } from '../base/read-options.ts'
import type { CommandRow } from './command-row.ts'
import { COMMAND_TABLE } from './command-table.ts'
import type { Word } from './session/call.ts'

/** Commands that write and return stored data of any size. */
const BULKY = new Set(
  `BLMOVE BLMOVEM BLMPOP BLPOP BRPOP BRPOPLPUSH GETDEL GETEX GETSET LMOVE LMOVEM LMPOP LPOP RPOP RPOPLPUSH SET SPOP
  XAUTOCLAIM XCLAIM XREADGROUP BZMPOP BZPOPMAX BZPOPMIN ZMPOP ZPOPMAX ZPOPMIN`.split(/\s+/),
)
const LOWER_A = 0x61
const DEFAULT: CommandRow = {}
const NO_WORDS: Words = { count: 0, is: () => false }

export type CommandRouting = {
  readonly key: Word | null
  readonly reads: boolean
  readonly blocks: boolean
  readonly isBulky: boolean
}

export function routingOf(command: readonly Word[]): CommandRouting {
  const name = wordAt(command, 0)
  const { key = 1, isCounted, reads, blocks } = COMMAND_TABLE.get(name) ?? DEFAULT
  const words = typeof key === 'string' ? wordsOf(command) : NO_WORDS
  const before = optionAt(words, String(key), words.count)
  return {
    key: before > 0 ? (command[before + 1] ?? null) : keyAt(command, Number(key) || 0, isCounted),
    reads: reads === true,
    blocks: blocks === true || optionAt(words, 'BLOCK', before) > 0,
    isBulky: BULKY.has(name),
  }
}

function keyAt(command: readonly Word[], at: number, isCounted = false): Word | null {
  if (at === 0 || (isCounted && !(Number(command[at - 1]) > 0))) return null
  return command[at] ?? null
}

function wordAt(command: readonly Word[], i: number): string {
  const word = command[i]
  const text = typeof word === 'object' ? Buffer.from(word).toString('latin1') : String(word ?? '')
  for (let k = 0; k < text.length; k += 1)
    if (text.charCodeAt(k) >= LOWER_A) return text.toUpperCase()
  return text
}

function wordsOf(command: readonly Word[]): Words {
  return { count: command.length, is: (i, option) => wordAt(command, i) === option }
}
