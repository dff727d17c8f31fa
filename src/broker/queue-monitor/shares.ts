// A share is the sum over those partitions of a queue that one node leads.
//
// No node knows where the whole queue belongs in a page. So a part has all its shares, and the asked node adds them up
// before it sorts and cuts.

import { NameRoom, type PartContext } from './report.ts'

/** Of one kind in one part, since a part is written in one piece. */
const SHARES_MAX = 2_000
export const SHARE_UNITS = 100

export type ShareKind<S> = {
  /** Equal for the shares of one whole. */
  idOf(share: S): string
  /** The names in a share that are not in its ID. */
  namesOf?(share: S): readonly (string | null)[]
  add(a: S, b: S): S
}

export function addUp<S>({ idOf, add }: ShareKind<S>, shares: readonly S[]): S[] {
  return Array.from(Map.groupBy(shares, idOf).values(), own => own.reduce(add))
}

/** The shares of one part. If they do not fit, the report names the node as missing. */
export class Shares<S> {
  readonly #kind: ShareKind<S>
  readonly #partContext: PartContext
  readonly #byId = new Map<string, S>()

  constructor(kind: ShareKind<S>, partContext: PartContext) {
    this.#kind = kind
    this.#partContext = partContext
  }

  add(share: S): void {
    const id = this.#kind.idOf(share)
    const known = this.#byId.get(id)
    if (known !== undefined) this.#byId.set(id, this.#kind.add(known, share))
    else if (this.#byId.size < SHARES_MAX) this.#byId.set(id, share)
    else this.#partContext.markPartial()
  }

  all(): S[] {
    const room = new NameRoom()
    const fitting = [...this.#byId].filter(([id, share]) =>
      room.take(id, this.#kind.namesOf?.(share).join('')),
    )
    if (fitting.length < this.#byId.size) this.#partContext.markPartial()
    return fitting.map(([, share]) => share)
  }
}
