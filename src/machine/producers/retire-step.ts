// The step by which a leader sets the shard's budget for producers and retires the silent ones, from RECLAIM_LEVEL on.
//
//   SLOTCAST.RETIRE bytes
//
// No table of commands has its name, so no client can send it. It does only what is due at the time of its entry, so it
// may come late or twice.

import { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import type { Ownership } from '../moves/ownership.ts'
import { OK, type Reply } from '../replies/reply.ts'
import { BUDGET_BYTES_MAX, BUDGET_BYTES_MIN } from './budget.ts'

const NAME = 'SLOTCAST.RETIRE'
/** Tombstone rows that one step makes, in a few milliseconds. */
const ROWS_MAX = 1_000

function within(bytes: number): number {
  return Math.min(Math.max(Math.floor(bytes) || 0, BUDGET_BYTES_MIN), BUDGET_BYTES_MAX)
}

/**
 * The step that a leader should propose now, or null.
 *
 * @param share the memory that the nodes can spare for the shard
 */
export function dueRetireStep(shard: Ownership, share: () => number, now: Ms): Argv | null {
  const used = shard.allSessions.filter(sessions => sessions.memoryBytes > 0)
  if (used.length === 0) return null
  const budget = within(share())
  const isDue = used.some(sessions => sessions.budget !== budget || sessions.hasToRetire(now))
  return isDue ? Argv.of(NAME, String(budget)) : null
}

/** @returns null: `argv` is no such step */
export function applyRetireStep(shard: Ownership, argv: Argv, now: Ms): Reply | null {
  if (argv.count !== 2 || !argv.is(0, NAME)) return null
  // A ledger that a wrong clock has stamped would never be merged.
  for (const ledger of shard.ledgers.all)
    if (ledger.takenAt > now + limits.futureMsMax) ledger.takenAt = now
  let left = ROWS_MAX
  for (const sessions of shard.allSessions) {
    sessions.setBudget(within(Number(argv.latin1(1))))
    left -= sessions.retire(now, left)
  }
  return OK
}
