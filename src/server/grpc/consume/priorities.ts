// Which streams of a Consume call may be read, if their priorities differ.
//
// A stream is not read while one with a higher priority may have a backlog. A read that waits does not tell whether
// there is one. So such a stream is first read without waiting, until a read returns less than it was allowed to.

/** A stream of a call. */
export type PrioritizedStream = {
  readonly priority: number
  /** Its last read found all that there was. */
  isDrained: boolean
}

export class Priorities {
  readonly #streams = new Set<PrioritizedStream>()
  #lowest = 0
  /** The streams whose priority is above the lowest. In most calls there are none. */
  #higher: PrioritizedStream[] = []

  add(stream: PrioritizedStream): void {
    this.#streams.add(stream)
    if (stream.priority !== this.#lowest || this.#streams.size === 1) this.#sort()
  }

  delete(stream: PrioritizedStream): void {
    this.#streams.delete(stream)
    if (this.#higher.length > 0) this.#sort()
  }

  /** The lowest priority that may be read now. */
  get floor(): number {
    let floor = this.#lowest
    for (const { priority, isDrained } of this.#higher)
      if (!isDrained && priority > floor) floor = priority
    return floor
  }

  /** Whether the next read of `stream` may wait for entries. Otherwise other streams need its result. */
  mayWait({ priority, isDrained }: PrioritizedStream): boolean {
    return isDrained || priority === this.#lowest
  }

  #sort(): void {
    const streams = [...this.#streams]
    this.#lowest = streams.reduce((lowest, { priority }) => Math.min(lowest, priority), Infinity)
    this.#higher = streams.filter(({ priority }) => priority > this.#lowest)
  }
}
