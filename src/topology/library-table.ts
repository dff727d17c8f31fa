// The libraries of functions, as the meta shard stores them (docs/internals/decisions/0037).
//
// The state machine runs no Lua. A node loads a library and proposes the result, together with the version from which
// it was made. So a change takes effect once, however often it is proposed.

/** All libraries as JSON. Every node keeps them in memory, and they are in every snapshot of the meta shard. */
export const LIBRARIES_BYTES_MAX = 8 * 1024 * 1024
export const LIBRARIES_MAX = 1_000

/** Texts have one character for each byte. */
export type FunctionRow = {
  readonly name: string
  readonly description: string | null
  readonly flags: readonly string[]
}

export type LibraryRow = {
  readonly name: string
  /** In base64. */
  readonly code: string
  readonly functions: readonly FunctionRow[]
}

export type LibraryEdits = {
  readonly removed: readonly string[]
  /** Each replaces the library of its name. */
  readonly added: readonly LibraryRow[]
}

export type LibraryChange = LibraryEdits & {
  /** A random id, by which the node that proposes the change finds its outcome. */
  readonly id: string
  /** The version from which the change was made. */
  readonly base: number
}

export const LIBRARIES_OUTDATED = 'the libraries have changed meanwhile'

/** Immutable: each change makes a new table. */
export class LibraryTable {
  /** Counts the changes. 0: there never was one. */
  readonly version: number
  /** The id of the last change. */
  readonly lastId: string
  readonly rows: ReadonlyMap<string, LibraryRow>

  constructor(version: number, lastId: string, rows: readonly LibraryRow[]) {
    this.version = version
    this.lastId = lastId
    this.rows = new Map(rows.map(row => [row.name, row]))
  }

  /** @returns the next table, or why the change is refused */
  change({ id, base, removed, added }: LibraryChange): LibraryTable | string {
    if (base !== this.version) return LIBRARIES_OUTDATED
    const gone = new Set([...removed, ...added.map(({ name }) => name)])
    const rows = [...this.rows.values()].filter(({ name }) => !gone.has(name)).concat(added)
    if (rows.length > LIBRARIES_MAX) return `there may be at most ${LIBRARIES_MAX} libraries`
    const names = new Set<string>()
    let bytes = 0
    for (const row of rows) {
      bytes += JSON.stringify(row).length
      if (bytes > LIBRARIES_BYTES_MAX)
        return `all libraries together may take at most ${LIBRARIES_BYTES_MAX} bytes`
      for (const { name } of row.functions) {
        if (names.has(name.toLowerCase())) return `Function ${name} already exists`
        names.add(name.toLowerCase())
      }
    }
    return new LibraryTable(this.version + 1, id, rows)
  }
}

export const NO_LIBRARIES = new LibraryTable(0, '', [])
