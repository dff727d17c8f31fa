// Makes slices of the single entries in a reply with leases.
//
// A reply from another node has no slices. Neither have entries whose names differ from those of their block.
// Copying them once costs much less than an attempt, a token and an outcome for each.

import { SERIES_MIN, SERIES_SEQ_END } from '../../../base/id-series.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import {
  appendEntry,
  Block,
  BlockCursor,
  type BlockSlice,
  entryBytesMax,
  namesBytesMax,
  writeNames,
} from '../../../machine/stream/block.ts'
import type { ReadPart, SliceReply } from '../../../machine/stream/commands/sliced-reply.ts'
import { asArgv, bytesOfWords, type EntryFields } from '../../../machine/stream/delivery/notes.ts'
import { BLOCK_BYTES_MAX } from '../../../machine/stream/stream.ts'
import { itemsOf, numberIn } from '../replies.ts'
import { needsAttempt } from './series-fit.ts'

/** The ID and the fields come before an entry's numbers. */
const NUMBERS_AT = 2
/** Only a job with a journal has more items. */
const ITEMS_MAX = 8

/** A first delivery whose ID can be part of a series. */
type Candidate = {
  readonly ms: number
  readonly seq: number
  readonly fields: EntryFields
  readonly items: readonly Reply[]
}

export function resliced(parts: readonly ReadPart[]): readonly ReadPart[] {
  if (parts.length < SERIES_MIN) return parts
  const all: ReadPart[] = []
  for (let from = 0; from < parts.length;) {
    const run = runAt(parts, from)
    const to = from + Math.max(run.length, 1)
    if (run.length >= SERIES_MIN && !needsAttempt((run[0] as Candidate).fields))
      all.push(sliceOf(run))
    else for (let i = from; i < to; i += 1) all.push(parts[i] as ReadPart)
    from = to
  }
  return all
}

/** The entries from part `from` on that fit into one slice. A worker that keeps one job keeps its whole slice. */
function runAt(parts: readonly ReadPart[], from: number): Candidate[] {
  const run: Candidate[] = []
  let bytes = 0
  for (let i = from; i < parts.length; i += 1) {
    const next = candidateOf(parts[i] as ReadPart)
    if (next === null) break
    const first = run[0] ?? next
    const follows = next.ms === first.ms && next.seq === first.seq + run.length
    bytes += bytesOfWords(next.fields)
    if (!follows || bytes > BLOCK_BYTES_MAX || !haveSameNames(first.fields, next.fields)) break
    run.push(next)
  }
  return run
}

function candidateOf(part: ReadPart): Candidate | null {
  const items = part.kind === 'slice' ? [] : itemsOf(part)
  const [id, fields, deliveries] = items
  if (items.length > ITEMS_MAX) return null
  if (id?.kind !== 'id' || fields?.kind !== 'bulks' || numberIn(deliveries) !== 1) return null
  const { ms, seq } = id.id
  if (typeof ms !== 'number' || typeof seq !== 'number' || seq >= SERIES_SEQ_END) return null
  return { ms, seq, fields: { bytes: fields.bytes, bounds: fields.bounds as number[] }, items }
}

function haveSameNames(a: EntryFields, b: EntryFields): boolean {
  if (a.bounds.length !== b.bounds.length) return false
  for (let i = 0; i < a.bounds.length; i += 4) {
    const from = a.bounds[i] as number
    const other = b.bounds[i] as number
    const length = (a.bounds[i + 1] as number) - from
    if ((b.bounds[i + 1] as number) - other !== length) return false
    for (let k = 0; k < length; k += 1) if (a.bytes[from + k] !== b.bytes[other + k]) return false
  }
  return true
}

function sliceOf(run: readonly Candidate[]): SliceReply {
  const first = run[0] as Candidate
  let size = namesBytesMax(asArgv(first.fields), 0)
  for (const { fields } of run) size += entryBytesMax(asArgv(fields), 0, true)
  const bytes = Buffer.allocUnsafe(size)
  const start = writeNames(bytes, asArgv(first.fields), 0)
  const block = new Block(bytes, first, start, start, start, 0, first, first)
  for (const each of run) appendEntry(block, each, asArgv(each.fields), 0, true)
  const cursor = new BlockCursor()
  cursor.open(block)
  cursor.next()
  return {
    kind: 'slice',
    slice: cursor.slice(run.length) as BlockSlice,
    numbers: first.items.slice(NUMBERS_AT),
    lastNumbers: (run.at(-1) as Candidate).items.slice(NUMBERS_AT),
  }
}
