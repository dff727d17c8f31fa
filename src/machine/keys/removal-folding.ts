// The step by which a leader folds old removals of keys into one index (removals.ts), from RECLAIM_LEVEL on.
//
//   SLOTCAST.FOLD index
//
// No table of commands has its name, so no client can send it. Folding is always safe, so it may come late or twice.

import { Argv } from '../../base/argv.ts'
import type { Index, Ms } from '../../base/types.ts'
import { OK, type Reply } from '../replies/reply.ts'
import type { Keyspace } from './keyspace.ts'

const NAME = 'SLOTCAST.FOLD'
/** A transaction that has watched a missing key for longer may be aborted needlessly. */
export const REMOVALS_KEPT_MS: Ms = 60 * 60_000

/** Decides when a leader proposes the step. Removals have no times, so it notes which entry was the last one when. */
export class RemovalFolding {
  readonly #keyspace: Keyspace
  #mark: { readonly index: Index; readonly at: Ms } | null = null

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
  }

  /** @param index of the last applied entry. @returns the step that is due, or null */
  next(index: Index, now: Ms): Argv | null {
    const mark = this.#mark
    if (mark !== null && Math.abs(now - mark.at) < REMOVALS_KEPT_MS) return null
    this.#mark = { index, at: now }
    if (mark === null || now < mark.at) return null
    const isDue = this.#keyspace.databases.some(({ history }) =>
      history.removals.hasUntil(mark.index),
    )
    return isDue ? Argv.of(NAME, String(mark.index)) : null
  }
}

/** @returns null: `argv` is no such step */
export function applyFoldStep(keyspace: Keyspace, argv: Argv): Reply | null {
  if (argv.count !== 2 || !argv.is(0, NAME)) return null
  keyspace.shared.savepoint?.release()
  for (const { history } of keyspace.databases) history.removals.fold(Number(argv.latin1(1)))
  return OK
}
