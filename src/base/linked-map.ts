// A map that finds its oldest entry in constant time, even after many deletions.
//
// A JavaScript Map keeps order too, but deleted entries leave holes, and every iteration skips them
// first. Used as a queue, it would cost half of its size for each removal.

type Link<K, V> = {
  readonly key: K
  value: V
  before: Link<K, V> | null
  after: Link<K, V> | null
  gone: boolean
}

export class LinkedMap<K, V> {
  readonly #links = new Map<K, Link<K, V>>()
  #first: Link<K, V> | null = null
  #last: Link<K, V> | null = null

  get size(): number {
    return this.#links.size
  }

  has(key: K): boolean {
    return this.#links.has(key)
  }

  get(key: K): V | undefined {
    return this.#links.get(key)?.value
  }

  /** Adds the entry at the end. An existing entry moves there. */
  setLast(key: K, value: V): void {
    let link = this.#links.get(key)
    if (link === undefined) {
      link = { key, value, before: null, after: null, gone: false }
      this.#links.set(key, link)
    } else {
      link.value = value
      if (link === this.#last) return
      this.#unlink(link)
    }
    link.before = this.#last
    link.after = null
    if (this.#last === null) this.#first = link
    else this.#last.after = link
    this.#last = link
  }

  #unlink(link: Link<K, V>): void {
    if (link.before === null) this.#first = link.after
    else link.before.after = link.after
    if (link.after === null) this.#last = link.before
    else link.after.before = link.before
  }

  /** @returns whether there was such an entry */
  delete(key: K): boolean {
    const link = this.#links.get(key)
    if (link === undefined) return false
    this.#links.delete(key)
    this.#unlink(link)
    link.gone = true
    return true
  }

  clear(): void {
    this.#links.clear()
    this.#first = null
    this.#last = null
  }

  /** Keys and values in order. The current entry and those before it may be deleted during iteration. */
  *[Symbol.iterator](): Generator<readonly [K, V]> {
    for (let link = this.#first; link !== null;) {
      const { after } = link
      yield [link.key, link.value]
      link = link.gone ? after : link.after
    }
  }

  *values(): Generator<V> {
    for (const [, value] of this) yield value
  }
}
