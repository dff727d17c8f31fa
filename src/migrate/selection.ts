// Which keys of the source come along, and into which database: `--only-db`, `--skip-keys` and `--db`.

import { DATABASE_COUNT } from '../base/database.ts'
import { OperationalError } from '../base/errors.ts'
import { queueOfKey } from '../base/partitions.ts'
import { Glob, readGlob } from '../machine/glob.ts'

export type SelectionFlags = {
  /** Each as `3:0`, or several with commas. */
  readonly db?: readonly string[]
  /** Databases of the source, each as `10`, or several with commas. None: all. */
  readonly onlyDb?: readonly string[]
  /** Patterns as in KEYS. The name of a partitioned queue stands for all its keys. */
  readonly skipKeys?: readonly string[]
}

export class Selection {
  /** Empty: all databases come along. */
  readonly only = new Set<number>()
  readonly #databases = new Map<number, number>()
  readonly #skipped: readonly Glob[]

  /** @throws OperationalError CONFIG */
  constructor({ db = [], onlyDb = [], skipKeys = [] }: SelectionFlags = {}) {
    for (const number of onlyDb.flatMap(text => text.split(','))) {
      if (!/^\s*\d{1,9}\s*$/.test(number))
        refuse(`--only-db needs numbers, as in 10 or 0,3, not ${JSON.stringify(number)}`)
      this.only.add(Number(number))
    }
    for (const pair of db.flatMap(text => text.split(','))) {
      const [, from, to] = /^\s*(\d{1,9}):(\d{1,9})\s*$/.exec(pair)?.map(Number) ?? []
      if (from === undefined || to === undefined)
        refuse(
          `--db needs two numbers, as in 3:0, not ${JSON.stringify(pair)}; --only-db chooses databases`,
        )
      if (to >= DATABASE_COUNT)
        refuse(`--db ${from}:${to}: the databases of Slotcast are 0 to ${DATABASE_COUNT - 1}`)
      if ((this.#databases.get(from) ?? to) !== to) refuse(`--db names database ${from} twice`)
      if (!this.includes(from)) refuse(`--db names database ${from}, which --only-db leaves out`)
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

  includes(database: number): boolean {
    return this.only.size === 0 || this.only.has(database)
  }

  /** The target's database for the source's `database`. */
  databaseOf(database: number): number {
    return this.#databases.get(database) ?? database
  }

  /** Whether another database of the source goes into the same one as `database`. */
  isShared(database: number): boolean {
    const target = this.databaseOf(database)
    return [target, ...this.#databases.keys()].some(
      other => other !== database && this.includes(other) && this.databaseOf(other) === target,
    )
  }

  skips(key: Buffer): boolean {
    if (this.#skipped.length === 0) return false
    const text = key.latin1Slice()
    const queue = queueOfKey(text)
    return this.#skipped.some(glob => glob.matches(text) || (queue !== null && glob.matches(queue)))
  }
}

function refuse(text: string): never {
  throw new OperationalError('CONFIG', text)
}
