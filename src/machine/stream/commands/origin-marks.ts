// Tells the reader of XREADGROUP WITHLEASE the origins of its jobs, from JOB_KEYS_LEVEL on (jobs/origins.ts).
//
// An entry may end with a pattern, which holds for it and for the entries after it. Usually only the first has one.

import { idIn } from '../../../base/id-series.ts'
import { JOB_KEYS_LEVEL, type Level } from '../../../base/level.ts'
import { array, type Reply, text } from '../../replies/reply.ts'
import { areBornAlike } from '../births.ts'
import { firstPatternOf, patternAt } from '../jobs/origins.ts'
import type { Stream } from '../stream.ts'
import { entriesOf, partsOf, type ReadPart, replyOfParts } from './sliced-reply.ts'

type Source = { readonly key: string; readonly stream: Stream }

export function withOrigins(source: Source, group: string, entries: Reply, level: Level): Reply {
  if (level < JOB_KEYS_LEVEL || entries.kind !== 'array') return entries
  const { births } = source.stream.lineage
  const replays = source.stream.trail?.replays.groups.get(group)
  const parts = partsOf(entries)
  let last = births.nonce === 0 ? firstPatternOf(source.key) : ''
  const marked = (part: ReadPart): ReadPart => {
    const [head] = part.kind === 'array' ? part.items : []
    const id = part.kind === 'slice' ? idIn(part.slice, 0) : head?.kind === 'id' ? head.id : null
    const pattern = id === null ? last : patternAt(source, id, group)
    if (pattern === last) return part
    last = pattern
    const mark = text(pattern)
    if (part.kind !== 'slice') return part.kind === 'array' ? array([...part.items, mark]) : part
    return { ...part, numbers: [...part.numbers, mark], lastNumbers: [...part.lastNumbers, mark] }
  }
  if (replays === undefined && births.sources.length + births.arrivals.length === 0)
    return parts.length === 0 ? entries : replyOfParts(parts.with(0, marked(parts[0] as ReadPart)))
  const split = (part: ReadPart): readonly ReadPart[] => {
    if (part.kind !== 'slice') return [part]
    const { slice } = part
    const end = idIn(slice, slice.count - 1)
    const areAlike = areBornAlike(births, slice, end) && replays?.areAlike(slice, end) !== false
    return areAlike ? [part] : entriesOf(part)
  }
  return replyOfParts(parts.flatMap(split).map(marked))
}

type Run = { readonly origin: string; readonly parts: ReadPart[] }

/** The reverse of `withOrigins`: the parts without their patterns, in runs that have the same one. */
export function byOrigin(parts: readonly ReadPart[], key: Buffer): Run[] {
  const runs: Run[] = []
  for (const part of parts) {
    const items = part.kind === 'slice' ? part.numbers : part.kind === 'array' ? part.items : []
    const mark = items.at(-1)
    let run = runs.at(-1)
    const origin =
      mark?.kind === 'text' ? mark.text : (run?.origin ?? firstPatternOf(key.latin1Slice()))
    if (run?.origin !== origin) {
      run = { origin, parts: [] }
      runs.push(run)
    }
    run.parts.push(mark?.kind === 'text' ? unmarked(part, items.slice(0, -1)) : part)
  }
  return runs
}

function unmarked(part: ReadPart, items: Reply[]): ReadPart {
  return part.kind === 'slice'
    ? { ...part, numbers: items, lastNumbers: part.lastNumbers.slice(0, -1) }
    : array(items)
}
