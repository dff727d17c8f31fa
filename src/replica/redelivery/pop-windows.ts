// The time after the reply to a pop in which its client may store the job (`cluster.redeliver_window_ms`).
//
// A window ends when its client sends the same command again, because a worker stores one job before it takes the next.
// Otherwise it ends after its time, with a linearizable read after all writes that were taken by then. So it stays open
// while the leader is cut off or hands over, and the worker's write cannot be committed.

import type { Argv } from '../../base/argv.ts'
import type { Timer } from '../../base/clock.ts'
import type { Pop } from '../../base/pop.ts'
import type { Index, Ms } from '../../base/types.ts'
import { afterProposed, type LinearizableReader } from '../after-proposed.ts'
import type { Host } from '../loop/host.ts'

type Window = {
  /** The entry of the pop. */
  readonly index: Index
  readonly client: object
  readonly pop: Pick<Pop, 'isRepeatedBy'>
  isOpen: boolean
  timer: Timer | null
}

export class PopWindows {
  readonly #host: Pick<Host, 'clock' | 'schedule'>
  readonly #reader: LinearizableReader<unknown>
  readonly #ms: Ms
  /** In the order of the log. Invariant: the first one is open. */
  #windows: Window[] = []
  /** The newest window of each client. */
  readonly #byClient = new Map<object, Window>()

  constructor(host: Pick<Host, 'clock' | 'schedule'>, reader: LinearizableReader<unknown>, ms: Ms) {
    this.#host = host
    this.#reader = reader
    this.#ms = ms
  }

  /** The entry of the oldest pop whose window is open; Infinity: none is. */
  get oldest(): Index {
    return this.#windows[0]?.index ?? Number.POSITIVE_INFINITY
  }

  /** A window of 0 ms ends at once. */
  open(index: Index, client: object, pop: Pop): void {
    if (this.#ms === 0) return
    const window: Window = { index, client, pop, isOpen: true, timer: null }
    // A late pop is answered after younger ones.
    this.#windows.splice(this.#windows.findLastIndex(other => other.index <= index) + 1, 0, window)
    this.#byClient.set(client, window)
    this.#wait(window)
  }

  /** `client` has sent the write `argv`. */
  onWrite(client: object, argv: Argv): void {
    if (this.#windows.length === 0) return
    const window = this.#byClient.get(client)
    if (window?.pop.isRepeatedBy(argv)) this.#end(window)
  }

  /** Forgets the open windows. The caller must send no mark for their pops. */
  abandon(): void {
    for (const window of this.#windows) this.#close(window)
    this.#windows = []
  }

  #wait(window: Window): void {
    window.timer = this.#host.clock.after(this.#ms, () =>
      afterProposed(this.#reader, isApplied => {
        if (!window.isOpen) return
        if (isApplied) this.#end(window)
        else this.#wait(window)
      }),
    )
  }

  #end(window: Window): void {
    this.#close(window)
    while (this.#windows[0]?.isOpen === false) this.#windows.shift()
    // The mark leaves at the end of a turn.
    this.#host.schedule()
  }

  #close(window: Window): void {
    window.isOpen = false
    window.timer?.cancel()
    if (this.#byClient.get(window.client) === window) this.#byClient.delete(window.client)
  }
}
