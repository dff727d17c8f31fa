// How much a consumer allows the node to send, and how the readers of its streams share that.
//
// A reader takes its share before it reads, so all readers together never return more than the consumer allowed. A
// reader that waits for new entries keeps its share meanwhile. So it gets only half of an even share, which leaves
// credit for busy streams, but at least one entry. A reader with a backlog does not wait, and gets a whole one.

/** Entries and bytes that a reader may return. */
export type CreditShare = { readonly entries: number; readonly bytes: number }

export const NO_SHARE: CreditShare = { entries: 0, bytes: 0 }

/** Most entries of one answer. A larger one would delay other clients. */
const SHARE_ENTRIES_MAX = 1_024
/** A read of so many entries is worth a log entry of its own, and runs while the client works on the last one. */
const LARGE_ENTRIES = 256
/** About the most bytes of one answer. Many clients accept messages of at most 4 MiB. */
const SHARE_BYTES_MAX = 1024 * 1024

export class Credit {
  #entries = 0
  /** May be negative, since the last entry may exceed the credit. */
  #bytes = 0
  /** Bytes are counted only after the client has granted some. */
  #countsBytes = false

  /** Grants more credit. Both numbers are whole and not negative. */
  add(entries: number, bytes: number): void {
    this.#entries = Math.min(this.#entries + entries, Number.MAX_SAFE_INTEGER)
    if (bytes === 0) return
    this.#countsBytes = true
    this.#bytes = Math.min(this.#bytes + bytes, Number.MAX_SAFE_INTEGER)
  }

  get entries(): number {
    return this.#entries
  }

  /** Whether a read should rather wait for more credit. */
  get isShort(): boolean {
    return this.#entries < LARGE_ENTRIES
  }

  /** The share of one of `readers` readers; null while there is no free credit. */
  take(readers: number, hasBacklog: boolean): CreditShare | null {
    if (this.#entries === 0 || (this.#countsBytes && this.#bytes <= 0)) return null
    const parts = hasBacklog ? readers : 2 * readers
    const entries = shareOf(this.#entries, parts, SHARE_ENTRIES_MAX)
    const bytes = this.#countsBytes ? shareOf(this.#bytes, parts, SHARE_BYTES_MAX) : SHARE_BYTES_MAX
    this.#entries -= entries
    if (this.#countsBytes) this.#bytes -= bytes
    return { entries, bytes }
  }

  /** Returns the unused part of `share`. */
  settle(share: CreditShare, entries: number, bytes: number): void {
    this.#entries += share.entries - entries
    if (this.#countsBytes) this.#bytes += share.bytes - bytes
  }
}

function shareOf(free: number, parts: number, most: number): number {
  return Math.max(1, Math.min(Math.floor(free / parts), most))
}
