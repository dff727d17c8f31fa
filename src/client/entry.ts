// Entries of streams: as the application reads them, and as it writes them.

import { checkFields } from './arguments.ts'
import { ProtocolError, UsageError } from './errors.ts'
import type { Word } from './session/call.ts'
import { Pairs, type Value } from './session/value.ts'

/** Fields of a new entry: an object, or pairs if names repeat or are bytes. */
export type Fields = Readonly<Record<string, Word>> | readonly (readonly [Word, Word])[]

/** `Fields`, or a value of an interface, which TypeScript does not accept as a `Record`. */
export type FieldsOf<F> = Fields | (NoList & { readonly [Name in keyof F]: F[Name] & Word })

type NoList = object & { readonly [Symbol.iterator]?: never }

export class Entry {
  readonly id: string
  /** Name, value, name, value, ... Empty if the entry is pending but was removed from the stream. */
  readonly fields: readonly Buffer[]

  constructor(id: string, fields: readonly Buffer[]) {
    this.id = id
    this.fields = fields
  }

  /** The first value under `name`. */
  bytes(name: string): Buffer | undefined {
    for (let i = 0; i < this.fields.length; i += 2)
      if (this.fields[i]?.toString() === name) return this.fields[i + 1]
    return undefined
  }

  /** The first value under `name`, as text. */
  get(name: string): string | undefined {
    return this.bytes(name)?.toString()
  }

  /** All fields as text. If a name repeats, its last value counts. */
  toObject(): Record<string, string> {
    const found: Record<string, string> = {}
    for (let i = 0; i < this.fields.length; i += 2)
      found[String(this.fields[i])] = String(this.fields[i + 1])
    return found
  }
}

/** Fields as arguments of a command. */
export function wordsOf(fields: Fields): Word[] {
  const args: Word[] = []
  if (!Array.isArray(fields)) checkFields(fields)
  for (const pair of Array.isArray(fields) ? fields : Object.entries(fields)) {
    if (!Array.isArray(pair) || pair.length !== 2)
      throw new UsageError('fields in an array must be pairs, such as [[name, value]]')
    args.push(pair[0], pair[1])
  }
  return args
}

/** `[[id, [name, value, ...]], ...]`, bytes. */
export function entriesOf(value: Value): Entry[] {
  return itemsOf(value).map(item => {
    const [id, fields] = itemsOf(item)
    return new Entry(String(id), fields === null ? [] : (itemsOf(fields ?? null) as Buffer[]))
  })
}

/** `[[key, entries], ...]` or a map of the same; null: nothing. */
export function streamsOf(value: Value): { key: Buffer; entries: Entry[] }[] {
  if (value === null) return []
  const flat = value instanceof Pairs ? value.items : itemsOf(value).flatMap(item => itemsOf(item))
  const found: { key: Buffer; entries: Entry[] }[] = []
  for (let i = 0; i < flat.length; i += 2)
    found.push({ key: flat[i] as Buffer, entries: entriesOf(flat[i + 1] ?? null) })
  return found
}

/** A map, or an array of names and values, by name. */
export function namedOf(value: Value | undefined): Pairs {
  return new Pairs(itemsOf(value))
}

/** A byte string as text; null stays null. */
export function textOf(value: Value | undefined): string | null {
  return value === null || value === undefined ? null : String(value)
}

/** A number for which the node says -1 if there is none. */
export function optionalOf(value: Value | undefined): number | null {
  return Number(value) < 0 ? null : Number(value)
}

export function itemsOf(value: Value | undefined): readonly Value[] {
  if (value instanceof Pairs) return value.items
  if (!Array.isArray(value)) throw new ProtocolError('a reply is not an array')
  return value
}
