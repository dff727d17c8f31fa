// The users of the cluster, as the meta shard stores them: rules by name.
//
// The state machine does not read the rules. A node changes them as Redis does (broker/acl) and proposes the result,
// together with the version from which it was made. If another change came first, nothing is done, and the node begins
// again. So a change takes effect once, however often it is proposed.

/** Users of a cluster. Every node keeps them all in memory. */
export const USERS_MAX = 10_000
/** Names and rules of all users. They are in every snapshot of the meta shard. */
export const USER_BYTES_MAX = 4 * 1024 * 1024
/** A selector takes a kilobyte of memory, however short its text is. It counts as so many bytes more. */
const SELECTOR_BYTES = 256

export type UserRow = {
  /** The user's name, with one character for each byte. */
  readonly name: string
  /** The user's rules as in ACL LIST, without the name. */
  readonly rules: string
  /** The version in which the user was made. A later user of the same name has another one. */
  readonly since: number
}

/** New rules by name; null removes the user. */
export type UserEdits = readonly (readonly [name: string, rules: string | null])[]

export type UserChange = {
  /** A random id, by which the node that proposes the change finds its outcome. */
  readonly id: string
  /** The version from which the change was made. */
  readonly base: number
  readonly edits: UserEdits
}

/** What became of a change. */
export type ChangeOutcome =
  /** The change is committed, and applied on this node. */
  | { readonly kind: 'done' }
  /** Another change came first, and this one has no effect. */
  | { readonly kind: 'outdated' }
  /** The change has no effect, for a reason that concerns its content. */
  | { readonly kind: 'refused'; readonly reason: string }
  /** There was no leader that could take it. */
  | { readonly kind: 'no-leader' }
  /** The change may take effect yet. */
  | { readonly kind: 'in-doubt' }

/** Another change came first. */
export const OUTDATED = 'the users have changed meanwhile'

/** Immutable: each change makes a new table. */
export class UserTable {
  /** Counts the changes. 0: there never was one. */
  readonly version: number
  /** Without the default user, unless somebody has changed it. */
  readonly rows: ReadonlyMap<string, UserRow>

  constructor(version: number, rows: readonly UserRow[]) {
    this.version = version
    this.rows = new Map(rows.map(row => [row.name, row]))
  }

  /** @returns the next table, or why the change is refused */
  change({ base, edits }: UserChange): UserTable | string {
    if (base !== this.version) return OUTDATED
    const version = this.version + 1
    const rows = new Map(this.rows)
    for (const [name, rules] of edits) {
      if (rules === null) rows.delete(name)
      else rows.set(name, { name, rules, since: rows.get(name)?.since ?? version })
    }
    // Users can be removed and narrowed even if there are too many of them.
    const grows = rows.size > this.rows.size || bytesOf(rows) > bytesOf(this.rows)
    if (grows && rows.size > USERS_MAX) return `there may be ${USERS_MAX} users`
    if (grows && bytesOf(rows) > USER_BYTES_MAX)
      return `names and rules of all users may have ${USER_BYTES_MAX} bytes`
    return new UserTable(version, [...rows.values()])
  }
}

export const NO_USERS = new UserTable(0, [])

function bytesOf(rows: ReadonlyMap<string, UserRow>): number {
  let bytes = 0
  for (const { name, rules } of rows.values())
    bytes += name.length + rules.length + (rules.split('(').length - 1) * SELECTOR_BYTES
  return bytes
}
