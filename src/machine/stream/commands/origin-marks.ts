// Tells the reader of XREADGROUP WITHLEASE the origins of its jobs, from JOB_KEYS_LEVEL on (jobs/origins.ts).
//
// An entry may end with a pattern, which holds for it and for the entries before it that have none. Usually only the
// last one has a pattern. The entries after it have that of `firstPatternOf`.

import { idIn } from '../../../base/id-series.ts'
import { JOB_KEYS_LEVEL, type Level } from '../../../base/level.ts'
import { array, type Reply, text } from '../../replies/reply.ts'
import { areBornAlike } from '../births.ts'
import { firstPatternOf, patternAt } from '../jobs/origins.ts'
import type { Stream } from '../stream.ts'
import { entriesOf, partsOf, type ReadPart, replyOfParts } from './sliced-reply.ts'

type Source = { readonly key: string; readonly stream: Stream }
type Run = { readonly origin: string; readonly parts: ReadPart[] }

/** The items of an entry, or the numbers of the last entry of a slice. */
function endOf(part: ReadPart): readonly Reply[] {
  if (part.kind === 'slice') return part.lastNumbers
  return part.kind === 'array' ? part.items : []
}

function withEnd(part: ReadPart, items: Reply[]): ReadPart {
  return part.kind === 'slice' ? { ...part, lastNumbers: items } : array(items)
}

export function withOrigins(source: Source, group: string, entries: Reply, level: Level): Reply {
  if (level < JOB_KEYS_LEVEL || entries.kind !== 'array') return entries
  const { births } = source.stream.lineage
  const replays = source.stream.trail?.replays.groups.get(group)
  const isUniform = replays === undefined && births.sources.length + births.arrivals.length === 0
  const split = (part: ReadPart): readonly ReadPart[] => {
    if (part.kind !== 'slice') return [part]
    const { slice } = part
    const end = idIn(slice, slice.count - 1)
    const areAlike = areBornAlike(births, slice, end) && replays?.areAlike(slice, end) !== false
    return areAlike ? [part] : entriesOf(part)
  }
  const parts = isUniform ? [...partsOf(entries)] : partsOf(entries).flatMap(split)
  let next = births.nonce === 0 ? firstPatternOf(source.key) : ''
  const first = isUniform ? Math.max(0, parts.length - 1) : 0
  for (let i = parts.length - 1; i >= first; i -= 1) {
    const part = parts[i] as ReadPart
    const [head] = endOf(part)
    const id = part.kind === 'slice' ? idIn(part.slice, 0) : head?.kind === 'id' ? head.id : null
    const pattern = id === null ? next : patternAt(source, id, group)
    if (pattern !== next) parts[i] = withEnd(part, [...endOf(part), text(pattern)])
    next = pattern
  }
  return replyOfParts(parts)
}

/** The reverse of `withOrigins`: the parts without their patterns, in runs that have the same one. */
export function byOrigin(all: readonly ReadPart[], key: Buffer): Run[] {
  const runs: Run[] = []
  let parts: ReadPart[] = []
  for (const part of all) {
    const items = endOf(part)
    const mark = items.at(-1)
    parts.push(mark?.kind === 'text' ? withEnd(part, items.slice(0, -1)) : part)
    if (mark?.kind !== 'text') continue
    runs.push({ origin: mark.text, parts })
    parts = []
  }
  if (parts.length > 0) runs.push({ origin: firstPatternOf(key.latin1Slice()), parts })
  return runs
}
