// Which keys of the source come along, and into which database: `--skip-keys` and `--db`.

import { DATABASE_COUNT } from '../base/database.ts'
import { OperationalError } from '../base/errors.ts'
import { Glob, readGlob } from '../machine/glob.ts'

export type SelectionFlags = {
  /** Each as `3:0`, or several with commas. */
  readonly db?: readonly string[]
  /** Patterns as in KEYS. */
  readonly skipKeys?: readonly string[]
}

export class Selection {
  readonly #databases = new Map<number, number>()
  readonly #skipped: readonly Glob[]

  /** @throws OperationalError CONFIG */
  constructor({ db = [], skipKeys = [] }: SelectionFlags = {}) {
    for (const pair of db.flatMap(text => text.split(','))) {
      const [, from, to] = /^\s*(\d{1,9}):(\d{1,9})\s*$/.exec(pair)?.map(Number) ?? []
      if (from === undefined || to === undefined)
        refuse(`--db needs two numbers, as in 3:0, not ${JSON.stringify(pair)}`)
      if (to >= DATABASE_COUNT)
        refuse(`--db ${from}:${to}: the databases of Slotcast are 0 to ${DATABASE_COUNT - 1}`)
      if ((this.#databases.get(from) ?? to) !== to) refuse(`--db names database ${from} twice`)
      this.#databases.set(from, to)
    }
    this.#skipped = skipKeys.map(pattern => {
      const glob = readGlob(Buffer.from(pattern).latin1Slice())
      return glob instanceof Glob ? glob : refuse('--skip-keys: the pattern is too long')
    })
  }

  get skipsAny(): boolean {
    return this.#skipped.length > 0
  }

  /** The target's database for the source's `database`. */
  databaseOf(database: number): number {
    return this.#databases.get(database) ?? database
  }

  /** Whether another database of the source goes into the same one as `database`. */
  isShared(database: number): boolean {
    const target = this.databaseOf(database)
    return [target, ...this.#databases.keys()].some(
      other => other !== database && this.databaseOf(other) === target,
    )
  }

  skips(key: Buffer): boolean {
    if (this.#skipped.length === 0) return false
    const text = key.latin1Slice()
    return this.#skipped.some(glob => glob.matches(text))
  }
}

function refuse(text: string): never {
  throw new OperationalError('CONFIG', text)
}
