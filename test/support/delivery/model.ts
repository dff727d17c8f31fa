// A naive model of managed groups, ends and standing trims. It answers the well-formed commands of `model-commands.ts`.

import assert from 'node:assert/strict'
import { type Answer, wordsOf } from './answers.ts'
import { DEFAULTS, type Keyed, ModelGroup, type Row } from './model-group.ts'
import {
  fieldsOf,
  type ModelEntry,
  type ModelStream,
  ModelStreams,
  valueIn,
} from './model-streams.ts'

type Words = readonly string[]

/** The word after `name`. */
function option(words: Words, name: string, skip = 0): string | undefined {
  return words.includes(name) ? words[words.indexOf(name) + 1 + skip] : undefined
}

function numberOption(words: Words, name: string): number | undefined {
  return words.includes(name) ? Number(option(words, name)) : undefined
}

function idsIn(words: Words): string[] {
  return words.filter(word => /^\d+-\d+$/.test(word))
}

function shownEntry(entry: ModelEntry): Answer[] {
  return [entry.id, fieldsOf(entry)]
}

function isFor({ only }: ModelEntry, { name }: ModelGroup): boolean {
  return (only ?? name) === name
}

/** Patterns are a text with at most a star at its end. */
function passes(entry: ModelEntry, [field = '', pattern = '']: Words): boolean {
  const value = valueIn(entry, field)
  if (field === '') return true
  return pattern.endsWith('*')
    ? (value?.startsWith(pattern.slice(0, -1)) ?? false)
    : value === pattern
}

export class Model extends ModelStreams {
  run(line: string): Answer {
    const answer = this.#run(wordsOf(line))
    for (const stream of this.all) stream.trim()
    return answer
  }

  #run(words: Words): Answer {
    const [name, first = '', second = '', third = ''] = words
    if (name === 'XADD') return this.#add(words)
    if (name === 'XREADGROUP') return this.#read(words)
    if (name === 'XGROUP') return this.#manage(first, this.at(second), third, words.slice(4))
    const stream = this.at(first)
    if (name === 'XRANGE') return stream.entries.map(shownEntry)
    if (name === 'XDEL') return idsIn(words).filter(id => stream.delete(id)).length
    if (name === 'XCFGSET') return this.#configureStream(stream, words)
    const group = stream.group(second) ?? assert.fail(`no group ${second}`)
    if (name === 'XACK') return idsIn(words).filter(id => group.settle(id)).length
    if (name === 'XNACK')
      return idsIn(words).filter(id => this.#nack(stream, group, id, words)).length
    if (name === 'XCLAIM') return this.#claim(stream, group, words)
    assert.equal(name, 'XPENDING')
    return group.rows.map(({ id, owner, time, count }) =>
      owner === null ? [id, '', -1, count] : [id, owner, Math.max(0, this.now - time), count],
    )
  }

  #add(words: Words): Answer {
    const [, key = ''] = words
    const fields = words.slice(words.indexOf('*') + 1)
    const inputs = words.flatMap((word, i) =>
      word === 'ACK'
        ? [{ group: this.at(words[i + 1] ?? '').group(words[i + 2] ?? ''), id: words[i + 3] ?? '' }]
        : [],
    )
    if (inputs.some(({ group, id }) => group?.row(id) === undefined)) return null
    for (const { group, id } of inputs) group?.settle(id)
    const ttl = numberOption(words, 'TTL')
    const [name, rule] = [option(words, 'EVERY'), option(words, 'EVERY', 1)]
    const delay = numberOption(words, 'DELAY') ?? (rule === undefined ? undefined : Number(rule))
    const at = delay === undefined ? numberOption(words, 'AT') : this.now + delay
    if (at === undefined)
      return this.at(key).add(this.now, fields, { endsAt: this.now + (ttl ?? Infinity) }).id
    const later = this.at(`{${key}}:later`)
    const notes = { key, at, ...(ttl && { ttl }), ...(name && rule && { name, rule }) }
    const shape = (entry: Pick<ModelEntry, 'fields' | 'notes'>) =>
      JSON.stringify([entry.fields, { ...entry.notes, at: 0 }])
    const old = later.entries.find(
      ({ notes: { name: other } }) => name !== undefined && other === name,
    )
    if (old !== undefined && shape(old) === shape({ fields, notes })) return old.id
    if (old !== undefined) later.delete(old.id)
    return later.add(this.now, fields, { notes, endsAt: at }).id
  }

  #read(words: Words): Answer {
    const [, , name = '', consumer = ''] = words
    const stream = this.at(words.at(-2) ?? '')
    const group = stream.group(name) ?? assert.fail(`no group ${name}`)
    const count = numberOption(words, 'COUNT') ?? Infinity
    if (words.at(-1) !== '>') return [[stream.key, this.#history(stream, group, consumer, count)]]
    this.endLeases(stream, group)
    this.endEntries(stream)
    stream.trim()
    const items: Answer[] = []
    const candidates = this.#candidates(stream, group)
    const isLeased = !words.includes('NOACK')
    const mustFinish = () => isLeased && group.mustFinish(consumer, this.now)
    const most = mustFinish() ? 0 : Math.min(count, group.allowance(consumer, this.now))
    while (items.length < most) {
      const { value: next } = candidates.next()
      if (next === undefined) break
      const before = group.row(next.id)
      const isAlone = isLeased && before !== undefined && group.isAlone(before, before.count + 1)
      if (isAlone && (items.length > 0 || mustFinish())) break
      const numbers = [0, before?.count ?? 0]
      const row: Row = {
        place: 0,
        count: 0,
        failures: [],
        ...before,
        ...next,
        owner: consumer,
        time: this.now,
      }
      group.settle(next.id)
      if (isLeased) group.pending.push({ ...row, count: row.count + 1 })
      const entry = shownEntry(stream.entry(next.id) as ModelEntry)
      items.push(words.includes('CLAIM') ? [...entry, ...numbers] : entry)
      if (isAlone) break
    }
    group.pay(items.length, this.now)
    return items.length === 0 ? null : [[stream.key, items]]
  }

  /** What a group works on next: failed entries, held ones whose turn has come, new ones. */
  *#candidates(stream: ModelStream, group: ModelGroup): Generator<Keyed, undefined> {
    for (const { id, key } of group.ready(this.now))
      if (stream.entry(id) === undefined) group.settle(id)
      else yield { id, key }
    for (let [next] = group.next; next !== undefined; [next] = group.next) {
      group.held.splice(group.held.indexOf(next), 1)
      if (stream.entry(next.id) !== undefined) yield next
    }
    for (const entry of stream.unread(group)) {
      const keyed = { id: entry.id, key: valueIn(entry, group.settings.orderby) }
      group.lastId = entry.id
      if (!isFor(entry, group) || !passes(entry, group.settings.filter)) continue
      if (group.isBusy(keyed.key)) group.held.push(keyed)
      else yield keyed
    }
  }

  #history(stream: ModelStream, group: ModelGroup, consumer: string, count: number): Answer[] {
    const own = group.rows.filter(({ owner }) => owner === consumer).slice(0, count)
    return own.map(row => {
      const entry = stream.entry(row.id)
      if (entry === undefined) return [row.id, null]
      row.count += 1
      row.time = this.now
      return shownEntry(entry)
    })
  }

  #nack(stream: ModelStream, group: ModelGroup, id: string, words: Words): boolean {
    const row = group.row(id)
    if (row === undefined || (option(words, 'OWNER') ?? row.owner) !== row.owner) return false
    const waitMs = numberOption(words, 'DELAY')
    const isFatal = words.includes('FATAL')
    if (words.includes('SILENT')) {
      this.#giveBack(group, row, waitMs ?? 0)
    } else {
      const reason = option(words, 'REASON') ?? (isFatal ? 'rejected' : 'nack')
      this.fail(stream, group, row, { reason, from: this.now, isFatal, waitMs })
    }
    return true
  }

  #giveBack(group: ModelGroup, row: Row, waitMs: number): void {
    if (row.owner !== null) row.count = Math.max(0, row.count - 1)
    group.release(row, this.now, waitMs)
  }

  #claim(stream: ModelStream, group: ModelGroup, words: Words): Answer {
    const [, , , consumer = '', minIdle] = words
    return idsIn(words).flatMap((id): Answer[] => {
      const [row, entry] = [group.row(id), stream.entry(id)]
      if (row === undefined || (words.includes('OWNED') && row.owner !== consumer)) return []
      if (entry === undefined && !words.includes('OWNED')) {
        group.settle(id)
        return []
      }
      const idleAt = row.owner === null ? row.time : row.time + Number(minIdle)
      if (minIdle !== '0' && this.now < idleAt) return []
      row.owner = consumer
      row.time = this.now
      if (entry === undefined || words.includes('JUSTID')) return [id]
      row.count += 1
      return [shownEntry(entry)]
    })
  }

  #manage(what: string, stream: ModelStream, name: string, words: Words): Answer {
    if (what === 'CREATE') {
      stream.groups.push(new ModelGroup(name, words[0] === '$' ? stream.lastId : '0-0'))
      stream.groups.sort((a, b) => a.name.localeCompare(b.name))
      return 'OK'
    }
    const group = stream.group(name) ?? assert.fail(`no group ${name}`)
    if (what === 'CFGSET') return this.#configure(group, words)
    if (what === 'REDRIVE') return this.#redrive(stream, group, numberOption(words, 'COUNT') ?? 100)
    if (what === 'DESTROY') {
      stream.groups = stream.groups.filter(other => other !== group)
      return 1
    }
    assert.equal(what, 'DELCONSUMER')
    const own = group.rows.filter(({ owner }) => owner === words[0])
    for (const row of own) this.#giveBack(group, row, 0)
    return own.length
  }

  #configure(group: ModelGroup, words: Words): Answer {
    const settings = { ...(words[0] === 'RESET' ? DEFAULTS : group.settings) }
    for (const [name, value] of Object.entries(DEFAULTS)) {
      const at = words.indexOf(name.toUpperCase()) + 1
      if (at === 0) continue
      const like = (sample: unknown, i: number) =>
        typeof sample === 'number' ? Number(words[at + i]) : words[at + i]
      Object.assign(settings, { [name]: Array.isArray(value) ? value.map(like) : like(value, 0) })
    }
    const isIdle = group.pending.length + group.held.length === 0
    if (settings.orderby !== group.settings.orderby && !isIdle)
      return '!ERR ORDERBY can only change while nothing is pending'
    const pause = numberOption(words, 'PAUSE') ?? (words[0] === 'RESET' ? 0 : undefined)
    if (pause === 0) group.pausedUntil = Math.min(group.pausedUntil, this.now)
    else if (pause !== undefined) group.pausedUntil = pause < 0 ? Infinity : this.now + pause
    if (String(settings.rate) !== String(group.settings.rate))
      Object.assign(group, { paidUntil: 0, readAt: 0 })
    group.settings = settings
    return 'OK'
  }

  #redrive(stream: ModelStream, only: ModelGroup, count: number): number {
    const dead = this.deadLetters(stream, only)
    const own = dead.entries
      .filter(({ notes: { key, group } }) => key === stream.key && group === only.name)
      .slice(0, count)
    for (const { id, fields } of own) {
      dead.delete(id)
      const idle = stream.groups.filter(
        group => group !== only && stream.unread(group).length === 0,
      )
      const added = stream.add(this.now, fields, { only: only.name })
      for (const group of idle) group.lastId = added.id
    }
    return own.length
  }

  #configureStream(stream: ModelStream, words: Words): Answer {
    stream.maxlen = numberOption(words, 'MAXLEN') ?? stream.maxlen
    stream.deadletter = option(words, 'DEADLETTER') ?? stream.deadletter
    if (words.includes('ACKED') || words.includes('KEEPREF'))
      stream.isAcked = words.includes('ACKED')
    return 'OK'
  }

  /** The state of an entry in a group, as XINFO ENTRY names it. */
  stateOf(stream: ModelStream, group: ModelGroup, id: string): string {
    const row = group.row(id)
    if (row?.owner === null) return row.time <= this.now ? 'ready' : 'waiting'
    if (row !== undefined) return 'leased'
    if (group.needs(id)) return group.next.some(next => next.id === id) ? 'ready' : 'held'
    return stream.unread(group).some(entry => entry.id === id && isFor(entry, group))
      ? 'new'
      : 'done'
  }
}
