// Collects whether the nodes of a local cluster are ready, and tells the user what a slow start waits for.

/** Time before the first line. Most clusters are ready sooner. */
const FIRST_LINE_MS = 3000
/** Time between two lines. */
const PAUSE_MS = 2000

/** Message from a node to its supervisor: why it is not ready, or null once it is. */
export type NodeReport = {
  readonly waitsFor: string | null
  /** About its configuration, for the user. */
  readonly warnings?: readonly string[]
}

export class Readiness {
  /** Why each node is not ready, by name. Null: it is ready. */
  readonly #reasons: Map<string, string | null>
  readonly #say: (line: string) => void
  readonly #reached: (seconds: string) => void
  #since = 0
  #timer: NodeJS.Timeout | null = null
  #said = ''
  #wasReached = false

  /** @param reached called once, when all nodes are ready, with the seconds since the start */
  constructor(
    names: readonly string[],
    say: (line: string) => void,
    reached: (seconds: string) => void,
  ) {
    this.#reasons = new Map(names.map(name => [name, 'starting']))
    this.#say = say
    this.#reached = reached
  }

  /** Whether all nodes have been ready at the same time. */
  get wasReached(): boolean {
    return this.#wasReached
  }

  begin(): void {
    this.#since = performance.now()
    this.#timer = setTimeout(() => this.#printWaiting(), FIRST_LINE_MS)
  }

  onReport(name: string, reason: string | null): void {
    this.#reasons.set(name, reason)
    if (this.#wasReached || [...this.#reasons.values()].some(each => each !== null)) return
    this.#wasReached = true
    this.end()
    this.#reached(this.#seconds())
  }

  end(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  /** Prints the reasons, if they have changed. */
  #printWaiting(): void {
    const nodes = new Map<string, string[]>()
    for (const [name, reason] of this.#reasons) {
      if (reason !== null) nodes.set(reason, [...(nodes.get(reason) ?? []), name])
    }
    const reasons = [...nodes].map(([reason, names]) => `${names.join(', ')}: ${reason}`).join('; ')
    if (reasons !== this.#said) this.#say(`not ready after ${this.#seconds()} s: ${reasons}`)
    this.#said = reasons
    this.#timer = setTimeout(() => this.#printWaiting(), PAUSE_MS)
  }

  #seconds(): string {
    return ((performance.now() - this.#since) / 1000).toFixed(1)
  }
}
