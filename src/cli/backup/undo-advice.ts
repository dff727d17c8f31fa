// The flags with which `restore` undoes the commands that `backup find` has found, in a cluster that serves.
//
// They never include --replace, so the printed command loses no later write.

import { type CommandId, commandIdText } from '../../backup/restore/commands.ts'
import { Deletions } from '../../backup/restore/deletions.ts'
import type { Found } from '../../backup/restore/find.ts'
import { roundsOf, separateRoundsOf } from '../../backup/restore/rounds.ts'
import { settingsKeyOf } from '../../base/partitions.ts'
import { nameWord, shellWord } from '../ctl/shell-words.ts'

const KEYS_NAMED_MAX = 20
const ROUNDS_NAMED_MAX = 8
const FLUSHES = ['flushall', 'flushdb', 'swapdb']
/** After these the key is gone, or the front of its stream. */
const REMOVALS = 'del unlink delex getdel rename renamenx move xtrim'.split(' ')

export type UndoAdvice = { readonly flags: string; readonly note: string | null }

export function undoAdviceOf(found: readonly Found[]): UndoAdvice {
  const losses = [
    ...found.filter(({ name }) => FLUSHES.includes(name) || REMOVALS.includes(name)),
    ...new Deletions(found).firsts,
  ]
  if (losses.length === 0)
    return {
      flags: `${keyFlagsOf(found)} --rename '{%k}:old' ${beforeFlagOf(roundsOf(found).at(-1))}`,
      note: 'A key that exists gets its old value under a new name. To overwrite it, give --replace and not --rename.',
    }
  // The writes that were found with a loss are what it has removed, so the restore must not stop before them.
  const flushes = losses.filter(({ name }) => FLUSHES.includes(name))
  const undone = flushes.length > 0 ? flushes : losses
  const keys = flushes.length > 0 ? "--keys '*'" : keyFlagsOf(losses)
  const has = (command: string): boolean => undone.some(({ name }) => name === command)
  const rounds = separateRoundsOf(undone).map(({ before }) => before)
  if (rounds.length > 1 && rounds.length <= ROUNDS_NAMED_MAX && !has('xtrim') && !has('swapdb'))
    return { flags: `${keys} --each ${beforeFlagOf(undone)}`, note: null }
  return {
    flags: `${keys}${has('xtrim') ? ' --merge' : ''} ${beforeFlagOf(rounds.at(-1))}`,
    note: noteOnLater(rounds.slice(0, -1)),
  }
}

function beforeFlagOf(commands: readonly CommandId[] = []): string {
  return `--before ${commands.map(commandIdText).join(' ')}`
}

/** A shard stops before its first command, and so lacks what it got between that and the later ones. */
function noteOnLater(rounds: readonly (readonly CommandId[])[]): string | null {
  if (rounds.length === 0) return null
  const later = rounds.slice(0, ROUNDS_NAMED_MAX).map(beforeFlagOf)
  const more = later.length < rounds.length ? ', and so on' : ''
  return `For what was written between these, first run the command below with ${later.join(', then with ')}${more}.`
}

/** XJOB CREATE changes only the settings of a queue that exists, and --rename refuses its name. */
function changedKeysOf({ name, keys }: Found): string[] {
  return name === 'xjob|create' ? keys.slice(0, 1).map(settingsKeyOf) : keys
}

function keyFlagsOf(found: readonly Found[]): string {
  const keys = [...new Set(found.flatMap(changedKeysOf))].sort()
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
