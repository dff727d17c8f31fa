// The flags with which `restore` undoes the commands that `backup find` has found, in a cluster that serves.
//
// They never include --replace, so the printed command loses no later write.

import { commandIdText } from '../../backup/restore/commands.ts'
import type { Found } from '../../backup/restore/find.ts'
import { nameWord, shellWord } from '../ctl/shell-words.ts'

const KEYS_NAMED_MAX = 20
const ROUNDS_NAMED_MAX = 8
const FLUSHES = ['flushall', 'flushdb', 'swapdb']
/** After these the key is gone, or the front of its stream. */
const REMOVALS = 'del unlink delex getdel rename renamenx move xtrim'.split(' ')

export type UndoAdvice = { readonly flags: string; readonly note: string | null }

export function undoAdviceOf(found: readonly Found[]): UndoAdvice {
  const merge = found.some(({ name }) => name === 'xtrim') ? ' --merge' : ''
  const flushes = found.filter(({ name }) => FLUSHES.includes(name))
  if (flushes.length > 0) return { flags: "--keys '*'", note: noteOnLater(flushes) }
  const removals = found.filter(({ name }) => REMOVALS.includes(name))
  if (removals.length > 0)
    return { flags: keyFlagsOf(removals) + merge, note: noteOnLater(removals) }
  return {
    flags: `${keyFlagsOf(found)} --rename '{%k}:old'`,
    note: 'A key that exists gets its old value under a new name. To overwrite it, give --replace and not --rename.',
  }
}

/** A shard stops before its first command, and so lacks what it got between that and the later ones. */
function noteOnLater(found: readonly Found[]): string | null {
  const byShard = [...Map.groupBy(found, ({ shard }) => shard).values()]
  const rounds = byShard.reduce((most, { length }) => Math.max(most, length), 0)
  if (rounds === 1) return null
  const later = Array.from({ length: Math.min(rounds - 1, ROUNDS_NAMED_MAX) }, (_, i) => {
    const commands = byShard.flatMap(own => own[rounds - 1 - i] ?? [])
    return `--before ${commands.map(commandIdText).join(' ')}`
  })
  const more = later.length < rounds - 1 ? ', and so on' : ''
  return `For what was written between these, first run the command below with ${later.join(', then with ')}${more}.`
}

function keyFlagsOf(found: readonly Found[]): string {
  const keys = [...new Set(found.flatMap(each => each.keys))].sort()
  const patterns =
    keys.length > 0 && keys.length <= KEYS_NAMED_MAX
      ? keys.map(patternOf)
      : [`${patternOf(commonStart(keys[0] ?? '', keys.at(-1) ?? ''))}*`]
  return patterns.map(pattern => `--keys ${shellWord(pattern)}`).join(' ')
}

function commonStart(a: string, b: string): string {
  let length = 0
  while (length < a.length && a[length] === b[length]) length += 1
  return a.slice(0, length)
}

/** Bytes that cannot be typed in every shell become `?`. @param key as latin1 text */
function patternOf(key: string): string {
  const escaped = key.replace(/[*?[]/g, '[$&]').replace(/^-/, '\\-')
  const isTypable = !nameWord(Buffer.from(`k${key}`, 'latin1')).startsWith('b64=')
  if (isTypable) return Buffer.from(escaped, 'latin1').toString()
  return key.replace(/[^ -~]|[\\*?[]|^-/g, '?')
}
