// The slot of a command in a log entry. In a cluster all keys of a command or a transaction have the same one.

import { Argv } from '../../base/argv.ts'
import { bareKey, parseMarked } from '../../base/database.ts'
import { AGAIN_MARK } from '../../base/payload.ts'
import { slotOf, slotOfKey } from '../../base/slot.ts'
import { readTransaction, TRANSACTION_MARK } from '../../base/transaction.ts'
import type { Slot } from '../../base/types.ts'
import { type CommandSpec, isError } from '../command.ts'
import { machineTable } from '../commands/table.ts'
import { expireDueKeys } from '../keys/commands/active-expire.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import { keysOf, soleKey } from '../keys-of.ts'

/** In place of a slot: the command changes all of them. */
export const EVERY_SLOT = -2

const scratch = new Argv()

/** @returns the slot, NO_SLOT or EVERY_SLOT. The removal of expired keys has NO_SLOT: it checks each key itself */
export function slotOfCommand(spec: CommandSpec, argv: Argv): Slot {
  if (spec === expireDueKeys) return NO_SLOT
  const word = soleKey(spec) || keysOf(spec, argv)[0]
  if (word !== undefined) return slotOf(argv.buffer, argv.from(word), argv.to(word))
  return spec.name === 'flushall' || spec.name === 'flushdb' ? EVERY_SLOT : NO_SLOT
}

/** The same for the command or transaction that begins at `position`, after the mark of its producer. */
export function slotAt(bytes: Buffer, position: number): Slot {
  if (bytes[position] !== TRANSACTION_MARK)
    return firstSlot(bytes, bytes[position] === AGAIN_MARK ? position + 1 : position, 1)
  const { watches, start, count } = readTransaction(bytes, position)
  const [watched] = watches
  return watched === undefined ? firstSlot(bytes, start, count) : slotOfKey(bareKey(watched.key))
}

/** The slot of the first of `count` commands that has one. */
function firstSlot(bytes: Buffer, from: number, count: number): Slot {
  let slot = NO_SLOT
  for (let at = from, left = count; left > 0 && slot === NO_SLOT; left -= 1) {
    at = parseMarked(scratch, bytes, at, bytes.length)
    if (at <= 0 || scratch.count === 0) break
    const spec = machineTable.find(scratch)
    if (!isError(spec)) slot = slotOfCommand(spec, scratch)
  }
  return slot
}
