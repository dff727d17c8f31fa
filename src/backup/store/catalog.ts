// The backup of one cluster in a store: finds, reads and checks its objects.

import { createHash } from 'node:crypto'
import { isoTime } from '../../base/clock.ts'
import { Refused } from '../../base/errors.ts'
import { LEVELS, versionsText } from '../../base/level.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import { asStoreError, type ObjectStore } from '../../objects/object-store.ts'
import type { Downloads } from './downloads.ts'
import {
  type Base,
  decodeHeader,
  decompress,
  FORMAT_VERSION,
  headerBytesOf,
  numberName,
  OBJECT_BYTES,
  type Point,
  partNames,
  pointName,
  type Section,
  sha256Of,
  timeName,
} from './format.ts'
import { inOrder, numbers } from './in-order.ts'

/** Enough for the header of ten shards. */
const FIRST_READ_BYTES = 8 * 1024
const HEADERS_AT_ONCE = 32
const PARTS_AT_ONCE = 3
/** Earlier builds ignore a note with this end. */
const STARTED = '-started'

/** An object is missing, or is not what its hash says. */
export class Damage extends Refused {
  /** Its name below the cluster's folder. */
  readonly object: string

  constructor(catalog: Catalog, object: string, flaw: string) {
    super(`${catalog.location}/${object} ${flaw}`)
    this.object = object
  }
}

/** The points that should be there. `first` is above `newest` if there are none. */
export type Extent = {
  /** Earlier ones can no longer be restored, and stay only while they have entries that later ones need. */
  readonly first: number
  readonly newest: number
}

export type Verification = { readonly time: Ms; readonly isOk: boolean }

export class Catalog {
  readonly store: ObjectStore
  readonly cluster: string
  readonly location: string
  readonly #downloads: Downloads | undefined

  constructor(store: ObjectStore, cluster: string, downloads?: Downloads) {
    this.#downloads = downloads
    this.store = store
    this.cluster = cluster
    this.location = `${store.location}/${cluster}`
  }

  /** The backups in `store` that have a point. */
  static async all(store: ObjectStore): Promise<Catalog[]> {
    const found: Catalog[] = []
    for (const name of await store.list('')) {
      const catalog = new Catalog(store, name.slice(0, -1))
      if (/^[0-9a-f]{32}\/$/.test(name) && (await catalog.newestAfter(0)) > 0) found.push(catalog)
    }
    return found
  }

  /** @param cluster the start of its id; null: the store has only one. @throws Refused */
  static async of(store: ObjectStore, cluster: string | null): Promise<Catalog> {
    const all = await Catalog.all(store)
    const [only, ...more] = all.filter(each => each.cluster.startsWith(cluster ?? ''))
    if (only !== undefined && more.length === 0) return only
    if (all.length === 0) {
      const isInside = (await store.list('')).includes('points/')
      const why = isInside
        ? 'is the folder of one cluster: name the store above it'
        : 'has no backup'
      throw new Refused(`${store.location} ${why}`)
    }
    const has = only === undefined ? `has no cluster ${cluster}` : 'has backups of several clusters'
    const lines = [`${store.location} ${has}. Name one of these with --cluster:`]
    for (const each of all) {
      const point = await each.newestComplete(await each.extent())
      lines.push(`  ${each.cluster}  ${point ? `up to ${isoTime(point.time)}` : 'not complete'}`)
    }
    throw new Refused(lines.join('\n'))
  }

  create(name: string, bytes: Uint8Array): Promise<'created' | 'exists'> {
    return this.store.create(`${this.cluster}/${name}`, bytes)
  }

  list(folder: string, after?: string): Promise<string[]> {
    return this.store.list(`${this.cluster}/${folder}`, after)
  }

  remove(name: string): Promise<void> {
    return this.store.remove(`${this.cluster}/${name}`)
  }

  /** The numbers that name objects in `folder`, rising. Other files do not count. */
  async numbersIn(folder: 'points/' | 'kept/', after = 0): Promise<number[]> {
    const names = await this.list(folder, numberName(after))
    return names.filter(name => /^\d+$/.test(name) && name === numberName(Number(name))).map(Number)
  }

  /** The number of the newest point, if it is above `known`. Otherwise `known`. */
  async newestAfter(known: number): Promise<number> {
    return (await this.numbersIn('points/', known)).at(-1) ?? known
  }

  async extent(): Promise<Extent> {
    const first = (await this.numbersIn('kept/')).at(-1) ?? 1
    return { first, newest: await this.newestAfter(first - 1) }
  }

  /** @throws Damage, or Refused if it is of a newer build */
  async point(number: number): Promise<Point> {
    const name = pointName(number)
    let bytes = await this.#read(name, 0, FIRST_READ_BYTES)
    const length = headerBytesOf(bytes) ?? 0
    if (length > bytes.length) bytes = await this.#read(name, 0, length)
    const isWhole = length > 0 && length <= bytes.length
    const point = isWhole ? decodeHeader(bytes.subarray(0, length)) : null
    if (point === null) throw new Damage(this, name, 'has a damaged header')
    if (typeof point === 'number')
      throw new Refused(`this backup has format ${point}, and this build knows ${FORMAT_VERSION}`)
    if (point.level > LEVELS.max)
      throw new Refused(
        `this backup has cluster version ${point.level}, and this build knows ${versionsText(LEVELS)}`,
      )
    if (point.number !== number || point.cluster !== this.cluster)
      throw new Damage(this, name, 'is another point than its name says')
    return point
  }

  /** The points from `from` to `to`, each as its header or as what is wrong with it. */
  points(from: number, to: number, step: 1 | -1 = 1): AsyncGenerator<Point | Damage> {
    return inOrder(numbers(from, to, step), HEADERS_AT_ONCE, n => this.point(n).catch(asDamage))
  }

  /** The first complete point from `from` to `to` whose header can be read. */
  async firstComplete(from: number, to: number, step: 1 | -1): Promise<Point | null> {
    for (const number of numbers(from, to, step)) {
      const point = await this.point(number).catch(asDamage)
      if (!(point instanceof Damage) && point.isComplete) return point
    }
    return null
  }

  newestComplete({ first, newest }: Extent): Promise<Point | null> {
    return this.firstComplete(newest, first, -1)
  }

  /** The last complete point that is not after `time`. */
  async completeAt(time: Ms, { first, newest }: Extent): Promise<Point | null> {
    let found: Point | null = null
    for (let low = first, high = newest; low <= high;) {
      const middle = Math.floor((low + high) / 2)
      const point = await this.firstComplete(middle, high, 1)
      if (point === null || point.time > time) high = middle - 1
      else [found, low] = [point, point.number + 1]
    }
    return found
  }

  /** The entries of a section. @throws Damage */
  async entries(point: Pick<Point, 'number' | 'headerBytes'>, section: Section): Promise<Buffer> {
    const name = pointName(point.number)
    const bytes = await this.#fetch(
      section.sha256,
      () => this.#read(name, point.headerBytes + section.offset, section.storedBytes),
      stored => (sha256Of(stored) === section.sha256 ? decompress(stored, section.bytes) : null),
    )
    if (bytes === null) throw new Damage(this, name, 'has entries with a wrong hash')
    return bytes
  }

  /** The state of a base, part by part. The hash of all is checked before the last one. @throws Damage */
  async *state(shard: ShardId, base: Base): AsyncGenerator<Buffer> {
    const whole = createHash('sha256')
    const parts = partNames(shard, base).map((name, i) => ({
      name,
      hash: `${base.sha256}-${i}`,
      bytes: Math.min(base.bytes - i * OBJECT_BYTES, OBJECT_BYTES),
    }))
    const read = async ({ name, hash, bytes }: (typeof parts)[number]) => ({
      name,
      part: await this.#fetch(
        hash,
        () => this.#read(name),
        stored => decompress(stored, bytes),
      ),
    })
    for await (const { name, part } of inOrder(parts, PARTS_AT_ONCE, read)) {
      if (part === null) throw new Damage(this, name, 'has a wrong checksum')
      whole.update(part)
      if (name === parts.at(-1)?.name && whole.digest('hex') !== base.sha256) {
        for (const { hash } of parts) await this.#downloads?.forget(hash)
        throw new Damage(this, name, 'ends a base with a wrong hash')
      }
      yield part
    }
  }

  async lastVerification(): Promise<Verification | null> {
    const name = (await this.#verifications()).findLast(name => !name.endsWith(STARTED))
    return name === undefined
      ? null
      : { time: Number.parseInt(name, 10), isOk: name.endsWith('ok') }
  }

  /** When verifications began that have left no result, oldest first. */
  async verificationStarts(): Promise<Ms[]> {
    const names = (await this.#verifications()).filter(name => name.endsWith(STARTED))
    return names.map(name => Number.parseInt(name, 10))
  }

  async noteVerificationStart(time: Ms): Promise<void> {
    await this.create(`verified/${timeName(time)}${STARTED}`, Buffer.from(isoTime(time)))
  }

  /** Replaces the last verification, and the notes of starts. */
  async noteVerification({ time, isOk }: Verification): Promise<void> {
    const own = `${timeName(time)}-${isOk ? 'ok' : 'failed'}`
    const older = (await this.#verifications()).filter(name => name !== own)
    await this.create(`verified/${own}`, Buffer.from(isoTime(time)))
    // A locked bucket may refuse this. The newest note counts anyway.
    for (const name of older)
      if (await this.remove(`verified/${name}`).then(() => null, asStoreError)) break
  }

  async #verifications(): Promise<string[]> {
    return (await this.list('verified/')).filter(name => /^\d{15}-(ok|failed|started)$/.test(name))
  }

  /** Prefers a kept download. @param unpack returns null for damaged bytes, which are not kept */
  async #fetch(
    hash: string,
    download: () => Promise<Buffer>,
    unpack: (stored: Buffer) => Buffer | null,
  ): Promise<Buffer | null> {
    const kept = await this.#downloads?.read(hash)
    const known = kept && unpack(kept)
    if (known) return known
    const stored = await download()
    const bytes = unpack(stored)
    if (bytes !== null) this.#downloads?.keep(hash, stored)
    return bytes
  }

  async #read(name: string, offset = 0, length?: number): Promise<Buffer> {
    const range = length === undefined ? undefined : { offset, length }
    const bytes = await this.store.read(`${this.cluster}/${name}`, range)
    if (bytes === null) throw new Damage(this, name, 'is missing')
    return bytes
  }
}

/** For `catch`. */
export function asDamage(error: unknown): Damage {
  if (error instanceof Damage) return error
  throw error
}
