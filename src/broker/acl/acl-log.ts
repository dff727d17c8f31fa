// Refused logins and commands, for ACL LOG.
//
// As in Redis, the same refusals of one user within a minute are one entry with a count. The newest entries are kept.

import type { Ms } from '../../base/types.ts'

const GROUPED_MS: Ms = 60_000
/** Longer keys, channels and names are cut. They are bytes of anybody who can connect. */
const NAME_MAX = 256

/** What was refused, and to whom. */
export type AclLogEvent = {
  readonly reason: 'auth' | 'command' | 'key' | 'channel'
  /** Between MULTI and EXEC, in a script, or neither. */
  readonly context: 'toplevel' | 'multi' | 'lua'
  /** The command, the key or the channel. One character for each byte, as in `username`. */
  readonly object: string
  readonly username: string
}

export type AclLogEntry = AclLogEvent & {
  readonly id: number
  count: number
  /** Unix ms of the first and the last refusal. */
  readonly createdAt: Ms
  at: Ms
  /** The client of the last refusal, as in CLIENT LIST. */
  client: string
}

export class AclLog {
  /** Newest first. */
  #entries: AclLogEntry[] = []
  #nextId = 0
  #lengthMax: number

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax
  }

  /** Entries beyond it go with the next refusal, as in Redis. */
  set lengthMax(value: number) {
    this.#lengthMax = value
  }

  /**
   * @param at     Unix ms
   * @param client describes the client. Not asked for each of the refusals that one transaction may bring
   */
  add(denial: AclLogEvent, at: Ms, client: () => string): void {
    const object = cut(denial.object)
    const username = cut(denial.username)
    const { reason, context } = denial
    const i = this.#entries.findIndex(
      other =>
        other.reason === reason &&
        other.context === context &&
        other.object === object &&
        other.username === username &&
        at - other.at <= GROUPED_MS,
    )
    const known = i < 0 ? undefined : this.#entries.splice(i, 1)[0]
    const entry = known ?? {
      ...{ reason, context, object, username },
      ...{ id: this.#nextId, count: 0, createdAt: at, at, client: '' },
    }
    if (known === undefined) this.#nextId += 1
    if (entry.count === 0 || entry.at !== at) entry.client = client()
    entry.count += 1
    entry.at = at
    this.#entries.unshift(entry)
    if (this.#entries.length > this.#lengthMax) this.#entries.length = this.#lengthMax
  }

  newest(count: number): readonly AclLogEntry[] {
    return this.#entries.slice(0, count)
  }

  reset(): void {
    this.#entries = []
  }
}

/** A part of a long string would keep the whole string in memory. */
function cut(name: string): string {
  return name.length <= NAME_MAX
    ? name
    : Buffer.from(name.slice(0, NAME_MAX), 'latin1').toString('latin1')
}
