// A job's steps, sleeps, signals and children in the output of `slotcast ctl`, and the commands that lead on from it.

import { spellBytes } from '../../../base/readable.ts'
import type { Job, JobCell } from '../../../gen/slotcast/v1/job.ts'
import { isoTime } from '../dead-letter.ts'
import { nameWord, shownName } from '../shell-words.ts'
import { msOf } from '../values.ts'
import { columns } from './columns.ts'
import { bytesJson } from './output.ts'
import { safeText } from './untrusted.ts'

/** Longer values are cut. `--json` has up to 1 KiB. */
const VALUE_BYTES_MAX = 80

export function cellFacts({ value, startTime, dueTime, endTime, children, ...same }: JobCell) {
  return {
    ...same,
    value: value?.length ? bytesJson(value) : null,
    startedAt: msOf(startTime),
    dueAt: msOf(dueTime),
    endedAt: msOf(endTime),
    children: children ?? null,
  }
}

function contentOf({ children, value, valueBytes }: JobCell): string {
  if (children !== undefined) {
    const { queue, count, done, failed } = children
    return `${done} of ${count} done${failed > 0 ? `, ${failed} failed` : ''} in ${shownName(queue)}`
  }
  if (valueBytes === 0) return '-'
  const size = `(${spellBytes(valueBytes)})`
  if (!value?.length) return size
  const start = safeText(value.toString('utf8', 0, VALUE_BYTES_MAX))
  return valueBytes > VALUE_BYTES_MAX ? `${start}... ${size}` : start
}

export function cellLines({ cells }: Job): string[] {
  const rows = cells.map(cell => [
    shownName(cell.name),
    safeText(cell.kind),
    safeText(cell.state),
    ...[cell.dueTime, cell.endTime].map(time => isoTime(msOf(time)) ?? '-'),
    contentOf(cell),
  ])
  return columns(['NAME', 'KIND', 'STATE', 'DUE', 'ENDED', 'VALUE'], rows)
    .split('\n')
    .map(text => `  ${text}`)
}

/** Commands to paste, for the job's parent, its unfinished and failed children, and the signals that it waits for. */
export function relatedLines(invocation: string, queue: string, job: Job): string[] {
  const word = (name: string): string => nameWord(Buffer.from(name))
  const tenant = job.tenant === '' ? '' : ` --tenant ${word(job.tenant)}`
  const own = job.id === '' ? `${word(job.entry)} --by entry` : `${word(job.id)}${tenant}`
  const lines: string[] = []
  const offer = (what: string, command: string): void =>
    void lines.push(`${what}: ${invocation} ${command}`)
  if (job.parent)
    offer('Its parent', `job ${word(job.parent.queue)} ${word(job.parent.id)}${tenant}`)
  for (const { name, kind, state, children } of job.cells) {
    if (kind === 'signal' && state === 'waiting')
      offer(`To send ${shownName(name)}`, `signal-job ${word(queue)} ${own} ${word(name)}`)
    if (children === undefined) continue
    const { idPrefix, count, done, failed } = children
    const list = (listed: string): string =>
      `jobs ${word(children.queue)} ${listed} --id-prefix ${word(idPrefix)}${tenant}`
    if (failed > 0) offer(`Dead children of ${shownName(name)}`, list('dead'))
    if (done + failed < count)
      offer(`Waiting children of ${shownName(name)} (also running, delayed, done)`, list('waiting'))
  }
  return lines.length === 0 ? [] : ['', ...lines]
}
