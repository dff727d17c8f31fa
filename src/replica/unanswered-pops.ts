// Blocking pops whose reply may not have left the leader. The next leader puts their elements back.
//
// A pop is committed before its reply is written. If the leader fails in between, the element is in no list and with no
// client. So the leader sends its followers a reply mark right after it has written the replies of pops. Each replica
// keeps the elements that were taken above the highest mark that it knows (docs/decisions/0029). With a window, the
// mark waits for its end (pop-windows.ts).
//
// Nothing here is replicated state. A replica that has heard no leader since its start keeps nothing.

import type { Argv } from '../base/argv.ts'
import type { Index, Term } from '../base/types.ts'
import type { Leadership } from './leadership.ts'
import type { PopWindows } from './pop-windows.ts'
import type { PopListener, ReplyMark } from './ports.ts'
import type { PutBacks } from './put-backs.ts'

/** What one pop took, as the commands that put it back. */
type Pop = { readonly index: Index; readonly commands: readonly Argv[]; readonly bytes: number }

/** Bounds of what a replica keeps without a mark. The oldest pops go first, because they are most likely answered. */
const POPS_MAX = 100_000
const BYTES_MAX = 64 * 1024 * 1024

export class UnansweredPops implements PopListener {
  /** Pops that this replica has put back since its start. */
  redelivered = 0
  readonly #windows: Pick<PopWindows, 'open' | 'abandon'>
  readonly #leadership: Pick<Leadership, 'isOurs' | 'isKnown' | 'term'>
  readonly #putBacks: Pick<PutBacks<unknown>, 'add' | 'isOpen'>
  /** In the order of the log. Invariant: all are above `#marked`. */
  readonly #pops: Pop[] = []
  #bytes = 0
  /** Every pop up to this entry is answered or put back. Never falls. */
  #marked: Index = 0
  /** The next mark of this leader. It waits while elements are being put back, because that may fail. */
  #answered: Index = 0
  /** The terms whose leader has sent a mark, from that of the applied entry on. Other leaders may send none. */
  readonly #markedTerms = new Set<Term>()
  /** The last term in which this replica has applied an entry as the leader. */
  #ledTerm: Term = 0
  /** The other replicas have to get the mark at the end of this turn. */
  #isDue = false
  /** The entry that is being applied, and the positions of its pops. */
  #index: Index = 0
  #term: Term = 0
  readonly #positions = new Set<number>()

  constructor(
    leadership: Pick<Leadership, 'isOurs' | 'isKnown' | 'term'>,
    putBacks: Pick<PutBacks<unknown>, 'add' | 'isOpen'>,
    windows: Pick<PopWindows, 'open' | 'abandon'>,
  ) {
    this.#windows = windows
    this.#leadership = leadership
    this.#putBacks = putBacks
  }

  /** Whether this replica leads in the term of the entry that is being applied. */
  get #isOwnEntry(): boolean {
    return this.#leadership.isOurs && this.#leadership.term === this.#term
  }

  /**
   * An entry is applied next. The first entry of a leader follows all pops of earlier leaders, and the voters have sent
   * their marks before they acknowledged it. So the leader puts back here what is still kept.
   */
  begin(index: Index, term: Term): void {
    if (term > this.#term)
      for (const marked of this.#markedTerms) if (marked < term) this.#markedTerms.delete(marked)
    this.#index = index
    this.#term = term
    if (this.#positions.size > 0) this.#positions.clear()
    if (term === this.#ledTerm || !this.#isOwnEntry) return
    for (const { commands } of this.#pops) this.#putBacks.add(commands)
    this.redelivered += this.#pops.length
    this.#ledTerm = term
    this.#answered = index
    this.#isDue = true
  }

  popped(position: number, commands: readonly Argv[]): void {
    this.#positions.add(position)
    const index = this.#index
    if (index <= this.#marked || !this.#markedTerms.has(this.#term)) return
    const bytes = commands.reduce((sum, { start, end }) => sum + end - start, 0)
    if (bytes > BYTES_MAX) return
    // A tenth goes at a time, so that a full list is not moved for each pop.
    while (this.#pops.length >= POPS_MAX || this.#bytes + bytes > BYTES_MAX)
      this.#dropOldest(Math.ceil(this.#pops.length / 10))
    this.#pops.push({ index, commands, bytes })
    this.#bytes += bytes
  }

  #dropOldest(count: number): void {
    for (const { bytes } of this.#pops.splice(0, count)) this.#bytes -= bytes
  }

  /** Whether the command at `position` of the entry is a pop that a later leader puts back. It must get no reply. */
  withholds(position: number): boolean {
    if (!this.#positions.has(position) || this.#term > this.#ledTerm || this.#isOwnEntry)
      return false
    // A leader that sends no marks puts nothing back.
    return !this.#leadership.isKnown || this.#markedTerms.has(this.#leadership.term)
  }

  /** The commands of the entry are answered. Their replies are written at the end of this turn. */
  answered(): void {
    if (this.#positions.size === 0 || !this.#isOwnEntry) return
    const index = this.#index
    this.#windows.open(() => {
      this.#answered = Math.max(this.#answered, index)
    })
  }

  /** Takes the mark of another replica. */
  hear({ index, term }: ReplyMark): void {
    if (term > 0) this.#markedTerms.add(term)
    if (index <= this.#marked) return
    this.#marked = index
    const kept = this.#pops.findIndex(pop => pop.index > index)
    this.#dropOldest(kept < 0 ? this.#pops.length : kept)
  }

  /** The term or the leader has changed. The next leader needs the mark. */
  leaderChanged(): void {
    this.#advance()
    this.#answered = 0
    this.#windows.abandon()
    if (this.#leadership.isOurs) this.#markedTerms.add(this.#leadership.term)
    this.repeat()
  }

  /** Another replica may lack the mark. */
  repeat(): void {
    this.#isDue = true
  }

  /** The mark to send now, after the replies of this turn; null: there is nothing new. */
  takeMark(): ReplyMark | null {
    this.#advance()
    if (!this.#isDue || this.#marked === 0) return null
    this.#isDue = false
    // A leader names its term from its election on, because it takes pops before it has applied an entry.
    const { isOurs, term } = this.#leadership
    return { index: this.#marked, term: isOurs ? term : 0 }
  }

  #advance(): void {
    if (this.#answered <= this.#marked || this.#putBacks.isOpen) return
    this.hear({ index: this.#answered, term: 0 })
    this.#isDue = true
  }
}
