// What must hold of a lane's batches at the end: each acknowledged entry is stored once, under the ID of its reply and
// in the producer's order. A refused batch is not stored, and one in doubt is stored whole or not at all.

import { entriesOf } from './actor.ts'
import type { BatchLane, SentBatch } from './batch-lane.ts'
import type { Question } from './final-reads.ts'
import { listOf, type Plain } from './plain.ts'

/** A DELAY or TTL that outlasts a run with all jumps of its clocks. */
export const LONG_MS = `${300 * 86_400_000}`

function optionOf({ options }: SentBatch, name: string): string | undefined {
  return options.includes(name) ? options[options.indexOf(name) + 1] : undefined
}

function endsSoon(batch: SentBatch, option: 'DELAY' | 'TTL'): boolean {
  return (optionOf(batch, option) ?? LONG_MS) !== LONG_MS
}

function isBefore(a: string, b: string): boolean {
  const [x, y] = [a, b].map(location => location.replace('later:', '').split('-').map(Number))
  return (x[0] - y[0] || x[1] - y[1]) < 0
}

/** The acknowledged entries, in the producer's order. */
function* acknowledged({ batches }: BatchLane) {
  for (const batch of batches)
    for (const [i, placed] of batch.placed.entries())
      yield { ...batch.entries[i], ...placed, batch }
}

/** What the replies alone show: IDs rise, and the first job with an `id` is the one that was added. */
export function* checkReplies(lane: BatchLane): Generator<string> {
  const newest = new Map<boolean, string>()
  const jobs = new Map<string, string>()
  const inDoubt = lane.batches.filter(({ ending }) => ending?.outcome === 'info')
  for (const { value, jobId, location, isDuplicate } of acknowledged(lane)) {
    const what = `${value} of ${lane.key}`
    if (jobId !== undefined) {
      const first = jobs.get(jobId)
      const mayBeKnown = inDoubt.some(({ entries }) => entries.some(each => each.jobId === jobId))
      if (first === undefined ? isDuplicate && !mayBeKnown : !isDuplicate || location !== first)
        yield `${what} was answered ${location}, duplicate: ${isDuplicate}, after ${first ?? 'no job'} with its id`
      jobs.set(jobId, first ?? location)
    }
    if (isDuplicate) continue
    const isDelayed = location.startsWith('later:')
    const before = newest.get(isDelayed)
    if (before !== undefined && !isBefore(before, location))
      yield `${what} got ${location}, which is not after ${before} of an earlier entry`
    newest.set(isDelayed, location)
  }
}

/** @param stored the locations of each value */
function* checkStored(lane: BatchLane, stored: Map<string, string[]>): Generator<string> {
  const { key, batches } = lane
  const isTrimmed = batches.some(batch => optionOf(batch, 'MAXLEN') !== undefined)
  const [oldest] = stored.values().next().value ?? []
  const sent = new Set(batches.flatMap(({ entries }) => entries.map(({ value }) => value)))
  for (const [value, locations] of stored)
    if (locations.length > 1 || !sent.has(value)) yield `${key} has ${value} at ${locations}`
  for (const { value, location, isDuplicate, batch } of acknowledged(lane)) {
    const [found] = stored.get(value) ?? []
    const hasArrived = endsSoon(batch, 'DELAY') && found?.startsWith('later:') === false
    const mayBeGone =
      endsSoon(batch, 'TTL') || (isTrimmed && oldest !== undefined && isBefore(location, oldest))
    const isRight = isDuplicate
      ? found === undefined
      : found === location || hasArrived || (found === undefined && mayBeGone)
    if (!isRight)
      yield `${value} of ${key} was answered ${location}, duplicate: ${isDuplicate}, and is at ${found}`
  }
  for (const batch of batches) {
    const { ending, entries, options, mark } = batch
    const count = entries.filter(({ value }) => stored.has(value)).length
    const mayLack = isTrimmed || options.includes('JOB') || endsSoon(batch, 'TTL')
    const mayBeSo = ending?.outcome !== 'fail' && (count === entries.length || mayLack)
    if (ending?.outcome !== 'ok' && count > 0 && !mayBeSo)
      yield `${key} has ${count} of ${entries.length} entries of batch ${mark.sequence}, which ended as ${ending?.outcome}`
  }
}

/** The count shows a repeated batch also after a trim has removed it. */
function* checkCount(lane: BatchLane, added: number): Generator<string> {
  const fresh = [...acknowledged(lane)].filter(({ isDuplicate }) => !isDuplicate)
  const least = fresh.filter(({ location }) => !location.startsWith('later:')).length
  const inDoubt = lane.batches.filter(({ ending }) => ending?.outcome === 'info')
  const most = fresh.length + inDoubt.flatMap(({ entries }) => entries).length
  if (added < least || added > most)
    yield `${lane.key} has got ${added} entries, and not ${least} to ${most}`
}

/** For a stream with a hash tag that only this lane writes. If it is trimmed, it must have no delayed entries. */
export function laneQuestion(lane: BatchLane, violations: string[]): Question {
  const { key } = lane
  const take = (reply: Plain): void => {
    const [ready = null, delayed = null, info = null] = listOf(reply)
    const stored = new Map<string, string[]>()
    for (const [prefix, entries] of Object.entries({ '': ready, 'later:': delayed }))
      for (const { id, value } of entriesOf(entries))
        stored.set(value, [...(stored.get(value) ?? []), prefix + id])
    const facts = listOf(info)
    const added = Number(facts[facts.indexOf('entries-added') + 1] ?? 0)
    violations.push(...checkReplies(lane), ...checkStored(lane, stored), ...checkCount(lane, added))
  }
  const ranges = [key, `${key}:later`].map(each => ['XRANGE', each, '-', '+'])
  return { key, commands: [...ranges, ['XINFO', 'STREAM', key]], take }
}
