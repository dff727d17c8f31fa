// A dead letter, taken apart into its own fields and the notes that the broker has added.

import { isUtf8 } from 'node:buffer'
import type { Field, StreamEntry } from '../../gen/slotcast/v1/stream.ts'
import {
  decodeFailure,
  type Failure as HandlerFailure,
} from '../../machine/stream/delivery/failure.ts'

/** The end of one delivery. `time` is in ISO 8601; null: unknown. */
export type Failure = {
  readonly consumer: string
  readonly time: string | null
  readonly reason: string
}

export type DeadLetter = Failure & {
  /** The letter's ID in the dead-letter stream. */
  readonly id: string
  readonly stream: string
  readonly group: string
  /** The ID that it had in `stream`. */
  readonly originalId: string
  readonly deliveries: number
  readonly history: readonly Failure[]
  /** The error of the last delivery, if the consumer has sent one. */
  readonly failure: HandlerFailure | null
  /** `base64` has the bytes of a value that is not UTF-8. */
  readonly fields: readonly (Field & { readonly base64?: string })[]
}

const HISTORY_LINE = /^(.*?) (\d{10,}) (.*)$/s

/** @returns null: the entry has no notes. Anybody can append to a dead-letter stream, so notes may be anything */
export function deadLetterOf({ id, fields }: StreamEntry): DeadLetter | null {
  const last = fields.at(-1)
  if (last?.name.toString() !== '@notes') return null
  // The notes are counted, because the entry's own fields may have their names.
  const own = fields.length - 1 - Number(last.value.toString())
  if (!Number.isInteger(own) || own < 0) return null
  const notes = new Map(fields.slice(own).map(({ name, value }) => [name.toString(), value]))
  const note = (name: string): string => notes.get(name)?.toString() ?? ''
  const failure = notes.get('@failure')
  return {
    id,
    stream: note('@key'),
    group: note('@group'),
    originalId: note('@id'),
    consumer: note('@consumer'),
    time: isoTime(Number.parseInt(note('@at'), 10)),
    reason: note('@reason'),
    deliveries: Number(note('@deliveries')),
    history: note('@history').split('\n').filter(Boolean).map(failureOf),
    failure: failure?.length ? decodeFailure(failure) : null,
    fields: fields
      .slice(0, own)
      .map(field =>
        isUtf8(field.value) ? field : { ...field, base64: field.value.toString('base64') },
      ),
  }
}

function failureOf(line: string): Failure {
  const [, consumer = '', ms, reason = line] = HISTORY_LINE.exec(line) ?? []
  return { consumer, time: isoTime(Number(ms)), reason }
}

/** @returns null: `unixMs` is no time */
export function isoTime(unixMs: number | null): string | null {
  return new Date(unixMs ?? Number.NaN).toJSON()
}
