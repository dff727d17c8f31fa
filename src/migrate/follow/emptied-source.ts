// Keeps a new copy from wiping the target when the source has lost its keys: the target may hold the only copy.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { Refused } from '../../base/errors.ts'
import { counted } from '../../base/readable.ts'
import { inspectTarget, type Load } from '../../load/load.ts'
import { TURN_BYTES } from '../import/load-file.ts'
import type { RdbFile } from '../rdb/file.ts'
import { RdbScanner } from '../rdb/scanner.ts'
import { Selection } from '../selection.ts'
import type { FollowedPrimary } from './followed-primary.ts'
import type { History } from './history.ts'

/** @param file the RDB with which the history begins @throws Refused */
export async function refuseIfEmptied(
  load: Load,
  { name, primary }: FollowedPrimary,
  { start, formerReplid }: History,
  file: RdbFile,
  selection: Selection,
): Promise<void> {
  const positions = load.positionsOf(name).filter(position => position !== undefined)
  if (positions.some(position => position.replid === start.replid)) return
  const isAlone = primary.slots === null
  if (!isAlone && positions.length === 0) return
  const { keys } = await inspectTarget(load.target)
  // Clients write to a restarted server before it is copied, so a few keys prove nothing. But a new primary may just be
  // behind, and in a cluster a primary's share of the keys is not known.
  const isBranch = positions.some(position => position.replid === formerReplid)
  const wanted = isAlone && !isBranch ? Math.ceil(keys / 2) : Math.min(keys, 1)
  // A cache that fills again must not hide the loss. Without positions, the target's keys are those of other flags.
  const found = await countKeys(file, wanted, positions.length > 0 ? selection : new Selection())
  if (found >= wanted) return
  throw new Refused(
    [
      `${primary.address} has come back with another history and ${counted(found, 'key')}. The target has ${counted(keys, 'key')}, perhaps the only copy, and stays as it is.`,
      'To keep them, without the writes that had not arrived, run `slotcast ctl load end`.',
      'To copy the source as it is now, run `slotcast migrate abort`, and `follow` again.',
    ].join('\n  '),
  )
}

async function countKeys(file: RdbFile, max: number, selection: Selection): Promise<number> {
  const scanner = new RdbScanner(file)
  let count = 0
  for (let turnAt = TURN_BYTES; count < max;) {
    const item = scanner.next()
    if (item === null) break
    if (item.kind === 'key' && selection.includes(item.database) && !selection.skips(item.key))
      count += 1
    if (scanner.offset < turnAt) continue
    await nextTurn()
    turnAt = scanner.offset + TURN_BYTES
  }
  return count
}
