// A map that mostly has no entry or one. V8's Map makes a new table whenever it loses its last entry.

export class SmallMap<K, V> {
  /** The oldest entry; undefined: all are in `#rest`. */
  #key: K | undefined
  #value: V | undefined
  #rest: Map<K, V> | null = null

  get size(): number {
    return (this.#key === undefined ? 0 : 1) + (this.#rest?.size ?? 0)
  }

  has(key: K): boolean {
    return key === this.#key || this.#rest?.has(key) === true
  }

  get(key: K): V | undefined {
    return key === this.#key ? this.#value : this.#rest?.get(key)
  }

  set(key: K, value: V): void {
    if (key === this.#key || this.size === 0) {
      this.#key = key
      this.#value = value
      return
    }
    this.#rest ??= new Map()
    this.#rest.set(key, value)
  }

  delete(key: K): void {
    if (key !== this.#key) this.#rest?.delete(key)
    else {
      this.#key = undefined
      this.#value = undefined
    }
  }

  clear(): void {
    this.#key = undefined
    this.#value = undefined
    this.#rest = null
  }

  some(holds: (value: V) => boolean): boolean {
    if (this.#key !== undefined && holds(this.#value as V)) return true
    if (this.#rest !== null) for (const value of this.#rest.values()) if (holds(value)) return true
    return false
  }

  /** A copy of the entries, the oldest first. */
  entries(): [K, V][] {
    const rest = [...(this.#rest ?? [])]
    return this.#key === undefined ? rest : [[this.#key, this.#value as V], ...rest]
  }
}
