// The streams of one database by the bytes that they could move to disk. Not part of the state.
//
// Sizes fall into classes, four to each doubling, so the largest are found without sorting.

const CLASSES_PER_DOUBLING = 4

export function classOf(bytes: number): number {
  return Math.floor(Math.log2(bytes) * CLASSES_PER_DOUBLING)
}

type SizeClass = { readonly keys: Set<string>; bytes: number }

export class TailSizes {
  /** By their numbers. None is empty. */
  readonly classes = new Map<number, SizeClass>()
  readonly #sizes = new Map<string, number>()

  /** @param bytes 0: it has nothing to move. @returns whether its size has changed */
  set(key: string, bytes: number): boolean {
    const before = this.#sizes.get(key) ?? 0
    if (bytes === before) return false
    if (before > 0) this.#count(key, before, -1)
    if (bytes === 0) this.#sizes.delete(key)
    else {
      this.#sizes.set(key, bytes)
      this.#count(key, bytes, 1)
    }
    return true
  }

  #count(key: string, bytes: number, sign: 1 | -1): void {
    const number = classOf(bytes)
    const own = this.classes.get(number) ?? { keys: new Set<string>(), bytes: 0 }
    own.bytes += sign * bytes
    if (sign > 0) own.keys.add(key)
    else own.keys.delete(key)
    if (own.bytes === 0) this.classes.delete(number)
    else this.classes.set(number, own)
  }
}
