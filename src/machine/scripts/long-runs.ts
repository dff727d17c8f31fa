// The scripts of a node that are paused, and the memory that they hold.

/** Scripts that are remembered as long. Beyond it all are forgotten. */
const KNOWN_MAX = 256

/** No result depends on it: it only decides when a run goes on, and in which module it begins. */
export class LongRuns {
  /** Bytes by run, the oldest first. */
  readonly #open = new Map<object, number>()
  /** By SHA-1: the scripts whose last run was long. */
  readonly #known = new Set<string>()

  /** Number of runs that are under way. */
  get size(): number {
    return this.#open.size
  }

  isKnown(sha: string): boolean {
    return this.#known.size > 0 && this.#known.has(sha)
  }

  note(sha: string, isLong: boolean): void {
    if (this.#known.size >= KNOWN_MAX) this.#known.clear()
    if (isLong) this.#known.add(sha)
    else this.#known.delete(sha)
  }

  hold(run: object, bytes: number): void {
    this.#open.set(run, bytes)
  }

  end(run: object): void {
    this.#open.delete(run)
  }

  /** Each shard may have a run. While they hold more than `bytesMax` together, only the oldest goes on. */
  mustWait(run: object, bytesMax: number): boolean {
    let bytes = 0
    for (const held of this.#open.values()) bytes += held
    return bytes > bytesMax && this.#open.has(run) && this.#open.keys().next().value !== run
  }
}
