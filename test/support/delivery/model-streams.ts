// The streams of the model, and the ways in which entries fail, end and move between them.

import { compareIds, mapOf, msOf } from './answers.ts'
import type { ModelGroup, Row } from './model-group.ts'

export type ModelEntry = {
  readonly id: string
  /** Without notes. */
  readonly fields: readonly string[]
  notes: Readonly<Record<string, string | number>>
  /** Unix ms; Infinity: never. */
  endsAt: number
  /** A redriven entry: the name of the one group that receives it. */
  readonly only: string | null
}

export function fieldsOf({ fields, notes }: ModelEntry): string[] {
  const all = Object.entries(notes).flatMap(([name, value]) => [`@${name}`, String(value)])
  return all.length === 0 ? [...fields] : [...fields, ...all, '@notes', String(all.length / 2)]
}

export function valueIn({ fields }: ModelEntry, name: string): string | null {
  return (mapOf(fields)[name] as string | undefined) ?? null
}

export class ModelStream {
  readonly key: string
  entries: ModelEntry[] = []
  lastId = '0-0'
  groups: ModelGroup[] = []
  maxlen = -1
  isAcked = false
  /** Where expired entries go; empty: nowhere. */
  deadletter = ''

  constructor(key: string) {
    this.key = key
  }

  entry(id: string): ModelEntry | undefined {
    return this.entries.find(entry => entry.id === id)
  }

  group(name: string): ModelGroup | undefined {
    return this.groups.find(group => group.name === name)
  }

  add(now: number, fields: readonly string[], rest: Partial<ModelEntry> = {}): ModelEntry {
    const [ms = 0, seq = 0] = this.lastId.split('-').map(Number)
    const id = now > ms ? `${now}-0` : `${ms}-${seq + 1}`
    const entry = { id, fields, notes: {}, endsAt: Number.POSITIVE_INFINITY, only: null, ...rest }
    this.lastId = id
    this.entries.push(entry)
    return entry
  }

  /** @returns whether it was there */
  delete(id: string): boolean {
    const entry = this.entry(id)
    this.entries = this.entries.filter(other => other !== entry)
    return entry !== undefined
  }

  /** Entries that `group` has not come to. */
  unread(group: ModelGroup): ModelEntry[] {
    return this.entries.filter(({ id }) => compareIds(id, group.lastId) > 0)
  }

  /** The standing trim. */
  trim(): void {
    if (this.maxlen < 0 || (this.isAcked && this.groups.length === 0)) return
    const isNeeded = ({ id }: ModelEntry) =>
      this.groups.some(group => group.needs(id) || compareIds(id, group.lastId) > 0)
    for (const entry of this.entries.slice(0, Math.max(0, this.entries.length - this.maxlen)))
      if (!this.isAcked || !isNeeded(entry)) this.delete(entry.id)
  }
}

export class ModelStreams {
  now = 0
  electedAt = 0
  readonly #streams = new Map<string, ModelStream>()

  get all(): ModelStream[] {
    return [...this.#streams.values()]
  }

  /** Makes the stream if it is missing. */
  at(key: string): ModelStream {
    const stream = this.#streams.get(key) ?? new ModelStream(key)
    this.#streams.set(key, stream)
    return stream
  }

  deadLetters({ key }: ModelStream, { settings, name }: ModelGroup): ModelStream {
    return this.at(settings.deadletter || `{${key}}:dead:${name}`)
  }

  /** @param how `waitMs` replaces the backoff, which counts from `from` */
  fail(
    stream: ModelStream,
    group: ModelGroup,
    row: Row,
    how: { reason: string; from: number; isFatal?: boolean; waitMs?: number | undefined },
  ): void {
    const entry = stream.entry(row.id)
    const { maxdeliveries } = group.settings
    const consumer = row.owner ?? row.failures.at(-1)?.[0] ?? ''
    group.note(row, [consumer, how.from, how.reason])
    if (entry === undefined) {
      group.settle(row.id)
    } else if (how.isFatal || (maxdeliveries > 0 && row.count >= maxdeliveries)) {
      const notes = {
        key: stream.key,
        group: group.name,
        id: row.id,
        consumer,
        deliveries: row.count,
        at: this.now,
        reason: how.reason,
        history: row.failures.map(failure => failure.join(' ')).join('\n'),
      }
      this.deadLetters(stream, group).add(this.now, entry.fields, { notes })
      group.settle(row.id)
    } else {
      group.release(row, how.from, how.waitMs ?? group.backoff(row))
    }
  }

  endLeases(stream: ModelStream, group: ModelGroup): void {
    for (const row of group.lapsed(this.now, this.electedAt))
      this.fail(stream, group, row, { reason: 'lease', from: group.leaseEnd(row, this.electedAt) })
  }

  #ended(stream: ModelStream): ModelEntry[] {
    return stream.entries
      .filter(({ endsAt }) => endsAt <= this.now)
      .sort((a, b) => a.endsAt - b.endsAt)
  }

  endEntries(stream: ModelStream): void {
    const { now } = this
    for (const entry of this.#ended(stream)) {
      const { key, ttl = Number.POSITIVE_INFINITY, rule } = entry.notes
      if (key !== undefined) {
        this.at(String(key)).add(now, entry.fields, { endsAt: now + Number(ttl) })
        this.at(String(key)).trim()
      } else if (stream.deadletter !== '') {
        const notes = { key: stream.key, id: entry.id, at: now, reason: 'expired' }
        this.at(stream.deadletter).add(now, entry.fields, { notes })
      }
      if (rule === undefined) {
        stream.delete(entry.id)
      } else {
        while (entry.endsAt <= now) entry.endsAt += Number(rule)
        entry.notes = { ...entry.notes, at: entry.endsAt }
      }
    }
  }

  /** The alarm of one stream. */
  ring(key: string): void {
    const stream = this.at(key)
    for (const group of stream.groups) this.endLeases(stream, group)
    this.endEntries(stream)
    stream.trim()
  }

  /** IDs for which an alarm is due. */
  get overdue(): string[] {
    return this.all.flatMap(stream =>
      [
        ...this.#ended(stream),
        ...stream.groups.flatMap(group => group.lapsed(this.now, this.electedAt)),
      ].map(({ id }) => `${stream.key} ${id}, ${this.now - msOf(id)} ms old`),
    )
  }
}
