// Which slots a shard serves, the move that it takes part in, and the producer sessions of its slots.
//
// All but the export is replicated state. The steps in steps.ts change it.

import { STAMP_MAX } from '../../base/payload.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Fence, Ranges, SlotOwnership, SlotState } from '../../base/slot-ownership.ts'
import type { Index, Slot } from '../../base/types.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { ProducerSessions } from '../producers/sessions.ts'
import { type ErrorReply, fail } from '../replies/reply.ts'
import { EVERY_SLOT } from './command-slot.ts'
import type { Exporter, ExportSource } from './exporter.ts'
import type { Importer } from './importer.ts'
import { Ledgers } from './ledgers.ts'

// The outcomes of commands that were not executed. The replica knows them by identity.
export const slotHeld = fail('TRYAGAIN the slot is moving to another shard')
export const slotMoved = fail('TRYAGAIN the slot belongs to another shard')

export class Ownership implements SlotOwnership, ExportSource {
  readonly keyspace: Keyspace
  epoch = 0
  lastMove = 0
  fence: Fence | null = null
  importing: Importer | null = null
  /** For the slots that have no ledger. */
  sessions = new ProducerSessions()
  ledgers = new Ledgers()
  exporter: Exporter | null = null

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace
    // Sparing the moving keys would take time for each of them, so the copy begins again.
    keyspace.onClear = () => {
      this.exporter?.fail('all keys of the source were removed')
      if (this.importing !== null && this.importing.fills > 0) this.importing.phase = 'broken'
    }
  }

  get isKnown(): boolean {
    return this.epoch > 0
  }

  get stamp(): number {
    return this.isKnown && !this.#awaitsDecision ? 1 + (this.epoch % STAMP_MAX) : 0
  }

  /** Whether the meta shard may commit the move at any moment: then its keys must stay as they are. */
  get #awaitsDecision(): boolean {
    return this.fence !== null || this.importing?.phase === 'whole'
  }

  get ranges(): Ranges {
    return this.keyspace.states.visible
  }

  get hasLeftovers(): boolean {
    return this.keyspace.states.hidden.some(slot => this.isLeftover(slot))
  }

  /** Whether the keys of `slot` are to be swept. */
  isLeftover(slot: Slot): boolean {
    const state = this.stateOf(slot)
    return state === 'leaving' || (state === 'importing' && this.importing?.phase === 'sweeping')
  }

  stateOf(slot: Slot): SlotState {
    return this.keyspace.states.of(slot)
  }

  /** Whether each command of an entry with `stamp` must be checked by `refusal`. */
  mustCheck(stamp: number): boolean {
    return this.isKnown && (stamp === 0 || stamp !== this.stamp)
  }

  /** @param slot as `slotAt` returns it. @returns null: the command may run */
  refusal(slot: Slot): ErrorReply | null {
    if (slot === NO_SLOT) return null
    if (slot === EVERY_SLOT) return this.#awaitsDecision ? slotHeld : null
    const state = this.stateOf(slot)
    if (state === 'owned') return null
    return state === 'fenced' || state === 'importing' ? slotHeld : slotMoved
  }

  /** The shard's own sessions, and those of its ledgers. */
  get allSessions(): readonly ProducerSessions[] {
    return [this.sessions, ...this.ledgers.all.map(({ sessions }) => sessions)]
  }

  sessionsOf(slot: Slot): ProducerSessions {
    return this.ledgers.of(slot)?.sessions ?? this.sessions
  }

  /** Whether the slot of `key` was taken after entry `index`, as long as it has its ledger. */
  isTakenAfter(key: string, index: Index): boolean {
    return this.ledgers.all.length > 0 && (this.ledgers.of(slotOfKey(key))?.takenBy ?? 0) > index
  }

  /** Takes over the state of `other`, a restored snapshot, with its keys. */
  become(other: Ownership): void {
    this.exporter?.fail('a snapshot replaced the state of the donor')
    this.keyspace.become(other.keyspace)
    this.epoch = other.epoch
    this.lastMove = other.lastMove
    this.fence = other.fence
    this.importing = other.importing
    this.sessions = other.sessions
    this.ledgers = other.ledgers
  }
}
