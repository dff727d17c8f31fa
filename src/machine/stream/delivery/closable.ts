// Which blocks of a stream of delayed entries may move into extents (docs/internals/delayed-entries.md).
//
// Each occurrence rewrites a recurring entry, so its block stays in memory, and the stretches between such blocks go.

import { type Level, STORED_DELAYS_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { Blocks, type Run } from '../blocks.ts'
import type { Stream } from '../stream.ts'
import { compareIds, MAX_ID } from '../stream-id.ts'

const SOON_MS: Ms = 5 * 60_000
const SAMPLES = 8

/** Sealed blocks of run `r` from number `start` on. One that is settled cannot grow. */
export type Stretch = {
  readonly r: number
  readonly start: number
  readonly bytes: number
  readonly isSettled: boolean
}

export function hasDelayed({ delivery }: Stream): boolean {
  return delivery?.ends.first()?.kind === 'arrives'
}

/** Leaders of earlier levels would bring all delayed entries back at once, whatever memory there is. */
export function mayClose(stream: Stream, level: Level): boolean {
  return level >= STORED_DELAYS_LEVEL || !hasDelayed(stream)
}

/** Whether most entries of `run` are about to arrive. A rewrite would then only slow their arrivals down. */
export function leavesSoon(stream: Stream, { first, limit }: Run, now: Ms): boolean {
  if (!hasDelayed(stream)) return false
  const times = stream.delivery?.ends.timesBetween(first, limit, SAMPLES) ?? []
  return times.filter(at => at < now + SOON_MS).length * 2 > times.length
}

/** In order. @returns null: no entry recurs, so whole runs can go */
export function stretchesOf({ runs, delivery }: Stream): Stretch[] | null {
  if (delivery === null || delivery.ends.recurringCount === 0) return null
  const recurring = delivery.ends.recurringIds()
  const stretches: Stretch[] = []
  let next = 0
  const recurs = (run: Blocks, i: number): boolean => {
    const { first, last } = run.at(i)
    while (compareIds(recurring[next] ?? MAX_ID, first) < 0) next += 1
    return compareIds(recurring[next] ?? MAX_ID, last) <= 0
  }
  for (let r = 0; r < runs.size; r += 1) {
    const run = runs.at(r)
    if (!(run instanceof Blocks)) continue
    const end = run === runs.tail ? run.end - 1 : run.end
    for (let i = run.head; i < end; i += 1) {
      const start = i
      let bytes = 0
      for (; i < end && !recurs(run, i); i += 1) bytes += run.bytesAt(i)
      if (bytes > 0) stretches.push({ r, start, bytes, isSettled: i < end || run !== runs.tail })
    }
  }
  return stretches
}
