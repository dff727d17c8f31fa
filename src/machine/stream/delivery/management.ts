// What a managed group has beside the state of a plain one. In snapshots it follows the group's other parts:
//
//   head     := 0, settings, pause, debt (amount, time), ID of the redrive, with ORDERBY: u32 secret x 2
//   lanes    := 1, rows
//   failing  := 2, histories
//   finished := 3, histories
//   detailed := 4, histories, each followed by its starts and its error     (replaces `failing` from level 15 on)
//   renewals := 5, rows                                                     (from level 15 on)
//   turns    := 6, a part of tenants/turns.ts                               (from level 16 on)
//   wide     := 7, rows with both words of their hashes                     (replaces `lanes` from level 17 on)

import type { Reader } from '../../../base/bytes.ts'
import { FAILURES_LEVEL, type Level } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import {
  partsOfCut,
  partsOfList,
  partsOfRows,
  readId,
  readList,
  readRows,
  writeId,
} from '../../encoding/tagged-parts.ts'
import { Glob } from '../../glob.ts'
import type { MatchBudget } from '../../glob-piece.ts'
import type { Rows } from '../rows.ts'
import { MIN_ID, type StreamId } from '../stream-id.ts'
import { Turns } from '../tenants/turns.ts'
import {
  Attempts,
  hasDetails,
  readHistory,
  writeDetailedHistory,
  writeHistory,
} from './attempts.ts'
import { NO_DEBT, type TokenDebt } from './delivery-rate.ts'
import { type GroupSettings, readSettings, writeSettings } from './group-settings.ts'
import { LANE_WORDS, Lanes, NARROW_WORDS } from './lanes.ts'
import { RENEWAL_WORDS, Renewals } from './renewals.ts'

const OVERHEAD_BYTES = 512

const HEAD = 0
const LANES = 1
const FAILING = 2
const FINISHED = 3
const DETAILED = 4
const RENEWALS = 5
const TURNS = 6
const WIDE_LANES = 7

export class Management {
  settings: GroupSettings
  /** Unix ms; 0: it never was paused. */
  pausedUntil: Ms = 0
  debt: TokenDebt = NO_DEBT
  /** Up to this ID the dead-letter stream has only letters of other groups. */
  searchedTo: StreamId = MIN_ID
  /** null without ORDERBY. */
  lanes: Lanes | null = null
  attempts = new Attempts()
  /** null: no lease was renewed. The queue's state has the renewals of the group `workers`. */
  renewals: Renewals | null = null
  /** No consumer can be forgotten before. Only a leader raises it, so it is not part of the state. */
  forgetsAt: Ms = 0
  #filter: { readonly pattern: string; readonly glob: Glob } | null = null

  constructor(settings: GroupSettings) {
    this.settings = settings
  }

  /** Whether a reader may wait for an entry to be settled or to fail. */
  get limitsLeases(): boolean {
    return this.lanes !== null || this.settings.maxInFlight > 0 || this.limitsConsumers
  }

  /** Whether a reader may wait for one of its own entries to leave it. */
  get limitsConsumers(): boolean {
    return this.settings.prefetch > 0 || this.mayHaveLastAttempts
  }

  /** See delivery/last-attempt.ts. */
  get mayHaveLastAttempts(): boolean {
    const { lease, maxDeliveries } = this.settings
    return lease > 0 && maxDeliveries > 0 && this.attempts.failing.size > 0
  }

  /** Whether `value` (latin1) passes the filter. @returns null: the budget is spent, and it is not known */
  matches(value: string, budget: MatchBudget): boolean | null {
    const pattern = this.settings.filterPattern
    if (this.#filter?.pattern !== pattern) this.#filter = { pattern, glob: new Glob(pattern) }
    return pattern === '*' || this.#filter.glob.matchesWithin(value, budget)
  }

  memoryBytes(): number {
    const { bytes, failing } = this.attempts
    const rows = (this.lanes?.memoryBytes() ?? 0) + (this.renewals?.memoryBytes() ?? 0)
    return OVERHEAD_BYTES + rows + bytes + failing.errorBytes
  }

  /** @param pending of the copy's group */
  copy(pending: Rows): Management {
    const copy = new Management(this.settings)
    copy.pausedUntil = this.pausedUntil
    copy.debt = this.debt
    copy.searchedTo = this.searchedTo
    copy.lanes = this.lanes?.copy(pending) ?? null
    copy.attempts = this.attempts.copy()
    copy.renewals = this.renewals?.copy() ?? null
    return copy
  }

  /** @param level of its reader, which gets no newer parts */
  cut(level: Level): Cut {
    return cutOf(this.#parts(level >= FAILURES_LEVEL))
  }

  *#parts(withDetails: boolean): SnapshotParts {
    const { settings, pausedUntil, debt, searchedTo, lanes } = this
    const rows = lanes?.cut()
    const [tag, words] = lanes?.hasWide ? [WIDE_LANES, LANE_WORDS] : [LANES, NARROW_WORDS]
    const turns = lanes?.turns?.cut()
    const renewals = withDetails ? this.renewals?.cut() : undefined
    const failing = this.attempts.failing.all()
    const finished = this.attempts.finished.all()
    const { writer } = yield
    writer.u8(HEAD)
    writeSettings(writer, settings)
    for (const value of [pausedUntil, debt.amount, debt.at]) writer.varint(value)
    writeId(writer, searchedTo)
    for (const word of lanes?.secret ?? []) writer.u32(word)
    if (rows !== undefined) yield* partsOfRows(tag, rows, words)
    if (withDetails && failing.some(hasDetails))
      yield* partsOfList(DETAILED, failing, writeDetailedHistory)
    else yield* partsOfList(FAILING, failing, writeHistory)
    yield* partsOfList(FINISHED, finished, writeHistory)
    if (renewals !== undefined) yield* partsOfRows(RENEWALS, renewals)
    if (turns !== undefined) yield* partsOfCut(TURNS, turns)
  }
}

function readHead(reader: Reader): Management | string {
  const settings = readSettings(reader)
  if (typeof settings === 'string') return settings
  const management = new Management(settings)
  management.pausedUntil = reader.count()
  management.debt = { amount: reader.count(), at: reader.count() }
  management.searchedTo = readId(reader)
  if (settings.orderBy !== '') management.lanes = new Lanes([reader.u32(), reader.u32()])
  const isDebtValid = management.debt.amount <= settings.rateCount * settings.rateMs
  return isDebtValid ? management : 'a rate is not exceeded'
}

/** Reads the parts of a cut. */
export class ManagementBuilder {
  /** What level 15 brings is known: repeated entries in lanes, detailed histories, and renewals. */
  isShared = true
  knowsTenants = true
  knowsOwnKeys = true
  #management: Management | null = null
  #turns: Turns | null = null

  /** @param pending the group's pending entries @returns what is wrong with the part, or null */
  read(reader: Reader, pending: Rows): string | null {
    const tag = reader.u8()
    const before = this.#management
    if (before !== null && tag === TURNS && this.knowsTenants) {
      const turns = Turns.read(reader, this.#turns)
      if (typeof turns === 'string') return turns
      this.#turns = turns
      return null
    }
    if (tag === WIDE_LANES && !this.knowsOwnKeys) return `part ${tag} of a group is unknown here`
    const management = readPart(reader, tag, before, pending, this.isShared)
    if (typeof management === 'string') return management
    this.#management = management
    return null
  }

  finish(pending: Rows): Management | string {
    const [management, turns] = [this.#management, this.#turns]
    if (management === null) return 'a managed group has settings'
    const { lanes } = management
    if (!(lanes?.fits(turns) ?? turns === null)) return 'the entries of lanes have known tenants'
    if (turns !== null) lanes?.takeTurns(turns, pending)
    return management
  }
}

/** @param before the result for the part before @returns what was read so far, or what is wrong */
function readPart(
  reader: Reader,
  tag: number,
  before: Management | null,
  pending: Rows,
  isShared: boolean,
): Management | string {
  if (before === null) return tag === HEAD ? readHead(reader) : 'the settings of a group come first'
  const { lanes, attempts } = before
  if ((tag === LANES || tag === WIDE_LANES) && lanes !== null) {
    const adopt = (id: StreamId, words: readonly number[]) =>
      lanes.adopt(id, words, pending.seek(id), isShared)
    return readRows(reader, tag === LANES ? NARROW_WORDS : LANE_WORDS, adopt) ?? before
  }
  if (tag === RENEWALS && isShared) {
    const renewals = before.renewals ?? new Renewals()
    before.renewals = renewals
    return readRows(reader, RENEWAL_WORDS, (id, words) => renewals.adopt(id, words)) ?? before
  }
  const isDetailed = tag === DETAILED && isShared
  if (tag !== FAILING && tag !== FINISHED && !isDetailed)
    return `part ${tag} of a group is unknown here`
  const histories = tag === FINISHED ? attempts.finished : attempts.failing
  return readList(reader, () => readHistory(reader, histories, isDetailed)) ?? before
}
