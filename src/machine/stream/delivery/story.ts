// The story of an entry: its last failed attempts, and the error of the last one. A group has it while the entry is
// pending (attempts.ts), and a dead letter has it in these notes:
//
//   @history  a line for each attempt: consumer, end and reason
//   @times    `start-end` for each of those lines, separated by spaces      (from FAILURES_LEVEL on)
//   @failure  the error as JSON (failure.ts)                                (from FAILURES_LEVEL on)
//
// An entry that is no job and has no error gets only the first.

import {
  ATTEMPT_TEXT_MAX,
  type AttemptHistory,
  attemptOf,
  type DeliveryAttempt,
  FAILURES_MAX,
} from './attempts.ts'
import { FAILURE_BYTES_MAX, storedFailure } from './failure.ts'
import type { Notes } from './notes.ts'

export type Story = Pick<AttemptHistory, 'attempts' | 'failure'>

export const NO_STORY: Story = { attempts: [], failure: '' }

/** Any client can write notes, so only this much of the lines is read. */
const LINES_BYTES_MAX = FAILURES_MAX * (2 * ATTEMPT_TEXT_MAX + 32)
/** Approximate size of an attempt in a reply, beside its texts. */
const REPLY_ATTEMPT_BYTES = 128
const TIMES = /^(\d{1,15})-(\d{1,15})$/
/** A consumer's name may have spaces and numbers, so a time of this era is looked for first. */
const ENDS = [/ (\d{13}) /, / (\d{1,15}) /]

export function historyNote(attempts: readonly DeliveryAttempt[]): string {
  return attempts
    .map(({ consumer, at, reason }) => `${consumer} ${at} ${reason}`.replace(/[\r\n]/g, ' '))
    .join('\n')
}

export function timesNote(attempts: readonly DeliveryAttempt[]): string {
  return attempts.map(({ startedAt, at }) => `${startedAt}-${at}`).join(' ')
}

export function storyIn(notes: Notes): Story {
  const lastOf = (name: string, separator: string): string[] =>
    (notes.get(name) ?? '').slice(-LINES_BYTES_MAX).split(separator).slice(-FAILURES_MAX)
  const times = lastOf('@times', ' ')
  const lines = lastOf('@history', '\n')
  // The last reason has a note of its own, which keeps its line breaks.
  const attempts = lines.flatMap(
    (line, i) =>
      attemptIn(line, times[i] ?? '', i === lines.length - 1 ? notes.get('@reason') : undefined) ??
      [],
  )
  const failure = notes.get('@failure') ?? ''
  const fits = failure.length <= FAILURE_BYTES_MAX
  return { attempts, failure: fits ? failure : storedFailure(Buffer.from(failure, 'latin1')) }
}

function attemptIn(line: string, times: string, reason?: string): DeliveryAttempt | null {
  const [, start = '0', noted] = TIMES.exec(times) ?? []
  const end = noted ?? ENDS.map(pattern => pattern.exec(line)?.[1]).find(Boolean)
  const from = end === undefined ? -1 : line.indexOf(` ${end} `)
  if (end === undefined || from < 0) return null
  const rest = line.slice(from + end.length + 2)
  return attemptOf(line.slice(0, from), Number(end), reason ?? rest, Number(start))
}

/** The approximate size of a story in a reply. */
export function storyBytes({ attempts, failure }: Story): number {
  let bytes = failure.length
  for (const { consumer, reason } of attempts)
    bytes += REPLY_ATTEMPT_BYTES + consumer.length + reason.length
  return bytes
}
