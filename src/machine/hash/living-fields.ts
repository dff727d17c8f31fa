// What a reader sees of a hash that still holds expired fields. It changes nothing, and is valid for one command.

import type { Ms } from '../../base/types.ts'
import type { VisitMember } from '../encoding/member-page.ts'
import type { Prng } from '../prng.ts'
import type { FieldLookup, HashView } from './hash.ts'

/** Draws for one field while at least half of them live. No sequence of the generator fails so often. */
const DRAWS_MAX = 128

type Field = Parameters<VisitMember>

/** All fields, the expired ones included (expiring-hash.ts). */
type AllFields = HashView & {
  countExpired(now: Ms): number
  hasExpired(now: Ms, bytes: Buffer, from: number, to: number): boolean
}

function show([bytes, from, to, value, valueFrom, valueTo]: Field, visit: VisitMember): void {
  visit(bytes, from, to, value, valueFrom, valueTo)
}

export class LivingFields implements HashView {
  readonly size: number
  readonly hidden: number
  readonly #hash: AllFields
  readonly #now: Ms

  constructor(hash: AllFields, now: Ms) {
    this.#hash = hash
    this.#now = now
    this.hidden = hash.countExpired(now)
    this.size = hash.size - this.hidden
  }

  bytesOf(count: number): number {
    return this.#hash.bytesOf(count)
  }

  expiryOf(bytes: Buffer, from?: number, to?: number): Ms {
    return this.#hash.expiryOf(bytes, from, to)
  }

  get(bytes: Buffer, from = 0, to: number = bytes.length): boolean {
    return this.#isIn(this.#hash, bytes, from, to)
  }

  fieldsFor(count: number, prng: Prng): FieldLookup {
    const fields = this.#hash.fieldsFor(count, prng)
    return { get: (bytes, from, to) => this.#isIn(fields, bytes, from, to) }
  }

  /** The expiry comes first, because its lookup overwrites `found`. */
  #isIn(fields: FieldLookup, bytes: Buffer, from: number, to: number): boolean {
    return !this.#hash.hasExpired(this.#now, bytes, from, to) && fields.get(bytes, from, to)
  }

  #living(visit: VisitMember): VisitMember {
    return (bytes, from, to, value, valueFrom, valueTo) => {
      if (!this.#hash.hasExpired(this.#now, bytes, from, to))
        visit(bytes, from, to, value, valueFrom, valueTo)
    }
  }

  each(visit: VisitMember): void {
    this.#hash.each(this.#living(visit))
  }

  scan(cursor: number, count: number, visit: VisitMember): number {
    return this.#hash.scan(cursor, count, this.#living(visit))
  }

  /** Takes so many that enough of them live, and keeps `count` of those: reservoir sampling (Vitter, 1985). */
  choose(count: number, prng: Prng, visit: VisitMember): void {
    const kept: Field[] = []
    let seen = 0
    const keep = this.#living((...field) => {
      const place = seen < count ? seen : prng.below(seen + 1)
      if (place < count) kept[place] = field
      seen += 1
    })
    this.#hash.choose(count + this.hidden, prng, keep)
    for (const field of kept) show(field, visit)
  }

  drawer(count: number, prng: Prng, visit: VisitMember): () => void {
    if (this.hidden > this.size) return this.#drawAhead(count, prng, visit)
    let isDrawn = false
    const take = this.#living((...field) => {
      isDrawn = true
      show(field, visit)
    })
    const draw = this.#hash.drawer(count, prng, take)
    return () => {
      isDrawn = false
      for (let left = DRAWS_MAX; left > 0 && !isDrawn; left -= 1) draw()
    }
  }

  /** Where most draws would fail, one walk finds the fields of all of them. */
  #drawAhead(count: number, prng: Prng, visit: VisitMember): () => void {
    const places = Array.from({ length: count }, () => prng.below(this.size))
    const drawn = new Map<number, Field | null>(places.map(place => [place, null]))
    let place = 0
    this.each((...field) => {
      if (drawn.has(place)) drawn.set(place, field)
      place += 1
    })
    return () => show(drawn.get(places.pop() as number) as Field, visit)
  }
}
