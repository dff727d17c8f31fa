// What a running test file has said and done so far.

/** Lines kept of what a file prints: the newest. */
const SAID_MAX = 200

export class TestFile {
  readonly path: string
  /** What it printed, and what the runner said about it. */
  readonly said: string[] = []
  /** The names of the test that is reported and of those around it, from the outermost. */
  readonly names: string[] = []
  /** The test that began last. */
  current = ''
  passed = 0
  failed = 0
  skipped = 0
  /** Whether it reported that all of its tests have ended. */
  finished = false

  constructor(path: string) {
    this.path = path
  }

  say(text: string): void {
    this.said.push(...text.replace(/\n$/, '').split('\n'))
    if (this.said.length > SAID_MAX) this.said.splice(0, this.said.length - SAID_MAX)
  }
}
