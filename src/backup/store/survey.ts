// Finds out which times a backup can restore, and what is wrong with it.

import { isoTime } from '../../base/clock.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import { asDamage, type Catalog, Damage } from './catalog.ts'
import { type Base, firstNeeded, type Point, partNames, pointName } from './format.ts'

/** A person mends the first ones, and then looks again. */
const DAMAGE_KEPT_MAX = 100
const SPANS_NAMED_MAX = 10

/** Any time from `from` to `to` can be restored. */
export type Span = {
  readonly from: Ms
  readonly to: Ms
  /** The numbers of the complete points at its ends. */
  readonly first: number
  readonly last: number
  /** Why the time since the span before cannot be restored; null: this is the first one. */
  readonly gap: string | null
}

export type Survey = {
  readonly spans: readonly Span[]
  readonly damage: readonly Damage[]
  readonly points: number
  readonly bases: number
  readonly storedBytes: number
  /** Whether the newest complete point can be restored. */
  readonly isCurrent: boolean
}

export type SurveyOptions = {
  /** Reads every byte. Otherwise only the headers, and the names of the bases. */
  readonly isDeep?: boolean
  /** What is known to be damaged. */
  readonly known?: Damage
  readonly onProgress?: (done: number) => void
}

class Surveyor {
  readonly spans: Span[] = []
  readonly damage: Damage[] = []
  points = 0
  bases = 0
  storedBytes = 0
  isCurrent = false
  readonly #catalog: Catalog
  readonly #options: SurveyOptions
  /** The names of each shard's parts. */
  readonly #parts = new Map<ShardId, ReadonlySet<string>>()
  /** The base that each shard has named last. */
  readonly #checked = new Map<ShardId, { readonly name: string; readonly isSound: boolean }>()
  /** The newest point so far that is damaged as a whole, and the newest one with damaged entries of each shard. */
  #lastDamaged = 0
  readonly #lastDamagedOf = new Map<ShardId, number>()
  /** Why the newest span cannot go on. */
  #gap: string | null = null

  constructor(catalog: Catalog, options: SurveyOptions) {
    this.#catalog = catalog
    this.#options = options
  }

  async run(): Promise<Survey> {
    const catalog = this.#catalog
    const { first, newest } = await catalog.extent()
    const oldest = await catalog.point(first).catch(asDamage)
    const start = oldest instanceof Damage ? first : firstNeeded(oldest)
    this.#lastDamaged = start - 1
    let number = start
    let before: Point | null = null
    for await (const point of catalog.points(start, newest)) {
      const damage = point instanceof Damage ? point : await this.#damageOf(point, before)
      before = point instanceof Damage ? null : point
      if (damage !== null) {
        this.#note(damage)
        this.#lastDamaged = number
        this.isCurrent = false
      }
      this.#gap ??= before?.gap ?? null
      if (before?.isComplete === true && number >= first) await this.#takeComplete(before)
      number += 1
      this.#options.onProgress?.((number - start) / (newest + 1 - start))
    }
    return this
  }

  async #damageOf(point: Point, before: Point | null): Promise<Damage | null> {
    const { isDeep = false, known } = this.#options
    const name = pointName(point.number)
    const flawed = (flaw: string): Damage => new Damage(this.#catalog, name, flaw)
    this.points += 1
    this.storedBytes += point.headerBytes
    // Of a point that is known to be damaged, the entries of some shards may be sound.
    const isKnown = known?.object === name
    if (before !== null && point.previous !== null && point.previous !== before.hash)
      return flawed('does not follow the point before it')
    let isSound = true
    const ends = new Map(before?.shards.map(({ shard, last }) => [shard, last]))
    for (const { shard, section, base } of point.shards) {
      if (section === null) continue
      this.storedBytes += section.storedBytes
      const follows = [ends.get(shard), base?.index ?? 0].includes(section.first - 1)
      if (before !== null && !follows) return flawed(`lacks entries of shard ${shard}`)
      if (!isDeep && !isKnown) continue
      const read = await this.#catalog.entries(point, section).catch(asDamage)
      if (!(read instanceof Damage)) continue
      if (isSound) this.#note(read)
      this.#lastDamagedOf.set(shard, point.number)
      isSound = false
    }
    return isKnown && isSound ? known : null
  }

  async #takeComplete(point: Point): Promise<void> {
    const { time, number, shards } = point
    this.isCurrent = firstNeeded(point) > this.#lastDamaged
    for (const { shard, base, from } of shards) {
      const hasBase = base === null || (await this.#isSound(shard, base))
      if (!hasBase || from <= (this.#lastDamagedOf.get(shard) ?? 0)) this.isCurrent = false
    }
    if (!this.isCurrent) {
      this.#gap ??= 'an object is damaged'
      return
    }
    const span = this.spans.at(-1)
    if (span !== undefined && this.#gap === null)
      this.spans.splice(-1, 1, { ...span, to: time, last: number })
    else {
      const gap = span === undefined ? null : this.#gap
      this.spans.push({ from: time, to: time, first: number, last: number, gap })
    }
    this.#gap = null
  }

  async #isSound(shard: ShardId, base: Base): Promise<boolean> {
    const name = `${base.time}-${base.tag}`
    const checked = this.#checked.get(shard)
    if (checked?.name === name) return checked.isSound
    this.bases += 1
    this.storedBytes += base.storedBytes
    const damage = await this.#checkBase(shard, base).catch(asDamage)
    if (damage !== undefined) this.#note(damage)
    this.#checked.set(shard, { name, isSound: damage === undefined })
    return damage === undefined
  }

  /** @throws Damage */
  async #checkBase(shard: ShardId, base: Base): Promise<undefined> {
    const { isDeep = false, known } = this.#options
    const folder = `bases/${shard}/`
    const present = this.#parts.get(shard) ?? new Set(await this.#catalog.list(folder))
    this.#parts.set(shard, present)
    for (const name of partNames(shard, base)) {
      if (known?.object === name) throw known
      if (!present.has(name.slice(folder.length)))
        throw new Damage(this.#catalog, name, 'is missing')
    }
    if (isDeep) for await (const _ of this.#catalog.state(shard, base));
  }

  #note(damage: Damage): void {
    this.#gap ??= `${damage.object} is damaged or missing`
    if (this.damage.length < DAMAGE_KEPT_MAX) this.damage.push(damage)
  }
}

/** Looks again if retention has removed objects meanwhile, which would seem to be damage. */
export async function survey(catalog: Catalog, options: SurveyOptions = {}): Promise<Survey> {
  for (let left = 3; ; left -= 1) {
    const { first } = await catalog.extent()
    const found = await new Surveyor(catalog, options).run()
    if (found.damage.length === 0 || left === 0 || (await catalog.extent()).first === first)
      return found
  }
}

export function spanText({ from, to }: Span): string {
  return from === to ? isoTime(from) : `${isoTime(from)} to ${isoTime(to)}`
}

/** The end of a refusal. @param wanted the time that was asked for, or null */
export function restorableText(spans: readonly Span[], wanted: Ms | null): string {
  if (spans.length === 0) return 'No time can be restored.'
  const later = wanted === null ? -1 : spans.findIndex(({ from }) => from > wanted)
  const end = later < 0 ? spans.length : Math.min(spans.length, later + SPANS_NAMED_MAX / 2)
  const named = spans.slice(Math.max(0, end - SPANS_NAMED_MAX), end)
  const more = named.length < spans.length ? ['and others, which `slotcast backup list` shows'] : []
  return ['These times can be restored:', ...named.map(spanText), ...more].join('\n  ')
}
