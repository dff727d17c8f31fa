// The rules for entries of the first release, which had no cluster versions (docs/upgrading.md).
//
// Later builds changed some commands and still wrote level 1. But they put a limit for replies into each header, where
// the first release wrote 0, so their entries can be told apart. An entry of the first release is applied at level 0:
//
//   SPOP and SRANDMEMBER   draw their members one by one (set/commands/members-picked.ts)
//   SMOVE                  looks up its target also if its source has another type (set/commands/members.ts)
//   pops and group reads   have no limit on their replies
//   producers              have other limits (producers/sessions.ts)
//
// Only old logs have such entries: nodes of that release cannot connect to later ones.

import { FIRST_LEVEL, type Level } from '../base/level.ts'
import { payloadLevel, payloadReplyBytes } from '../base/payload.ts'

export const FIRST_RELEASE_LEVEL: Level = 0

/** @param knowsSlots the shard does, so its cluster has left level 1 */
export function appliedLevel(payload: Buffer, knowsSlots: boolean): Level {
  const level = payloadLevel(payload)
  const isFirst = level === FIRST_LEVEL && payloadReplyBytes(payload) === 0 && !knowsSlots
  return isFirst ? FIRST_RELEASE_LEVEL : level
}
