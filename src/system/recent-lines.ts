// The last lines of the log, kept in memory for `slotcast ctl bundle`.

/** Most lines that are kept; their size is bounded, too. Lines are rare, so a quiet node keeps days. */
const LINES_MAX = 2_000
const CHARACTERS_MAX = 512 * 1024

export class RecentLines {
  /** Oldest first. */
  readonly #lines: string[] = []
  #characters = 0

  /** @param line with its line break */
  add(line: string): void {
    // It would push out all other lines.
    if (line.length > CHARACTERS_MAX / 8) return
    this.#lines.push(line)
    this.#characters += line.length
    while (this.#lines.length > LINES_MAX || this.#characters > CHARACTERS_MAX)
      this.#characters -= this.#lines.shift()?.length ?? 0
  }

  get text(): string {
    return this.#lines.join('')
  }
}
