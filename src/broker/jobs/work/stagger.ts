// Keeps the places of a worker from becoming free all at once.
//
// Jobs of equal length that start together end together, round after round, and the job of another tenant waits for up
// to a whole round. So when most places of a full worker become free at once, half of them are filled a little later.
// The two halves then stay apart by themselves.

import type { Ms } from '../../../base/types.ts'
import type { LinkHost } from './link.ts'

/** Shorter rounds delay nobody much, and a pause would slow them down. */
const ROUND_MS_MIN: Ms = 50
const PAUSE_SHARE = 2 / 5
const PAUSE_MS_MAX: Ms = 40

export class Stagger {
  /** So many free places must not be filled yet. */
  heldBack = 0
  readonly #host: LinkHost
  /** When a delivery has filled the worker, in monotonic time; null: a place has become free since. */
  #fullSince: Ms | null = null

  constructor(host: LinkHost) {
    this.#host = host
  }

  noteFull(): void {
    this.#fullSince = this.#host.commands.ports.clock.monotonic()
  }

  /** To be called before `count` free places are filled. */
  noteFree(count: number): void {
    if (this.#fullSince === null) return
    const { commands, open } = this.#host
    const roundMs = commands.ports.clock.monotonic() - this.#fullSince
    this.#fullSince = null
    if (roundMs < ROUND_MS_MIN || count < open.concurrency * 0.75 || this.heldBack > 0) return
    this.heldBack = Math.floor(count / 2)
    commands.after(Math.min(roundMs * PAUSE_SHARE, PAUSE_MS_MAX), () => {
      this.heldBack = 0
      this.#host.proceed()
    })
  }
}
