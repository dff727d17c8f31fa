// What lets a restore tell the jobs that a backlog has lost from those that have moved on (docs/internals/load.md).
//
// A backlog cannot tell, because refills trim and delete it. So its queue keeps an account of it. In snapshots:
//
//   account := name, u8 flags, [ID moved to], [ID adopted after], count, ( ID before, last ID ) x count
//
// The flags tell which of the two IDs follow, and which gaps are trims.

import type { Reader, Writer } from '../../../base/bytes.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import type { IdRange } from '../lineage.ts'
import {
  compareIds,
  earlierId,
  equalIds,
  type Half,
  MIN_ID,
  previousId,
  type StreamId,
} from '../stream-id.ts'
import { tenantFault } from './tenant-name.ts'

/** A tenant keeps its latest gaps. That decides the state, so it changes only with a level. */
const GAPS_MAX = 4
const [HAS_BACKLOG, HAS_ADOPTED, FIRST_IS_TRIM] = [1, 2, 4]

/** The IDs of jobs that a backlog has lost. Only `merge` brings back those that XTRIM has removed. */
export type Gap = IdRange & { readonly isTrim: boolean }

/** It never changes, so cuts and copies share it. */
export type Account = {
  /** The jobs after this ID are still in the backlog; null: the queue knows of none. */
  readonly movedTo: StreamId | null
  /** The queue has got the jobs after this ID from a backlog that an earlier queue had left. */
  readonly adoptedAfter: StreamId | null
  readonly gaps: readonly Gap[]
}

type Backlog = {
  readonly length: number
  readonly entriesAdded: Half
  readonly lastId: StreamId
  firstId(): StreamId
}

const NO_ACCOUNT: Account = { movedTo: null, adoptedAfter: null, gaps: [] }

/** The highest ID in front of the entries of `backlog`. */
export function idBefore(backlog: Backlog): StreamId {
  return backlog.length === 0 ? backlog.lastId : (previousId(backlog.firstId()) ?? MIN_ID)
}

/** Trims may be routine, so they are forgotten first. */
function latest(gaps: readonly Gap[]): readonly Gap[] {
  if (gaps.length <= GAPS_MAX) return gaps
  const trim = gaps.findIndex(({ isTrim }) => isTrim)
  return latest(gaps.toSpliced(Math.max(0, trim), 1))
}

function gapsWith({ movedTo, gaps }: Account, last: StreamId): readonly Gap[] {
  if (movedTo === null || compareIds(movedTo, last) >= 0) return gaps
  return latest([...gaps, { after: movedTo, last, isTrim: false }])
}

export class BacklogLedger {
  /** The load that has brought the queue, and is expected to bring its backlogs; 0: none. */
  load = 0
  accounts = new Map<string, Account>()

  #of(tenant: string): Account {
    return this.accounts.get(tenant) ?? NO_ACCOUNT
  }

  #change(tenant: string, change: Partial<Account>): void {
    const account = { ...this.#of(tenant), ...change }
    if ((account.movedTo ?? account.adoptedAfter) === null && account.gaps.length === 0)
      this.accounts.delete(tenant)
    else this.accounts.set(tenant, account)
  }

  /** Whether older jobs of `tenant` are on their way, so that newer ones must wait. @param load the open one, or 0 */
  awaits(tenant: string, load: number): boolean {
    return load !== 0 && load === this.load && this.#of(tenant).gaps.some(({ isTrim }) => !isTrim)
  }

  /** @param lastId no backlog has had a higher ID */
  gapsOf(tenant: string, hasBacklog: boolean, lastId: StreamId): readonly Gap[] {
    return hasBacklog ? this.#of(tenant).gaps : gapsWith(this.#of(tenant), lastId)
  }

  /** To be called before the queue uses a backlog. It may have been deleted, or be that of an earlier queue. */
  notice(tenant: string, backlog: Backlog | null, lastId: StreamId): void {
    const account = this.#of(tenant)
    if (backlog === null || backlog.entriesAdded === 0) {
      this.#change(tenant, { movedTo: null, gaps: gapsWith(account, lastId) })
    } else if (account.movedTo === null && backlog.length > 0) {
      const movedTo = idBefore(backlog)
      this.#change(tenant, { movedTo, adoptedAfter: account.adoptedAfter ?? movedTo })
    }
  }

  /** To be called after the front of a backlog has changed. */
  noteFront(tenant: string, backlog: Backlog): void {
    this.#change(tenant, { movedTo: backlog.length === 0 ? null : idBefore(backlog) })
  }

  /** XTRIM has removed the jobs after `after` from the front of `backlog`. */
  noteTrim(tenant: string, after: StreamId, backlog: Backlog): void {
    const gaps = [...this.#of(tenant).gaps]
    const previous = gaps.at(-1)
    const first = previous?.isTrim && equalIds(previous.last, after) ? gaps.pop() : undefined
    gaps.push({ after: first?.after ?? after, last: idBefore(backlog), isTrim: true })
    this.#change(tenant, { gaps: latest(gaps) })
    this.noteFront(tenant, backlog)
  }

  /** A load has brought the jobs of `gap`. */
  close(tenant: string, gap: IdRange): void {
    this.#change(tenant, { gaps: this.#of(tenant).gaps.filter(each => each !== gap) })
  }

  /** Owes what the backlogs of a lost queue had, unless this queue has got it. @param lastId of the lost queue */
  takeOver(lost: BacklogLedger, lastId: StreamId): void {
    for (const [tenant, account] of lost.accounts) {
      const { adoptedAfter, gaps } = this.#of(tenant)
      const former = gapsWith(account, earlierId(lastId, adoptedAfter ?? lastId))
      this.#change(tenant, {
        adoptedAfter: account.adoptedAfter,
        gaps: latest([...former, ...gaps]),
      })
    }
  }

  copy(): BacklogLedger {
    return Object.assign(new BacklogLedger(), { load: this.load, accounts: new Map(this.accounts) })
  }

  static write(writer: Writer, [name, account]: readonly [string, Account]): void {
    const { movedTo, adoptedAfter, gaps } = account
    writer.latin1(name)
    const trims = gaps.reduce((sum, { isTrim }, i) => sum + (isTrim ? FIRST_IS_TRIM << i : 0), 0)
    writer.u8(trims | (movedTo ? HAS_BACKLOG : 0) | (adoptedAfter ? HAS_ADOPTED : 0))
    for (const id of [movedTo, adoptedAfter]) if (id !== null) writeId(writer, id)
    writer.varint(gaps.length)
    for (const { after, last } of gaps) for (const id of [after, last]) writeId(writer, id)
  }

  /** Reads one account. @returns what is wrong, or null */
  read(reader: Reader): string | null {
    const [name, flags] = [reader.latin1(), reader.u8()]
    const movedTo = flags & HAS_BACKLOG ? readId(reader) : null
    const adoptedAfter = flags & HAS_ADOPTED ? readId(reader) : null
    const length = reader.count()
    if (length > GAPS_MAX || name === '' || tenantFault(name) !== null)
      return 'the account of a backlog has a name and few gaps'
    const gaps = Array.from({ length }, (_, i) => ({
      after: readId(reader),
      last: readId(reader),
      isTrim: (flags & (FIRST_IS_TRIM << i)) !== 0,
    }))
    this.#change(name, { movedTo, adoptedAfter, gaps })
    return null
  }
}
