// Where the entries of a stream were first added, from JOB_KEYS_LEVEL on. The idempotency keys of jobs are made of it
// (jobs/origins.ts). It is a part of the lineage:
//
//   births := nonce, count, ( last ID, source ) x count, count, ( ID, origin ) x count

import type { Reader, Writer } from '../../base/bytes.ts'
import { halfSipOfText } from '../encoding/half-sip.ts'
import { readId, writeId } from '../encoding/tagged-parts.ts'
import { compareIds, equalIds, MIN_ID, type StreamId } from './stream-id.ts'

/** These bounds decide the state, so they change only with a level. */
const SOURCES_MAX = 64
const ARRIVALS_MAX = 1024
const NONCE_MAX = 0xffff_ffff
const NOTE_BYTES_MIN = 3
/** Approximate memory of a note, its ID and its text. */
const NOTE_MEMORY_BYTES = 160

const SOURCE = /^[\da-f]{16}$/
const ORIGIN = /^[\da-f]{16}\.\d{1,20}-\d{1,20}$/

type Note = { readonly id: StreamId; readonly text: string }

/** It never changes, so cuts and copies share it. */
export type Births = {
  /** Tells the stream from others that had its key. It is 0 unless its first entry was a job of JOB_KEYS_LEVEL. */
  readonly nonce: number
  /** Rising. A restore has brought the entries up to each ID from the stream with that source. */
  readonly sources: readonly Note[]
  /** Rising. The origins of delayed entries that have arrived before any group could show that they are jobs. */
  readonly arrivals: readonly Note[]
}

export const NO_BIRTHS: Births = { nonce: 0, sources: [], arrivals: [] }

/** Returns 16 hexadecimal digits for a latin1 text. */
export function digestOf(text: string, nonce = 0): string {
  const half = (n: number): string =>
    (halfSipOfText(nonce, n, text) >>> 0).toString(16).padStart(8, '0')
  return half(1) + half(2)
}

/** The first note whose ID is not below `id`. */
function noteFrom(notes: readonly Note[], id: StreamId): Note | undefined {
  let low = 0
  for (let high = notes.length; low < high;) {
    const middle = (low + high) >>> 1
    if (compareIds((notes[middle] as Note).id, id) < 0) low = middle + 1
    else high = middle
  }
  return notes[low]
}

/** The source and the ID that the entry `id` of the stream `key` began with. A `*` stands for `id` itself. */
export function birthOf({ nonce, sources, arrivals }: Births, key: string, id: StreamId): string {
  const arrival = noteFrom(arrivals, id)
  if (arrival !== undefined && equalIds(arrival.id, id)) return arrival.text
  return `${noteFrom(sources, id)?.text ?? digestOf(key, nonce)}.*`
}

/** Whether `birthOf` gives the same for all entries from `first` to `last`. */
export function areBornAlike(births: Births, first: StreamId, last: StreamId): boolean {
  const arrival = noteFrom(births.arrivals, first)
  if (arrival !== undefined && compareIds(arrival.id, last) <= 0) return false
  return noteFrom(births.sources, first) === noteFrom(births.sources, last)
}

/** A full list takes no more, because a job whose note was dropped would change its key. */
export function withArrival(births: Births, arrival: Note, firstId: StreamId): Births {
  const [oldest] = births.arrivals
  if (births.arrivals.length >= ARRIVALS_MAX && compareIds((oldest as Note).id, firstId) >= 0)
    return births
  const kept = births.arrivals.filter(
    ({ id }) => compareIds(id, firstId) >= 0 && compareIds(id, arrival.id) < 0,
  )
  return { ...births, arrivals: [...kept, arrival] }
}

/** Lets the entries up to `last` keep their source when the stream gets another key or nonce. */
export function pinned(births: Births, key: string, last: StreamId): Births {
  const text = noteFrom(births.sources, last)?.text ?? digestOf(key, births.nonce)
  const before = births.sources.filter(({ id }) => compareIds(id, last) < 0)
  return { ...births, sources: [...before, { id: last, text }].slice(-SOURCES_MAX) }
}

/** The births of the stream `key` after a restore has put the entries of `old` up to `edge` in front. */
export function joinedBirths(live: Births, old: Births, key: string, edge: StreamId): Births {
  const isLive = ({ id }: Note): boolean => compareIds(id, edge) > 0
  const all = [...pinned(old, key, edge).sources, ...live.sources.filter(isLive)]
  const own = digestOf(key, live.nonce)
  const sources = all.filter(
    ({ id, text }, i) => !equalIds(id, MIN_ID) && text !== (all[i + 1]?.text ?? own),
  )
  const arrivals = [...old.arrivals.filter(each => !isLive(each)), ...live.arrivals.filter(isLive)]
  if (live.nonce === 0 && sources.length + arrivals.length === 0) return NO_BIRTHS
  return {
    nonce: live.nonce,
    sources: sources.slice(-SOURCES_MAX),
    arrivals: arrivals.slice(-2 * ARRIVALS_MAX),
  }
}

export function birthsBytes({ sources, arrivals }: Births): number {
  return (sources.length + arrivals.length) * NOTE_MEMORY_BYTES
}

export function writeBirths(writer: Writer, { nonce, sources, arrivals }: Births): void {
  writer.varint(nonce)
  for (const notes of [sources, arrivals]) {
    writer.varint(notes.length)
    for (const { id, text } of notes) {
      writeId(writer, id)
      writer.latin1(text)
    }
  }
}

function readNotes(reader: Reader, form: RegExp, most: number): Note[] | null {
  const notes: Note[] = []
  for (let left = reader.things(NOTE_BYTES_MIN); left > 0; left -= 1) {
    const note = { id: readId(reader), text: reader.latin1() }
    const rises = notes.length === 0 || compareIds((notes.at(-1) as Note).id, note.id) < 0
    if (!rises || !form.test(note.text) || notes.push(note) > most) return null
  }
  return notes
}

/** @returns a text: what is wrong */
export function readBirths(reader: Reader): Births | string {
  const nonce = reader.count()
  const sources = readNotes(reader, SOURCE, SOURCES_MAX)
  const arrivals = readNotes(reader, ORIGIN, 2 * ARRIVALS_MAX)
  return sources !== null && arrivals !== null && nonce <= NONCE_MAX
    ? { nonce, sources, arrivals }
    : 'the births of entries rise, and are within their limits'
}
