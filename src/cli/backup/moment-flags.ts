// Reads the flags that name a moment of a backup, and patterns of keys.

import { parseCommandId } from '../../backup/restore/commands.ts'
import type { Wanted } from '../../backup/restore/moment.ts'
import { META_SHARD, type Ms } from '../../base/types.ts'
import { readDuration } from '../../config/quantities.ts'
import { tidied } from '../../config/written.ts'
import { Glob, readGlob } from '../../machine/glob.ts'
import { refuse } from '../ctl/output/output.ts'
import { shellWord } from '../ctl/shell-words.ts'

export type MomentFlags = { readonly at?: string; readonly before?: readonly string[] }

const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i

export function wantedOf({ at, before }: MomentFlags): Wanted {
  const commandOf = (text: string) => {
    const id = parseCommandId(text)
    if (id !== null && id.shard !== META_SHARD) return id
    return refuse(
      `--before takes commands such as 1/88123+4 from \`backup find\`, not ${shellWord(text)}`,
    )
  }
  // An empty word stays, and is refused.
  const words = before?.flatMap(text => tidied(text).match(/[^\s,]+/g) ?? '')
  return { at: at === undefined ? undefined : timeOf('--at', at), before: words?.map(commandOf) }
}

/** ISO 8601. A time without a zone is refused, since the machines of a team seldom agree on one. */
export function timeOf(flag: string, written: string): Ms {
  const [, day, minute, second = ':00', fraction = '', zone] = TIME.exec(tidied(written)) ?? []
  const local = `${day}T${minute}${second}.${fraction.padEnd(3, '0').slice(0, 3)}`
  const [, hours = '+00', minutes = '00'] = /^([+-]\d\d):?(\d\d)?$/.exec(zone ?? '') ?? []
  const time = Date.parse(`${local}${hours}:${minutes}`)
  // The parser takes February 31 for a day in March.
  if (Number.isNaN(time) || !new Date(`${day}T00:00Z`).toISOString().startsWith(`${day}`))
    refuse(`${flag} must be a time such as 2026-12-26T14:02:00Z, not ${shellWord(written)}`)
  if (zone === undefined) refuse(`${flag} needs a zone: add Z for UTC, or an offset such as +01:00`)
  return time
}

/** A time, or a duration before now. */
export function pastTimeOf(flag: string, written: string): Ms {
  if (/^\d{4}-/.test(tidied(written))) return timeOf(flag, written)
  const ms = readDuration(written, 'ms', null)
  if (ms instanceof Error) refuse(`${flag} must be a duration such as 2h, or a time with a zone`)
  return Date.now() - ms
}

export function latin1Of(text: string): string {
  return Buffer.from(text).latin1Slice()
}

export function globOf(flag: string, pattern: string): Glob {
  const glob = readGlob(latin1Of(pattern))
  return glob instanceof Glob ? glob : refuse(`${flag}: the pattern is too long`)
}
