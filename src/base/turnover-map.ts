// A map for many entries that each stay only briefly, such as the jobs that a worker runs.
//
// V8 links each table that a Map has outgrown to the next one. Once one of them is in the old generation, all later
// tables and their entries survive every young collection, which then takes longer than all other work on the entries.
// So this map moves into a new Map now and then, which ends the chain.

/** It moves after this many insertions for each entry that it has, so moving costs a fraction of inserting. */
const INSERTIONS_AN_ENTRY = 8
const INSERTIONS_MIN = 1_024

/** It keeps the order of insertion. An iteration that goes on after a `set` may miss later changes. */
export class TurnoverMap<K, V> implements Iterable<[K, V]> {
  #map = new Map<K, V>()
  #insertions = 0

  get size(): number {
    return this.#map.size
  }

  has(key: K): boolean {
    return this.#map.has(key)
  }

  get(key: K): V | undefined {
    return this.#map.get(key)
  }

  set(key: K, value: V): void {
    this.#insertions += 1
    if (this.#insertions > INSERTIONS_MIN + INSERTIONS_AN_ENTRY * this.#map.size) {
      this.#map = new Map(this.#map)
      this.#insertions = 0
    }
    this.#map.set(key, value)
  }

  delete(key: K): boolean {
    return this.#map.delete(key)
  }

  clear(): void {
    this.#map = new Map()
  }

  keys(): MapIterator<K> {
    return this.#map.keys()
  }

  values(): MapIterator<V> {
    return this.#map.values()
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.#map.entries()
  }
}
