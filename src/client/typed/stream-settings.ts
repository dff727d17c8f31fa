// The retention of a stream: as arguments of XCFGSET, and as XINFO SETTINGS returns it.

import { checkNames, checkWhole } from '../arguments.ts'
import { namedOf, optionalOf, textOf } from '../entry.ts'
import { UsageError } from '../errors.ts'
import type { Word } from '../session/call.ts'
import type { Value } from '../session/value.ts'

/** A limit that is null is taken away. `{ maxLength: 0, references: 'acked' }` is a work queue. */
export type StreamSettings = {
  readonly maxLength?: number | null
  /** Counts from the time in an entry's ID. */
  readonly maxAgeMs?: number | null
  readonly maxBytes?: number | null
  /**
   * What the limits do with an entry that a group has not finished. `keep`: it is removed, and stays pending. `delete`:
   * it is removed, also from the pending entries. `acked`: it stays.
   */
  readonly references?: 'keep' | 'delete' | 'acked'
  /** The stream in the same slot to which entries move when their `ttlMs` ends. null: they are deleted. */
  readonly deadLetter?: string | null
}

export type StreamDescription = {
  readonly settings: Required<StreamSettings>
  /** Entries that have a time at which they leave the stream. */
  readonly ends: number
  /** Entries that the limits removed before a group had read them. */
  readonly trimmedUnread: number
}

const LIMITS = [
  ['maxLength', 'MAXLEN'],
  ['maxAgeMs', 'MAXAGE'],
  ['maxBytes', 'MAXBYTES'],
] as const
const NAMES = [...LIMITS.map(([name]) => name), 'references', 'deadLetter']
const REFERENCES = [
  ['keep', 'KEEPREF'],
  ['delete', 'DELREF'],
  ['acked', 'ACKED'],
] as const
const NO_LIMIT = -1

/** The arguments of XCFGSET after the key. @throws UsageError */
export function streamSettingWords(settings: StreamSettings): Word[] {
  checkNames(settings, NAMES)
  const args: Word[] = []
  for (const [name, word] of LIMITS) {
    const value = settings[name]
    checkWhole(name, value ?? undefined)
    if (value !== undefined) args.push(word, value ?? NO_LIMIT)
  }
  const { references, deadLetter } = settings
  if (references !== undefined) {
    const word = REFERENCES.find(([name]) => name === references)?.[1]
    if (word === undefined) throw new UsageError('references must be keep, delete or acked')
    args.push(word)
  }
  if (deadLetter !== undefined) args.push('DEADLETTER', deadLetter ?? '')
  if (args.length === 0) throw new UsageError('no setting is given')
  return args
}

/** @param value the answer of `XINFO SETTINGS key` */
export function streamDescriptionOf(value: Value): StreamDescription {
  const named = namedOf(value)
  return {
    settings: {
      maxLength: optionalOf(named.get('maxlen')),
      maxAgeMs: optionalOf(named.get('maxage')),
      maxBytes: optionalOf(named.get('maxbytes')),
      references: REFERENCES.find(([, word]) => word === named.get('references'))?.[0] ?? 'keep',
      deadLetter: textOf(named.get('deadletter')),
    },
    ends: Number(named.get('ends')),
    trimmedUnread: Number(named.get('trimmed-unread')),
  }
}
