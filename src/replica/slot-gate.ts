// Which slots a replica takes commands for, and the stamp of its entries (docs/internals/slot-moves.md).
//
// A leader closes slots before it proposes their fence. So commands wait in the broker, in their order, and none stands
// in the log behind the fence. Closing is not replicated, and safety does not rest on it: the machine checks ownership
// when it applies an entry whose stamp is not its own.

import { slotOfKey } from '../base/slot.ts'
import type { Ranges, SlotOwnership } from '../base/slot-ownership.ts'
import type { Slot } from '../base/types.ts'

export class SlotGate {
  readonly #machine: { readonly ownership?: SlotOwnership }
  #closed: Ranges | null = null
  /** The epoch of the ownership as of `takeChange`; -1: the waiters must be checked again. */
  #checkedEpoch = -1

  /** @param machine one without ownership serves all slots */
  constructor(machine: { readonly ownership?: SlotOwnership }) {
    this.#machine = machine
  }

  /** Whether a new command for `slot` may be proposed or read now. */
  serves(slot: Slot): boolean {
    return this.owns(slot) && (this.#closed === null || !contains(this.#closed, slot))
  }

  /** Whether a waiter on `key` (latin1) may be proposed now. */
  servesKey(key: string): boolean {
    return (this.#isChecked && !this.isSwitching) || this.serves(slotOfKey(key))
  }

  /** Whether the applied state owns `slot`, and has not fenced it. */
  owns(slot: Slot): boolean {
    const { ownership } = this.#machine
    return ownership === undefined || ownership.stateOf(slot) === 'owned'
  }

  /** Whether the applied state has the keys of `slot`, so that it can serve a stale read. */
  has(slot: Slot): boolean {
    return this.owns(slot) || this.#machine.ownership?.stateOf(slot) === 'fenced'
  }

  /** Whether `slot` has arrived whole, or is owned already. */
  hasReceived(slot: Slot): boolean {
    const { ownership } = this.#machine
    if (ownership?.isKnown !== true) return false
    const state = ownership.stateOf(slot)
    return state === 'owned' || (state === 'importing' && ownership.importing?.phase === 'whole')
  }

  /** Whether the state says which slots it owns. Until then all slots count as owned. */
  get isKnown(): boolean {
    return this.#machine.ownership?.isKnown === true
  }

  /** Whether slots are closed, fenced, or about to be taken. */
  get isSwitching(): boolean {
    const { ownership } = this.#machine
    if (ownership === undefined) return false
    return (
      this.#closed !== null || ownership.fence !== null || ownership.importing?.phase === 'whole'
    )
  }

  /** See `SlotOwnership.epoch`. */
  get epoch(): number {
    return this.#machine.ownership?.epoch ?? 0
  }

  /** The stamp of a batch that begins now; 0: the machine has to check each command. */
  get stamp(): number {
    return this.#isChecked ? (this.#machine.ownership?.stamp ?? 0) : 0
  }

  get #isChecked(): boolean {
    return this.#checkedEpoch === this.epoch
  }

  close(ranges: Ranges): void {
    this.#closed = ranges
  }

  open(): void {
    this.#closed = null
  }

  /** Whether the ownership has changed since the last call. If so, the caller removes the waiters of lost slots. */
  takeChange(): boolean {
    if (this.#isChecked) return false
    this.#checkedEpoch = this.epoch
    return true
  }
}

function contains(ranges: Ranges, slot: Slot): boolean {
  return ranges.some(({ first, last }) => first <= slot && slot <= last)
}
