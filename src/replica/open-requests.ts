// What clients asked of one replica and have no answer to yet.
//
// A write passes through these parts, and is in one of them at a time:
//
//   buffer      taken, not in Raft's log
//   proposals   in the log, not applied here
//   waiters     applied with the answer `Wait`, or known to get it
//
// A read waits for its round (queries.ts) and may then be a waiter, too. Each request is answered or failed exactly
// once, unless its requester is forgotten.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import { bareKey } from '../base/database.ts'
import { fatal } from '../base/faults.ts'
import { fitsEntry } from '../base/multibulk.ts'
import { payloadNow } from '../base/payload.ts'
import type { ProducerMark } from '../base/producer-mark.ts'
import { slotOfKey } from '../base/slot.ts'
import type { Index, Ms, Term } from '../base/types.ts'
import { Wait } from '../base/wait.ts'
import type { Raft } from '../raft/raft.ts'
import { AlarmTimer } from './alarm-timer.ts'
import { closeBatch, reached, type SealedBatch } from './batch.ts'
import { BatchLinger } from './batch-linger.ts'
import { blockedWrite } from './blocking/blocked-write.ts'
import { DelayedAcks } from './blocking/delayed-acks.ts'
import { EarlyReads } from './blocking/early-reads.ts'
import { Hints } from './blocking/hints.ts'
import { PutBacks } from './blocking/put-backs.ts'
import { Retries } from './blocking/retries.ts'
import { UntriedWaits } from './blocking/untried-waits.ts'
import { Waiter, Waiters } from './blocking/waiters.ts'
import { DeposedLeader } from './deposed-leader.ts'
import { LeaderTasks } from './leader-tasks.ts'
import type { Leadership } from './leadership.ts'
import type { Host } from './loop/host.ts'
import type { MovedWait, Query, ReplicaRefusal, Requester, StateMachine } from './ports.ts'
import { ProposalBuffer } from './proposal-buffer.ts'
import { Proposals } from './proposals.ts'
import { type EarlierWrites, ReplicaQueries } from './queries.ts'
import type { Reads } from './reads.ts'
import { PopWindows } from './redelivery/pop-windows.ts'
import { UnansweredPops } from './redelivery/unanswered-pops.ts'
import type { ReplicaOptions } from './replica-options.ts'
import { SlotGate } from './slot-gate.ts'
import { StallWatch } from './stall-watch.ts'

/** A command that waits. */
export type WaitingCommand = {
  /** Null for a read. */
  readonly argv: Argv | null
  /** The keys on which the command waits, as latin1 text. */
  readonly keys: readonly string[]
}

/** A waiter whose time to claim entries has come is tried again at this interval while its slot is closed. */
const DUE_AGAIN_MS: Ms = 20

export class OpenRequests<R> {
  /** Linearizable reads since the start. */
  reads = 0
  /** A voter's disk is full, and the shard cannot go on without it. */
  isPeerDiskFull = false
  /** How much a full disk takes of results and steps until the next review. The last command may overdraw it. */
  diskAllowance = 0
  /** The broker asks it before it proposes or reads. */
  readonly slots: SlotGate
  readonly queries: ReplicaQueries<R>
  /** Null: pops are not redelivered. */
  readonly pops: UnansweredPops | null = null
  readonly #host: Host
  readonly #options: ReplicaOptions
  readonly #machine: StateMachine<R>
  readonly #raft: Raft
  readonly #leadership: Leadership
  readonly #buffer: ProposalBuffer<R>
  readonly #linger: BatchLinger
  readonly #proposals = new Proposals<R>()
  readonly #waiters: Waiters<R>
  readonly #untried: UntriedWaits<R> | null
  readonly #delayedAcks: DelayedAcks<R> | null
  readonly #earlyReads: EarlyReads<R>
  readonly #retries: Retries<R>
  readonly #reads: Reads<R>
  readonly #putBacks: PutBacks<R>
  readonly #leaderTasks: LeaderTasks<R>
  readonly #alarms: AlarmTimer<R> | null
  /** Null: the machine has no leases. */
  readonly #stalls: StallWatch | null
  readonly #deposed: DeposedLeader<R>
  #isStopped = false
  /** What all writes get while a full disk lets nothing commit. */
  #stall: ReplicaRefusal | null = null

  constructor(
    host: Host,
    options: ReplicaOptions,
    machine: StateMachine<R>,
    raft: Raft,
    leadership: Leadership,
    isApplying: () => boolean = () => false,
  ) {
    const { clock } = host
    const blocking = machine.blocking ?? null
    this.#host = host
    this.#options = options
    this.#machine = machine
    this.#raft = raft
    this.#leadership = leadership
    this.#linger = new BatchLinger(host)
    this.slots = new SlotGate(machine)
    this.#buffer = new ProposalBuffer(clock, () => machine.replyBytesMax?.() ?? 0, {
      level: () => (machine.ownership === undefined ? 1 : (options.level?.() ?? 1)),
      stamp: () => this.slots.stamp,
      grants: () => machine.grants,
    })
    const propose = (waiter: Waiter<R>): void => this.#serveDue(waiter)
    this.#waiters = new Waiters(clock, propose, waiter =>
      (waiter.write === null ? this.#earlyReads : this.#untried)?.timeOut(waiter),
    )
    const hints = blocking && new Hints({ host, blocking, queues: this.#waiters.queues, log: raft })
    const isServed = (key: string): boolean => this.slots.servesKey(key)
    this.#retries = new Retries(this.#waiters, blocking, this.#buffer, isServed, hints)
    this.queries = new ReplicaQueries(host, options, { raft, machine }, this.#waiters, this.slots)
    this.#reads = this.queries.rounds
    const open = { buffer: this.#buffer, waiters: this.#waiters, reads: this.#reads }
    this.#untried = blocking && new UntriedWaits({ ...open, host, blocking, raft, hints, propose })
    this.#delayedAcks = blocking && new DelayedAcks({ ...open, host, blocking })
    this.#earlyReads = new EarlyReads({ host, raft, waiters: this.#waiters, queries: this.queries })
    this.#putBacks = new PutBacks(blocking)
    if (options.redeliversPops && blocking !== null) {
      const windows = new PopWindows(host, this, options.redeliverWindowMs ?? 0)
      const parts = { leadership, putBacks: this.#putBacks, windows, reader: this }
      this.pops = new UnansweredPops(parts, options.isWindowForAll === true)
      machine.popListener = this.pops
    }
    this.#leaderTasks = new LeaderTasks(host)
    this.#alarms =
      machine.alarms === undefined
        ? null
        : new AlarmTimer(clock, machine.alarms, {
            leadsIn: () => (leadership.isOurs && !this.#isStopped ? leadership.term : 0),
            mustWait: () => isApplying() || machine.grants?.isFlooded() === true,
            onFired: (requester, commands) => this.#onAlarmsFired(requester, commands),
          })
    const log = {
      applied: (): Index => raft.applied,
      end: (): Index => raft.lastIndex + Math.min(this.#buffer.size, 1),
    }
    this.#stalls = this.#alarms && new StallWatch(clock, log, options.inDoubtAfter)
    this.#deposed = new DeposedLeader(
      clock,
      options.inDoubtAfter,
      this.#buffer,
      this.#proposals,
      this.#reads,
      () => this.#waiters.leaderKnown(false),
    )
  }

  /** Writes and reads that have no answer; commands that wait are not counted. */
  get size(): number {
    return this.#buffer.size + this.#proposals.size + this.queries.size
  }

  // ── called by the broker ────────────────────────────────────────────────────

  get #fullDisk(): ReplicaRefusal | null {
    if (this.#host.diskFull) return 'disk-full'
    return this.isPeerDiskFull || this.#machine.lacksDisk?.() === true ? 'peer-disk-full' : null
  }

  /** Whether a full disk refuses the command. If not, what it stores is taken from `diskAllowance`. */
  #lacksDisk(grows: boolean, stores?: () => number | null): ReplicaRefusal | null {
    const full = grows || stores ? this.#fullDisk : null
    const bytes = full === null ? null : (stores?.() ?? null)
    if (bytes === null) return grows ? full : null
    if (bytes > 0 && this.diskAllowance <= 0) return full
    this.diskAllowance -= bytes
    return null
  }

  /**
   * Takes a command for the next entry. Its bytes are copied at once, unless they last (`Argv.isLasting`).
   *
   * @param grows whether it may enlarge the state (refused when the disk is nearly full)
   * @param stores see `CommandSpec.stores`
   * @returns null: it is taken, and `requester` is answered exactly once for `tag`
   */
  propose(
    requester: Requester<R>,
    tag: number,
    argv: Argv,
    producer: ProducerMark | null,
    grows: boolean,
    stores?: () => number | null,
  ): ReplicaRefusal | null {
    if (!this.#leadership.isOurs || this.#isStopped) return 'not-leader'
    if (!fitsEntry(argv)) return 'too-large'
    if (this.#stall !== null) return this.#stall
    const full = this.#lacksDisk(grows, stores)
    if (full !== null) return full
    if (this.#proposals.bytes + this.#buffer.bytes > this.#options.openBytesMax) return 'overloaded'
    this.pops?.proposing(requester, argv)
    if (producer === null && this.#untried?.take(requester, tag, argv)) return null
    if (grows) this.#untried?.grows()
    else this.#delayedAcks?.note(requester, argv)
    try {
      this.#buffer.add(requester, tag, argv, producer)
      const { count } = this.#buffer
      this.#retries.follow(argv)
      if (this.#buffer.count > count) this.#linger.noteDelivery()
    } catch (error) {
      // Half a command may stand in the batch.
      throw fatal(error)
    }
    this.#gathered()
    return null
  }

  /** Commands were added to the batch. If they only gather, the end of a write or an answer runs a turn. */
  #gathered(): void {
    if (this.#isBatchDue || this.#buffer.next() !== null) this.#host.wake()
    else if (this.#buffer.count > 0) this.#wait()
  }

  #wait(): void {
    if (this.#delayedAcks?.holdsBatch) return
    this.#linger.begin(this.#buffer.count + this.#proposals.commands)
  }

  /**
   * Takes a linearizable read.
   *
   * @param afterWrites whether the requester has writes in flight that the read must see
   */
  read(
    requester: Requester<R>,
    tag: number,
    query: Query<R>,
    afterWrites: boolean,
  ): ReplicaRefusal | null {
    if (!this.#leadership.isOurs || this.#isStopped) return 'not-leader'
    this.reads += 1
    if (this.#earlyReads.take(requester, tag, query)) return null
    if (afterWrites) this.#delayedAcks?.end()
    this.#host.schedule()
    return this.queries.add(requester, tag, query, afterWrites)
  }

  /** Takes a read of a follower's copy. It is stale only if there is no leader. */
  readStale(requester: Requester<R>, tag: number, query: Query<R>): ReplicaRefusal | null {
    return this.#isStopped ? 'not-leader' : this.queries.addAtFollower(requester, tag, query)
  }

  /** Keys on which commands wait, and how many of them have a write that is also answered when the key is gone. */
  blockingKeys(): { readonly all: number; readonly onNoKey: number } {
    const { blocking } = this.#machine
    return this.#waiters.keys(queue => blocking?.endsWithKey(queue) === true)
  }

  /** The writes that wait on `key`, a qualified one. */
  blockedOn(key: string): readonly Argv[] {
    const waiters = [...this.#waiters.queues.on(key)].flatMap(queue => queue.all())
    return waiters.flatMap(({ write }) => write?.argv ?? [])
  }

  /** The client is gone: its waits end without an answer. */
  forget(requester: Requester<R>): void {
    this.#waiters.forget(requester)
  }

  /** What a request waits for: its keys, and its command if it is a write. Null: it does not wait. */
  waitOf(requester: Requester<R>, tag: number): WaitingCommand | null {
    const waiter = this.#waiters.find(requester, tag)
    return waiter === undefined
      ? null
      : { argv: waiter.write?.argv ?? null, keys: waiter.keys.map(bareKey) }
  }

  /** Ends a wait as if its time were over. @returns false: there is none */
  unblock(requester: Requester<R>, tag: number): boolean {
    return this.#waiters.unblock(requester, tag)
  }

  /** Lets a command of another shard wait here, and tries it once. The caller has checked its slot. */
  adopt(requester: Requester<R>, tag: number, { wait, work }: MovedWait<R>, stale: boolean): void {
    if ('run' in work) {
      const outcome = work.run(this.#host.clock.now())
      if (outcome instanceof Wait) this.#waiters.add(requester, tag, wait, work, stale)
      else requester.answer(tag, outcome)
      return
    }
    const waiter = this.#waiters.add(requester, tag, wait, work)
    if (waiter !== null) this.#serveDue(waiter)
  }

  // ── called for full disks ───────────────────────────────────────────────────

  /** Whether the leader sends this replica no entries. */
  get isPaused(): boolean {
    return this.queries.follower.isPaused
  }

  /** A paused replica sends its readers to the leader, also those that wait for data. */
  setPaused(isPaused: boolean): void {
    this.queries.follower.isPaused = isPaused
    if (!isPaused) return
    this.#waiters.leaderKnown(true)
    this.#waiters.failAll()
    this.#host.schedule()
  }

  /** Nothing commits for lack of disk space: answers what is open, and refuses writes until `endStall`. */
  stall(refusal: ReplicaRefusal): void {
    this.#stall = refusal
    this.#proposals.abandon(this.#putBacks)
    this.#reads.failAll('moved')
    // Commands that still gather are answered by the next call.
    this.sealNow()
  }

  endStall(): void {
    this.#stall = null
  }

  // ── called for slot moves ───────────────────────────────────────────────────

  /** The commands that were taken become an entry without waiting for others. */
  sealNow(): void {
    this.#seal()
    this.#host.schedule()
  }

  #seal(): void {
    this.#delayedAcks?.end()
    this.#buffer.seal()
    this.#linger.end()
  }

  /** Ends `slots.close`. */
  openSlots(): void {
    this.slots.open()
    this.#retries.resume()
    this.#host.schedule()
  }

  // ── called by the replica ───────────────────────────────────────────────────

  /** Whether a turn has something to do here before the next tick. */
  get isReady(): boolean {
    return (
      this.#isBatchDue ||
      (this.#buffer.next() !== null && !this.#isScreening) ||
      this.#retries.hasReady ||
      this.#retries.isHeld ||
      (this.#leadership.isOurs && this.#leaderTasks.hasMore) ||
      this.queries.follower.isReady ||
      this.queries.deferred.hasReady ||
      this.#reads.hasRest ||
      this.#reads.mayBegin(this.#buffer.size > 0)
    )
  }

  get mayAnswer(): boolean {
    return this.queries.size > 0 || this.#retries.hasReady
  }

  /** Whether the next batch waits for extents, or for the entries before it. */
  get #isScreening(): boolean {
    return this.#machine.screen?.isWaiting(this.#raft.applied === this.#raft.lastIndex) === true
  }

  /** Whether the gathered commands may become an entry now. */
  get #isBatchDue(): boolean {
    const { count } = this.#buffer
    if (count === 0 || this.#isScreening || this.#delayedAcks?.holdsBatch) return false
    return this.#linger.mayEnd(count, this.#proposals.commands)
  }

  tick(): void {
    this.#leaderTasks.tick()
    if (this.#leadership.isOurs) this.#stalls?.look()
  }

  /** Hands Raft what was taken since the last turn: first the writes, then one round for the reads. */
  submit(): void {
    this.queries.beginTurn()
    const leads = this.#leadership.isOurs
    if (leads && this.#leaderTasks.mayAsk && !this.#isStopped) this.#addLeaderTask()
    if (!this.#retries.maySeal()) this.#host.wake()
    else if (this.#isBatchDue) this.#seal()
    else if (this.#buffer.count > 0) this.#wait()
    this.#proposeSealed()
    const hasUnproposed = leads && this.#buffer.size > 0
    if (!hasUnproposed) this.#untried?.proposed()
    if (this.#reads.mayBegin(hasUnproposed)) {
      if (leads) this.#raft.readIndex(this.#reads.begin(this.#raft.lastIndex, hasUnproposed))
      else if (!this.#buffer.isOrphaned) this.#reads.failAll('moved')
    }
  }

  #addLeaderTask(): void {
    const argv = this.#machine.leaderTask?.(this.#host.clock.now()) ?? null
    if (argv === null) this.#leaderTasks.rest()
    else this.#buffer.add(this.#leaderTasks.begin(), 0, argv, null)
  }

  #onAlarmsFired(requester: Requester<R>, commands: readonly Argv[]): void {
    for (const argv of commands) this.#buffer.add(requester, 0, argv, null)
    this.#retry()
  }

  #proposeSealed(): void {
    const buffer = this.#buffer
    for (let sealed = buffer.next(); sealed !== null; sealed = buffer.next()) {
      if (!this.#leadership.isOurs) {
        if (!buffer.isOrphaned) buffer.failAll()
        return
      }
      const { screen, mayDefer } = this.#machine
      if (screen !== undefined && mayDefer === true)
        sealed = buffer.screenNext(screen, this.#raft.applied === this.#raft.lastIndex)
      else screen?.reset()
      if (sealed === null) {
        if (!this.#isScreening) this.#host.schedule()
        return
      }
      // Raft refuses proposals of a leader during a transfer. The batch stays here until the transfer has failed,
      // or until its requesters are told who leads.
      const { payload } = sealed
      if (!(this.#stalls?.propose(payload, this.#append) ?? this.#append([payload]))) return
      buffer.proposed()
      this.#proposals.add(this.#raft.lastIndex, this.#raft.term, sealed)
      if (this.#options.isTraced) reached(sealed, 'commit')
    }
  }

  readonly #append = (payloads: Buffer[]): boolean => this.#raft.propose(payloads) === null

  /** Answers the reads whose index is confirmed and applied. @returns false: some are left for the next turn */
  serveReads(applied: Index): boolean {
    const isDone = this.queries.serve(applied, this.#writesEarlierThan)
    // A late pop is answered by a read, and its client may have left.
    if (this.#putBacks.hasNew) this.applied()
    return isDone
  }

  readonly #writesEarlierThan = (now: Ms): EarlierWrites | null => {
    const { term, lastIndex } = this.#raft
    const firstTime = this.#proposals.firstTimeIn(term)
    if (firstTime === null || firstTime >= now || !this.#machine.hasExpired?.(now)) return null
    return { firstTime, lastIndex }
  }

  /** The batch of the entry that is applied next; null: nobody here waits for it. */
  take(index: Index, term: Term): SealedBatch<R> | null {
    this.pops?.begin(index, term)
    if (this.#untried !== null) this.#untried.appliedTerm = term
    const batch = this.#proposals.take(index, term)
    if (this.#options.isTraced && batch !== null) reached(batch, 'apply')
    return batch
  }

  /** The entry of `batch` was applied: answers its requests in the order in which they came. */
  settle(batch: SealedBatch<R>, outcomes: readonly (R | Wait)[]): void {
    const { requesters, tags } = batch
    closeBatch(batch)
    assert(
      outcomes.length === requesters.length,
      () => `${outcomes.length} outcomes for ${requesters.length} commands`,
    )
    this.#machine.settling?.(requesters)
    for (let i = 0; i < requesters.length; i += 1) {
      const requester = requesters[i] as Requester<R>
      const outcome = outcomes[i] as R | Wait
      const tag = tags[i] as number
      if (this.#isLateWait(requester, outcome)) requester.fail(tag, 'timeout')
      else if (this.pops?.isPop(i))
        this.pops.answer(i, { requester, tag, reply: outcome as R }, this.#isOld(batch))
      else if (!(outcome instanceof Wait)) {
        if (requester.closed) this.#putBacks.note(batch, i, outcome)
        requester.answer(tag, outcome)
      } else if (!this.#leadership.isOurs) this.#waiters.depose({ requester, tag })
      else if (requester instanceof Waiter) requester.stillWaits(outcome)
      else this.#waiters.add(requester, tag, outcome, blockedWrite(batch, i))
    }
  }

  /** Whether half an election timeout has passed since the batch was made. */
  #isOld({ payload }: SealedBatch<R>): boolean {
    return this.#host.clock.now() - payloadNow(payload) > this.#options.inDoubtAfter / 2
  }

  /** Whether the time of a waiter ended after the fence of its slot. */
  #isLateWait(requester: Requester<R>, outcome: R | Wait): boolean {
    if (!(requester instanceof Waiter) || !requester.expired) return false
    return (this.#machine.refusalOf?.(outcome) ?? null) !== null
  }

  /** Whole entries were applied: proposes what must be put back, and tries the waiters that may be served. */
  applied(): void {
    this.#putBack()
    this.#retry()
    this.#alarms?.reschedule()
  }

  /** Nothing was applied: tries the waiters that are left from the turn before. */
  idle(): void {
    if (this.#retries.hasReady) this.#retry()
  }

  /** A snapshot at `index` replaced the state. */
  restored(index: Index): void {
    this.#proposals.skip(index)
    this.#retries.restored()
    this.#retry()
  }

  /** Leadership changed, and is noted already. `led`: this replica led until now, in `term`. */
  leaderChanged(led: boolean, term: Term): void {
    const { isOurs, isKnown } = this.#leadership
    this.#delayedAcks?.end()
    this.#stalls?.reset()
    this.#machine.screen?.reset()
    this.pops?.leaderChanged()
    this.queries.follower.leaderChanged(isKnown)
    if (led && !isOurs) {
      this.#waiters.failLed()
      // It stepped down for lack of answers, so it may not hear of the next leader.
      if (term === this.#leadership.term) this.#waiters.leaderKnown(false)
      this.#deposed.begin(term)
    } else if (led) {
      // Raft drops the reads of an older term, also of a leader that was elected again at once.
      this.#reads.failAll('moved')
    }
    if (!isKnown) return
    this.#deposed.leaderKnown(isOurs)
    this.#waiters.leaderKnown(!isOurs)
  }

  /** Fails everything that is open. Nothing is taken any more. */
  stop(): void {
    this.#isStopped = true
    // The mark must not rise when the put-backs fail below.
    this.pops?.leaderChanged()
    this.#alarms?.stop()
    this.#machine.screen?.reset()
    this.#deposed.stop()
    this.#buffer.failAll()
    this.#reads.failAll('moved')
    this.queries.follower.failAll()
    this.queries.deferred.failAll('moved')
    this.#waiters.leaderKnown(this.#leadership.isKnown && !this.#leadership.isOurs)
    this.#waiters.failAll()
    this.#proposals.failAll('in-doubt')
  }

  /** Proposes the commands that put back what was taken for clients that are gone, or by a failed leader. */
  #putBack(): void {
    for (const argv of this.#putBacks.take()) {
      // Only the leader can propose them.
      if (!this.#leadership.isOurs) {
        this.#putBacks.fail()
        continue
      }
      this.#buffer.add(this.#putBacks, 0, argv, null)
      this.#buffer.unstamp()
      this.#retries.follow(argv)
    }
  }

  #retry(): void {
    if (this.slots.takeChange()) {
      this.#waiters.release(key => !this.slots.has(slotOfKey(key)))
      this.#retries.resume()
    }
    const { clock } = this.#host
    const until = clock.monotonic() + this.#options.applyMsMax
    const hasTime = (): boolean => clock.monotonic() < until
    if (this.#retries.run(clock.now(), this.#leadership.isOurs, hasTime)) this.#host.schedule()
    this.#gathered()
  }

  #serveDue(waiter: Waiter<R>): void {
    if (!waiter.isUntried && !this.slots.servesKey(waiter.keys[0] ?? ''))
      this.#waiters.setAlarm(waiter, this.#host.clock.now() + DUE_AGAIN_MS)
    else if (this.#leadership.isOurs && this.#retries.proposeDue(waiter)) this.#gathered()
  }
}
