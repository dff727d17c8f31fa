// The entries that a reader may take beyond the pace of replays, so that it gains on the producers of its streams.

import { getOrMake } from '../../base/get-or-make.ts'
import type { Ms } from '../../base/types.ts'
import type { Stream } from '../../machine/stream/stream.ts'

/** Entries that a reader may take for each one that is appended. */
const GAIN = 1.5
/** What is not used fades, or a slow reader could save up for a long burst. */
const HALF_LIFE_MS: Ms = 1_000
/** A reader that was away for longer begins anew. */
const AWAY_MS: Ms = 30_000
/** Of one stream. Beyond them the oldest begins anew. */
const READERS_MAX = 256

/** `left` is below 0 after a read that was larger. `added` is the stream's count of appends at `at`. */
type Allowance = { left: number; added: number; at: Ms }

export class CatchUp {
  readonly #allowances = new WeakMap<Stream, Map<string, Allowance>>()

  allows(streams: readonly Stream[], reader: string, now: Ms): boolean {
    return streams.reduce((sum, stream) => sum + this.#of(stream, reader, now).left, 0) >= 1
  }

  /** @param entries below 0: they are given back */
  take(streams: readonly Stream[], reader: string, entries: number, now: Ms): void {
    const all = streams.map(stream => this.#of(stream, reader, now))
    const left = all.reduce((sum, each) => sum + each.left, -entries)
    for (const allowance of all) allowance.left = left / all.length
  }

  #of(stream: Stream, reader: string, now: Ms): Allowance {
    const readers = getOrMake(this.#allowances, stream, () => new Map<string, Allowance>())
    const added = Number(stream.entriesAdded)
    const allowance = getOrMake(readers, reader, () => ({ left: 0, added, at: now }))
    if (readers.size > READERS_MAX) readers.delete(readers.keys().next().value as string)
    const { left, at } = allowance
    const kept = Math.min(left, left / 2 ** ((now - at) / HALF_LIFE_MS))
    allowance.left = now - at > AWAY_MS ? 0 : kept + GAIN * Math.max(0, added - allowance.added)
    allowance.added = added
    allowance.at = now
    return allowance
  }
}
