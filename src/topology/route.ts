// Finds the slot of a command's keys, and the leader of a slot.
//
// Every command passes here, so results are plain numbers: a slot is positive or zero, an error is negative.

import type { Argv } from '../base/argv.ts'
import { slotOf } from '../base/slot.ts'
import type { Slot } from '../base/types.ts'

/** The command names no key. */
export const NO_KEYS = -1
/** A command's keys belong to different slots. */
export const CROSS_SLOT = -2

/** The slot of the key in argument `i`. */
export function slotOfWord(argv: Argv, i: number): Slot {
  return slotOf(argv.buffer, argv.from(i), argv.to(i))
}

/** The common slot of the keys at the positions `args`, or an error. */
export function commonSlot(argv: Argv, args: readonly number[]): number {
  let common: number = NO_KEYS
  for (const word of args) {
    const slot = slotOfWord(argv, word)
    if (common === NO_KEYS) common = slot
    else if (common !== slot) return CROSS_SLOT
  }
  return common
}

/** The one slot of keys of which some have slot `a` and others slot `b`, or NO_KEYS, or CROSS_SLOT. */
export function joinSlots(a: number, b: number): number {
  if (a === NO_KEYS || a === b) return b
  return b === NO_KEYS ? a : CROSS_SLOT
}

/**
 * Which of a node's servers a client is connected to; `admin` is HTTP, and commands that another node has forwarded.
 * Redirects name the same server of another node. Logs call it `door`.
 */
export type ClientProtocol = 'resp' | 'grpc' | 'admin'
