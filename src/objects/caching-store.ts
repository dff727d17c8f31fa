// Keeps a copy of the large reads of a store, so that the same reads need no second download.

import type { ByteRange, ObjectStore } from './object-store.ts'

/** A copy of less would take longer than it saves. */
const COPIED_BYTES_MIN = 16 * 1024

export class CachingStore implements ObjectStore {
  readonly location: string
  readonly #store: ObjectStore
  readonly #copies: ObjectStore

  constructor(store: ObjectStore, copies: ObjectStore) {
    this.location = store.location
    this.#store = store
    this.#copies = copies
  }

  async read(name: string, range?: ByteRange): Promise<Buffer | null> {
    const copy = encodeURIComponent(range ? `${name} ${range.offset} ${range.length}` : name)
    const known = await this.#copies.read(copy)
    if (known !== null) return known
    const bytes = await this.#store.read(name, range)
    if (bytes !== null && bytes.length >= COPIED_BYTES_MIN) await this.#copies.create(copy, bytes)
    return bytes
  }

  create(name: string, bytes: Uint8Array): Promise<'created' | 'exists'> {
    return this.#store.create(name, bytes)
  }

  list(folder: string, after?: string): Promise<string[]> {
    return this.#store.list(folder, after)
  }

  remove(name: string): Promise<void> {
    return this.#store.remove(name)
  }
}
