// The images of the scripts that ran last. They are no state: a script without an image is compiled again.

import type { Image } from './image.ts'

type Entry = { readonly image: Image; isUsed: boolean }

export class ImageCache {
  readonly #bytesMax: number
  /** By SHA-1, the oldest first. */
  readonly #entries = new Map<string, Entry>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get(sha: string): Image | undefined {
    const entry = this.#entries.get(sha)
    if (entry !== undefined) entry.isUsed = true
    return entry?.image
  }

  /** Drops the oldest images until it fits. One that was used since it was last the oldest gets a second chance. */
  add(sha: string, image: Image): void {
    this.#bytes += image.size
    for (const [oldSha, entry] of this.#entries) {
      if (this.#bytes <= this.#bytesMax) break
      this.#entries.delete(oldSha)
      if (entry.isUsed) this.#entries.set(oldSha, { image: entry.image, isUsed: false })
      else this.#bytes -= entry.image.size
    }
    this.#entries.set(sha, { image, isUsed: false })
  }
}
