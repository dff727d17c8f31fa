// Whether this node's replica of a shard shows it every change in time, so that clients may keep what they have read.
//
// A leader does while it hears a majority. A follower can hear heartbeats and still lag, so it proves that it keeps up
// by a read, which waits for all that the leader has committed.

import type { Clock } from '../../base/clock.ts'
import type { Index, Ms, Slot, Term } from '../../base/types.ts'
import type { KeyStore } from '../../machine/keys/key-store.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { OK } from '../../machine/replies/reply.ts'
import type { ReplicaPort, Shard } from '../ports.ts'
import type { Tracker } from './tracker.ts'

/** How long a follower is trusted after the start of its last proof. */
const LEASE_MS: Ms = 1_000

/** Why clients must drop all that they have from the shard: its keys were replaced, or changes may be missed. */
export type Break = 'replaced' | 'lost'

type Seen = { readonly store: KeyStore; readonly swapped: Index }

export class ShardWatch {
  readonly replica: ReplicaPort
  /** The clients that have read from the shard since its last break. */
  readonly readers = new Set<Tracker>()
  readonly #databases: readonly Keyspace[]
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #broke: (watch: ShardWatch, why: Break) => void
  /** The keys of each database at the last inspection. */
  readonly #seen = new Map<Keyspace, Seen>()
  #term: Term
  #epoch: number
  #breaks = 0
  #wasTrusted = true
  #isDropped = false
  /** Monotonic. Null: no proof is needed, because this node leads or nobody depends on it. */
  #leaseEnd: Ms | null = null
  #isProving = false

  constructor(
    { replica, machine }: Shard,
    clock: Pick<Clock, 'monotonic'>,
    broke: (watch: ShardWatch, why: Break) => void,
  ) {
    this.replica = replica
    this.#databases = machine.keyspace.databases
    this.#clock = clock
    this.#broke = broke
    this.#term = replica.term
    this.#epoch = replica.requests.slots?.epoch ?? 0
    this.#takeReplacement()
  }

  get #isTrusted(): boolean {
    const { replica } = this
    if (this.#isDropped || replica.isDamaged || replica.isCutOff) return false
    if (replica.isLeader) return true
    return replica.hearsLeader && this.#clock.monotonic() < (this.#leaseEnd ?? Infinity)
  }

  /** Whether changes of `slot` will show here. */
  covers(slot: Slot): boolean {
    return this.#isTrusted && this.replica.requests.slots?.owns(slot) !== false
  }

  /** A client keeps values of the shard from now on. */
  addReader(tracker: Tracker): void {
    this.readers.add(tracker)
    if (!this.replica.isLeader) this.#leaseEnd ??= this.#clock.monotonic() + LEASE_MS
  }

  /** Reports what has broken since the last call. @returns the number of breaks so far */
  inspect(): number {
    const { term, requests } = this.replica
    const epoch = requests.slots?.epoch ?? 0
    const isTrusted = this.#isTrusted
    const isLost = term !== this.#term || epoch !== this.#epoch || (this.#wasTrusted && !isTrusted)
    this.#term = term
    this.#epoch = epoch
    this.#wasTrusted = isTrusted
    if (this.#takeReplacement()) this.#break('replaced')
    else if (isLost) this.#break('lost')
    return this.#breaks
  }

  /** Runs a few times in a lease. @param hasListeners clients depend on the shard without having read from it */
  tick(hasListeners: boolean): void {
    // Their other connections may go on reading, so they are told again and again.
    if (hasListeners && !this.#isTrusted) this.#break('lost')
    this.inspect()
    if (this.replica.isLeader || !(hasListeners || this.readers.size > 0)) this.#leaseEnd = null
    else this.#prove()
  }

  /** This node has the replica no more. */
  drop(): void {
    this.#isDropped = true
    this.#break('lost')
  }

  #break(why: Break): void {
    this.#breaks += 1
    this.#broke(this, why)
  }

  /** FLUSHDB, SWAPDB and a snapshot cause no events. @returns whether one of them has come since the last call */
  #takeReplacement(): boolean {
    let isReplaced = false
    for (const database of this.#databases) {
      const { store, history } = database
      const seen = this.#seen.get(database)
      if (seen?.store === store && seen.swapped === history.swapped) continue
      isReplaced ||= seen !== undefined || history.swapped > 0
      this.#seen.set(database, { store, swapped: history.swapped })
    }
    return isReplaced
  }

  #prove(): void {
    const end = this.#clock.monotonic() + LEASE_MS
    this.#leaseEnd ??= end
    if (this.#isProving) return
    const ended = (isAnswered: boolean): void => {
      this.#isProving = false
      // Without a leader a follower answers from its copy as it is.
      if (isAnswered && this.replica.hearsLeader && this.#leaseEnd !== null)
        this.#leaseEnd = Math.max(this.#leaseEnd, end)
    }
    const requester = { closed: false, answer: () => ended(true), fail: () => ended(false) }
    this.#isProving = true
    if (this.replica.requests.readStale(requester, 0, { run: () => OK }) !== null) ended(false)
  }
}
