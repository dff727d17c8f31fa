// A Map whose keys can also be read in pages, in their sorted order. Only a map that is read so pays for that.

/** The index is dropped after so many changes, or after this part of the keys, so its rebuilding costs little each. */
const CHANGES_MIN = 1_024
const CHANGES_SHARE = 1 / 8

export interface PagedKeys {
  /** The keys above `after` in rising order, or all for null. The map must not change meanwhile. */
  keysAfter(after: string | null): IterableIterator<string>
}

export class PagedMap<V> extends Map<string, V> implements PagedKeys {
  /** Both lists may have keys that were deleted since. Null: there is no index. */
  #index: { readonly sorted: string[]; readonly added: string[]; changes: number } | null = null

  override set(key: string, value: V): this {
    if (this.#index !== null && !this.has(key)) {
      this.#index.added.push(key)
      this.#noteChange()
    }
    return super.set(key, value)
  }

  override delete(key: string): boolean {
    this.#noteChange()
    return super.delete(key)
  }

  override clear(): void {
    this.#index = null
    super.clear()
  }

  #noteChange(): void {
    const index = this.#index
    if (index === null) return
    index.changes += 1
    if (index.changes > Math.max(CHANGES_MIN, index.sorted.length * CHANGES_SHARE))
      this.#index = null
  }

  *keysAfter(after: string | null): Generator<string> {
    this.#index ??= { sorted: [...this.keys()].sort(), added: [], changes: 0 }
    const { sorted, added } = this.#index
    for (const key of merged([above(sorted, after), above(added.sort(), after)]))
      if (this.has(key)) yield key
  }
}

function* above(sorted: readonly string[], after: string | null): Generator<string> {
  let [low, high] = [0, after === null ? 0 : sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((sorted[middle] as string) <= (after as string)) low = middle + 1
    else high = middle
  }
  for (let i = low; i < sorted.length; i += 1) yield sorted[i] as string
}

/** The keys of several rising lists in rising order, each once. */
export function* merged(lists: readonly Iterator<string>[]): Generator<string> {
  const heads: (string | undefined)[] = lists.map(list => list.next().value)
  for (;;) {
    let least: string | undefined
    for (const head of heads)
      if (head !== undefined && (least === undefined || head < least)) least = head
    if (least === undefined) return
    yield least
    for (const [i, list] of lists.entries()) while (heads[i] === least) heads[i] = list.next().value
  }
}
