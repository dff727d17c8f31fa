// The entries of a stream, and the dead letters of a group: pages of them, one in full, and its deletion.

import type { MissingPartition } from '../../../api/partial.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { DeadLetter } from '../../../api/schemas/groups.ts'
import type { Attempt, Entry, EntryInGroup } from '../../../api/schemas/streams.ts'
import {
  type Arg,
  bufferOf,
  fieldsOf,
  listOf,
  numberOf,
  textOf,
  type Value,
} from '../../../api/value.ts'
import { assert } from '../../../base/assert.ts'
import { limits } from '../../../base/limits.ts'
import { entryIn } from '../../../base/partitions.ts'
import { type EntryFields, type Notes, readNotes } from '../../../machine/stream/delivery/notes.ts'
import { HALF_MAX } from '../../../machine/stream/stream-id.ts'
import { itemsOf } from '../entry-json.ts'
import { FETCHED_BYTES_MAX, inBatches, VALUE_BYTES_SHOWN } from './batches.ts'
import type { Commands } from './commands.ts'
import { HttpFault } from './faults.ts'
import type { Handlers } from './handler.ts'
import { missingIn, READ_A_PARTITION, readPartly, withParts } from './partitions.ts'
import { argOf, bytesOf, bytesOrNull, cut, numberOrNull, plainOf } from './replies.ts'
import { mayUnder } from './rights.ts'

/** How much of an entry is shown: of one name or value, of all of them, and how many fields. */
type View = { readonly wordBytes: number; readonly bytes: number; readonly fields: number }

const PREVIEW: View = { wordBytes: VALUE_BYTES_SHOWN, bytes: 2 * VALUE_BYTES_SHOWN, fields: 50 }
const WHOLE: View = { wordBytes: Infinity, bytes: limits.commandBytesMax, fields: 10_000 }
/** A word counts as so many more bytes when it is fetched. */
const WORD_BYTES = 16
/** Dead letters that one request looks at. Groups may share their stream. */
const LETTERS_SEARCHED = 2_000
/** The groups that an entry is shown in. */
const GROUPS_MAX = 1_000
/** No ID follows the last one, and none comes before the first. */
const ENDS = { asc: `${HALF_MAX}-${HALF_MAX}`, desc: '0-0' }
/** A line of the note `@history`. */
const ATTEMPT = /^(.*?) (\d{12,}) (.*)$/

type Row = { readonly id: string; readonly fields: EntryFields; readonly bytes: number }
/** `key` is the dead-letter stream of `stream`, which is latin1. */
type LetterRow = Row & {
  readonly key: Buffer
  readonly stream: string
  readonly index: number | null
}

/** @param args XRANGE or XREVRANGE */
async function readRows(commands: Commands, args: readonly Arg[]): Promise<Row[]> {
  return itemsOf(await commands.readReply(args)).map(row => {
    const [id, words] = itemsOf(row)
    assert(id !== undefined && words?.kind === 'bulks', 'an entry in a reply')
    const fields = { bytes: words.bytes, bounds: words.bounds as readonly number[] }
    const bytes = sizeOf(fields) + (fields.bounds.length / 2) * WORD_BYTES
    return { id: textOf(plainOf(id)), fields, bytes }
  })
}

/** @param start as XRANGE takes it; undefined: the first entry in this order */
function rowsFrom(
  commands: Commands,
  key: Arg,
  order: 'asc' | 'desc',
  start: string | undefined,
  most: number,
): AsyncGenerator<Row> {
  const [name, first, end] = order === 'asc' ? ['XRANGE', '-', '+'] : ['XREVRANGE', '+', '-']
  return inBatches<Row>(most, async (count, last) => {
    if (last?.id === ENDS[order]) return []
    const from = last === undefined ? (start ?? first) : `(${last.id}`
    return readRows(commands, [name, key, from, end, 'COUNT', String(count)])
  })
}

function sizeOf({ bounds }: EntryFields): number {
  let bytes = 0
  for (let i = 0; i < bounds.length; i += 2)
    bytes += (bounds[i + 1] as number) - (bounds[i] as number)
  return bytes
}

function entryOf(id: string, source: EntryFields, view: View): Entry {
  const { bounds } = source
  const count = bounds.length / 4
  const fields: Entry['fields'] = []
  let shown = 0
  const word = (i: number) => {
    const part = cut(source.bytes.subarray(bounds[2 * i], bounds[2 * i + 1]), view.wordBytes)
    shown += part.length
    return bytesOf(part)
  }
  for (let i = 0; i < Math.min(count, view.fields) && shown < view.bytes; i += 1)
    fields.push([word(2 * i), word(2 * i + 1)])
  const bytes = sizeOf(source)
  return { id, fields, bytes, truncated: shown < bytes || fields.length < count }
}

function inGroup(value: Value): EntryInGroup {
  const fields = fieldsOf(value)
  return {
    group: bytesOf(fields.get('name')),
    state: textOf(fields.get('state')) as EntryInGroup['state'],
    consumer: bytesOrNull(fields.get('consumer')),
    deliveries: numberOf(fields.get('deliveries')),
    since: numberOrNull(fields.get('since')),
    until: numberOrNull(fields.get('until')),
    history: listOf(fields.get('history'))
      .map(listOf)
      .map(([consumer, at, reason]) => attemptOf(consumer, at, reason)),
  }
}

function attemptOf(consumer?: Value, at?: Value, reason?: Value): Attempt {
  return { consumer: bytesOf(consumer), at: wholeOf(at), reason: textOf(reason) }
}

/** Any client can write an entry that looks like a dead letter, so a note may hold anything. */
function wholeOf(value: Value | undefined): number {
  const number = numberOf(value)
  return Number.isFinite(number) ? number : 0
}

function letterOf({ id, key, index }: LetterRow, own: EntryFields, notes: Notes): DeadLetter {
  const bytes = (latin1 = ''): Buffer => Buffer.from(latin1.slice(0, VALUE_BYTES_SHOWN), 'latin1')
  const note = (name: string): Buffer => bytes(notes.get(name))
  const lines = (notes.get('@history') ?? '').slice(0, PREVIEW.bytes).split('\n')
  return {
    ...entryOf(id, own, PREVIEW),
    ...(index !== null && { key: bytesOf(key) }),
    entryId: entryIn(index, textOf(note('@id'))),
    deliveries: wholeOf(note('@deliveries')),
    ...attemptOf(note('@consumer'), note('@at'), note('@reason')),
    history: lines.flatMap(line => {
      const [, consumer, at, reason] = ATTEMPT.exec(line) ?? []
      return at === undefined ? [] : attemptOf(bytes(consumer), at, bytes(reason))
    }),
  }
}

/** The dead-letter stream of a plain stream's group, and the rows of all such streams in turn. */
async function letterRows(
  commands: Commands,
  name: Bytes,
  group: Arg,
  after: string | undefined,
  most: number,
): Promise<{ key: Value; rows: AsyncGenerator<LetterRow>; missing: MissingPartition[] }> {
  const {
    parts,
    found: sources,
    missing,
  } = await readPartly(commands, name, async part => {
    const fields = fieldsOf(await commands.read(['XINFO', 'SETTINGS', part.key, group]))
    return { part, key: fields.get('deadletter') ?? null, isEmpty: fields.get('dead') === 0 }
  })
  async function* rows(): AsyncGenerator<LetterRow> {
    for (const { part, key, isEmpty } of sources) {
      const last = parts.resumeIn(part, after)
      if (key === null || last === null || (isEmpty && parts.count > 0)) continue
      const source = { key: bufferOf(key), stream: part.key.toString('latin1'), index: part.index }
      for await (const row of rowsFrom(commands, source.key, 'asc', last ? `(${last}` : '-', most))
        yield { ...row, ...source, id: entryIn(part.index, row.id) }
    }
  }
  return { key: parts.count > 0 ? null : (sources[0]?.key ?? null), rows: rows(), missing }
}

export const entryHandlers = {
  listEntries: ({ commands, params, query: { order, from, count } }) =>
    withParts(commands, params.key, async parts => {
      parts.requirePlain(READ_A_PARTITION)
      const entries: Entry[] = []
      let fetched = 0
      for await (const row of rowsFrom(commands, argOf(params.key), order, from, count + 1)) {
        if (entries.length === count || fetched >= FETCHED_BYTES_MAX)
          return { entries, next: row.id }
        entries.push(entryOf(row.id, row.fields, PREVIEW))
        fetched += row.bytes
      }
      return { entries, next: null }
    }),

  getEntry: ({ commands, params }) =>
    withParts(commands, params.key, async parts => {
      const { key, index, id: given } = parts.find(params.id)
      const id = given.includes('-') ? given : `${given}-0`
      const [row] = await readRows(commands, ['XRANGE', key, id, id])
      if (row === undefined) throw new HttpFault(404, `the stream has no entry ${id}`)
      const args = ['XINFO', 'ENTRY', key, id]
      const info = commands.allows(args) ? fieldsOf(await commands.read(args)) : null
      return {
        ...entryOf(entryIn(index, row.id), row.fields, WHOLE),
        endsAt: info && numberOrNull(info.get('ends-at')),
        groups: info && listOf(info.get('groups')).slice(0, GROUPS_MAX).map(inGroup),
        may: mayUnder(commands, '/v1/streams/', key),
      }
    }),

  deleteEntry: ({ commands, params }) =>
    withParts(commands, params.key, async parts => {
      const { key, id } = parts.find(params.id)
      return { deleted: numberOf(await commands.change(['XDEL', key, id])) }
    }),

  async listDeadLetters({ commands, params, query: { after, count, allowPartial } }) {
    const group = bufferOf(argOf(params.group)).toString('latin1')
    const found = await letterRows(commands, params.key, argOf(params.group), after, count + 1)
    const missing = missingIn(found.missing, allowPartial)
    const key = bytesOrNull(found.key)
    const entries: DeadLetter[] = []
    let last: string | null = null
    let fetched = 0
    let searched = 0
    for await (const row of found.rows) {
      if (entries.length === count || fetched >= FETCHED_BYTES_MAX || searched === LETTERS_SEARCHED)
        return { key, entries, next: last, missing }
      const { own, notes } = readNotes(row.fields) ?? {}
      if (own !== undefined && notes?.get('@key') === row.stream && notes?.get('@group') === group)
        entries.push(letterOf(row, own, notes as Notes))
      last = row.id
      fetched += row.bytes
      searched += 1
    }
    return { key, entries, next: null, missing }
  },
} satisfies Partial<Handlers>
