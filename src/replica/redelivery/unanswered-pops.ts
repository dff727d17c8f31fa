// Pops whose reply may not have left the leader. The next leader puts their elements back.
//
// A pop is committed before its reply is written. If the leader fails in between, the element is in no list and with no
// client. So the leader sends its followers a reply mark right after it has written the replies of pops. Each replica
// keeps the elements that were taken above the highest mark that it knows (decisions/0029). A pop with a window is
// kept until that has ended, too (pop-windows.ts).
//
// Nothing here is replicated state. A replica that starts learns its last mark from a file, and the pops from its log.

import type { Argv } from '../../base/argv.ts'
import type { Pop } from '../../base/pop.ts'
import type { Index, Term } from '../../base/types.ts'
import { afterProposed, type LinearizableReader } from '../after-proposed.ts'
import type { PutBacks } from '../blocking/put-backs.ts'
import { Waiter } from '../blocking/waiters.ts'
import type { Leadership } from '../leadership.ts'
import type { PopListener, ReplyMark, Requester } from '../ports.ts'
import { KeptPops } from './kept-pops.ts'
import type { PopWindows } from './pop-windows.ts'

type Parts = {
  readonly leadership: Pick<Leadership, 'isOurs' | 'isKnown' | 'term'>
  readonly putBacks: Pick<PutBacks<unknown>, 'add' | 'isOpen'>
  readonly windows: Pick<PopWindows, 'open' | 'oldest' | 'onWrite' | 'abandon'>
  readonly reader: LinearizableReader<unknown>
}

type AppliedPop = Pop & { readonly index: Index; readonly term: Term }
type Request<R> = { readonly requester: Requester<R>; readonly tag: number; readonly reply: R }

export class UnansweredPops implements PopListener {
  /** Pops that this replica has put back since its start. */
  redelivered = 0
  readonly #leadership: Parts['leadership']
  readonly #putBacks: Parts['putBacks']
  readonly #windows: Parts['windows']
  readonly #reader: Parts['reader']
  readonly #isWindowForAll: boolean
  readonly #plain = new KeptPops()
  /** Invariant: their mark is at most that of `#plain`. */
  readonly #windowed = new KeptPops()
  /** The next mark of this leader. It waits while elements are being put back, because that may fail. */
  #answered: Index = 0
  /** Pops whose reply waits until a majority confirms this leader, in the order of the log. */
  readonly #late = new Set<AppliedPop>()
  /** The terms whose leader has sent a mark, from that of the oldest kept pop on. Other leaders may send none. */
  readonly #markedTerms = new Map<Term, { readonly coversScripts: boolean }>()
  /** The last term in which this replica has applied an entry as the leader. */
  #ledTerm: Term = 0
  /** The other replicas have to get the mark at the end of this turn. */
  #isDue = false
  /** The entry that is being applied, and its pops by their positions. */
  #index: Index = 0
  #term: Term = 0
  readonly #current = new Map<number, Pop>()

  /** @param isWindowForAll false: only relayed pops have a window */
  constructor({ leadership, putBacks, windows, reader }: Parts, isWindowForAll: boolean) {
    this.#leadership = leadership
    this.#putBacks = putBacks
    this.#windows = windows
    this.#reader = reader
    this.#isWindowForAll = isWindowForAll
  }

  /** The highest mark, and the terms whose leaders send marks for all pops. */
  get known(): { readonly index: Index; readonly ended: Index; readonly terms: readonly Term[] } {
    const terms = [...this.#markedTerms].flatMap(([term, { coversScripts }]) =>
      coversScripts ? term : [],
    )
    return { index: this.#plain.mark, ended: this.#windowed.mark, terms }
  }

  #leadsIn(term: Term): boolean {
    return this.#leadership.isOurs && this.#leadership.term === term
  }

  /**
   * An entry is applied next. The first entry of a leader follows all pops of earlier leaders, and the voters have sent
   * their marks before they acknowledged it. So the leader puts back here what is still kept.
   */
  begin(index: Index, term: Term): void {
    if (term > this.#term) this.#forgetTermsBefore(term)
    this.#index = index
    this.#term = term
    if (this.#current.size > 0) this.#current.clear()
    if (term === this.#ledTerm || !this.#leadsIn(term)) return
    const pops = [...this.#windowed.all, ...this.#plain.all].sort((a, b) => a.index - b.index)
    for (const { commands } of pops) this.#putBacks.add(commands)
    this.redelivered += pops.length
    this.#ledTerm = term
    this.#answered = index
    this.#isDue = true
  }

  /** The term of a kept pop stays, because a replica that restarts needs it to keep the pop again. */
  #forgetTermsBefore(term: Term): void {
    const oldest = Math.min(this.#plain.all[0]?.term ?? term, this.#windowed.all[0]?.term ?? term)
    for (const marked of this.#markedTerms.keys())
      if (marked < oldest) this.#markedTerms.delete(marked)
  }

  popped(position: number, pop: Pop): void {
    this.#current.set(position, pop)
    if (!this.#isMarked(this.#term, pop)) return
    const kept = this.#hasWindow(pop) ? this.#windowed : this.#plain
    kept.add(this.#index, this.#term, pop.commands)
  }

  #hasWindow({ isRelayed }: Pop): boolean {
    return isRelayed || this.#isWindowForAll
  }

  /** Whether the command at `position` of the entry is a pop. */
  isPop(position: number): boolean {
    return this.#current.size > 0 && this.#current.has(position)
  }

  /** Whether the leader of `term` sends marks for such pops. One that does not puts none back either. */
  #isMarked(term: Term, { isScript }: Pop): boolean {
    const marked = this.#markedTerms.get(term)
    return marked !== undefined && (marked.coversScripts || !isScript)
  }

  /**
   * Answers the pop at `position` of the entry, unless a later leader puts it back.
   *
   * @param isLate the entry is so old that there may be such a leader, as after a pause of this process
   */
  answer<R>(position: number, request: Request<R>, isLate: boolean): void {
    const pop = { ...(this.#current.get(position) as Pop), index: this.#index, term: this.#term }
    if (!isLate || !this.#leadsIn(pop.term)) {
      this.#reply(pop, request)
      return
    }
    this.#late.add(pop)
    afterProposed(this.#reader, isConfirmed => {
      this.#late.delete(pop)
      if (isConfirmed || !this.#leadsIn(pop.term)) this.#reply(pop, request)
      else {
        this.#putBacks.add(pop.commands)
        request.requester.fail(request.tag, 'moved')
      }
    })
  }

  /** The reply is written at the end of this turn. */
  #reply<R>(pop: AppliedPop, { requester, tag, reply }: Request<R>): void {
    const leads = this.#leadsIn(pop.term)
    const { isKnown, term } = this.#leadership
    if (!leads && pop.term <= this.#ledTerm && (!isKnown || this.#isMarked(term, pop))) {
      requester.fail(tag, 'moved')
      return
    }
    const client = requester instanceof Waiter ? requester.requester : requester
    if (client.closed) this.#putBacks.add(pop.commands)
    requester.answer(tag, reply)
    if (!leads) return
    this.#answered = Math.max(this.#answered, pop.index)
    if (!client.closed && this.#hasWindow(pop)) this.#windows.open(pop.index, client, pop)
  }

  /** `client` has sent the write `argv` to this leader. */
  proposing(client: object, argv: Argv): void {
    this.#windows.onWrite(client, argv)
  }

  /** Takes the mark of another replica, or of this one before its restart. */
  onMark({ index, ended, term, coversScripts }: ReplyMark): void {
    if (term > 0) this.#markedTerms.set(term, { coversScripts })
    this.#plain.raise(index)
    this.#windowed.raise(ended)
  }

  /** The term or the leader has changed. The next leader needs the mark. */
  leaderChanged(): void {
    this.#advance()
    this.#answered = 0
    this.#windows.abandon()
    if (this.#leadership.isOurs)
      this.#markedTerms.set(this.#leadership.term, { coversScripts: true })
    this.repeat()
  }

  /** Another replica may lack the mark. */
  repeat(): void {
    this.#isDue = true
  }

  /** The mark to send now, after the replies of this turn; null: there is nothing new. */
  takeMark(): ReplyMark | null {
    this.#advance()
    if (!this.#isDue || this.#plain.mark === 0) return null
    this.#isDue = false
    // A leader names its term from its election on, because it takes pops before it has applied an entry.
    const { isOurs, term } = this.#leadership
    const { index, ended } = this.known
    return { index, ended, term: isOurs ? term : 0, coversScripts: true }
  }

  #advance(): void {
    if (this.#answered <= this.#windowed.mark || this.#putBacks.isOpen) return
    const [late] = this.#late
    const mark = late === undefined ? this.#answered : Math.min(this.#answered, late.index - 1)
    if (this.#plain.raise(mark)) this.#isDue = true
    if (this.#windowed.raise(Math.min(mark, this.#windows.oldest - 1))) this.#isDue = true
  }
}
