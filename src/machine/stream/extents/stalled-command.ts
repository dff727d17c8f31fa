// A command of an entry that waits for the disk before it begins. The state is that after the command before it.

import type { Wait } from '../../../base/wait.ts'
import { PausedCommand } from '../../paused-command.ts'
import type { Reply } from '../../replies/reply.ts'
import type { Extent } from './extent.ts'
import type { ExtentTable } from './extent-table.ts'
import { Fetch } from './fetch.ts'

/** Each attempt pins more, and the state stands still, so few are needed. After so many it reads at once. */
const ATTEMPTS_MAX = 64

export type Steps = {
  /** Asks for what `run` will read, and changes nothing. */
  readonly forecast: () => void
  /** Whether it makes an extent, so that it waits while too many are not written. */
  readonly addsExtent?: boolean
  /** It changes nothing, so it answers with an error if a block is lost. */
  readonly isOptional?: boolean
  readonly run: () => Reply | Wait
}

export class StalledCommand extends PausedCommand {
  readonly #table: ExtentTable
  readonly #fetch: Fetch
  readonly #steps: Steps

  /** @param fetch has had its first attempt */
  constructor(table: ExtentTable, fetch: Fetch, steps: Steps) {
    super()
    this.#table = table
    this.#fetch = fetch
    this.#steps = steps
  }

  /** Runs the command if it need not wait. */
  static begin(table: ExtentTable, steps: Steps): Reply | Wait | StalledCommand {
    const fetch = new Fetch(table.cache, steps.isOptional !== true)
    table.attempt(fetch, steps.forecast)
    if (fetch.isLacking || isHeld(table, steps)) return new StalledCommand(table, fetch, steps)
    try {
      return steps.run()
    } finally {
      if (!fetch.isEmpty) fetch.release()
    }
  }

  get isReady(): boolean {
    return this.#fetch.isReady && !isHeld(this.#table, this.#steps)
  }

  /** See `Fetch.lost`. */
  get lost(): Extent | null {
    return this.#fetch.lost
  }

  resume(isUrgent: boolean): boolean {
    const fetch = this.#fetch
    if (!isUrgent) {
      if (!this.isReady) return false
      fetch.begin()
      this.#table.attempt(fetch, this.#steps.forecast)
      if (fetch.isLacking && (fetch.attempts < ATTEMPTS_MAX || !fetch.isLoading)) return false
    }
    const outcome = this.#steps.run()
    fetch.release()
    return this.end(outcome)
  }

  abandon(): void {
    this.#fetch.release()
  }
}

function isHeld({ files }: ExtentTable, { addsExtent }: Steps): boolean {
  return addsExtent === true && files?.isBacklogged() === true
}
