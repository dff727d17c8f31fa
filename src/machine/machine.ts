// The state machine of one shard: applies entries, answers queries, writes and restores snapshots.

import type { Argv } from '../base/argv.ts'
import type { Clock } from '../base/clock.ts'
import { crc32c } from '../base/crc32c.ts'
import { type Database, qualifiedKey } from '../base/database.ts'
import type { ExtentKeeper, PendingFetch } from '../base/extent.ts'
import { type Faults, fatal } from '../base/faults.ts'
import type { Grants } from '../base/grant.ts'
import { type Level, RECLAIM_LEVEL } from '../base/level.ts'
import { limits } from '../base/limits.ts'
import { moveCommand } from '../base/move-steps.ts'
import type { ProducerMark } from '../base/producer-mark.ts'
import {
  type Ranges,
  type SlotExport,
  type SlotOwnership,
  slotsIn,
} from '../base/slot-ownership.ts'
import type { Watched } from '../base/transaction.ts'
import type { Index, Ms, Slot, Term } from '../base/types.ts'
import { Wait } from '../base/wait.ts'
import { Blocking } from './blocking.ts'
import type { CommandSpec } from './command.ts'
import { CommandRunner } from './command-runner.ts'
import { machineTable } from './commands/table.ts'
import { EntryApplier } from './entry-applier.ts'
import { ShardCut } from './export/shard-cut.ts'
import { ActiveExpiry } from './keys/active-expiry.ts'
import { isDeadAt } from './keys/key-record.ts'
import { Keyspace } from './keys/keyspace.ts'
import { RemovalFolding } from './keys/removal-folding.ts'
import type { ShardLoad } from './load/shard-load.ts'
import type { MachineEnv } from './machine-env.ts'
import { Exporter } from './moves/exporter.ts'
import { Ownership, slotHeld, slotMoved } from './moves/ownership.ts'
import { estimate, type SlotSize, slotChecksum } from './moves/slot-measures.ts'
import type { Observer } from './observer.ts'
import { dueRetireStep } from './producers/retire-step.ts'
import { Queries } from './queries.ts'
import { fail, type Reply } from './replies/reply.ts'
import { REPLY_BYTES_MAX, ReplyRoom } from './replies/reply-room.ts'
import type { PausedScript } from './scripts/paused-script.ts'
import type { ScriptPorts } from './scripts/ports.ts'
import { ScriptRunner } from './scripts/script-runner.ts'
import type { ScriptTable } from './scripts/script-table.ts'
import { SnapshotBuilder, SnapshotCut } from './snapshot.ts'
import { AlarmClock, type AlarmEnv } from './stream/delivery/alarm-clock.ts'
import type { DeliveryCounters } from './stream/delivery/counters.ts'
import type { Election } from './stream/delivery/election.ts'
import type { Calendar } from './stream/delivery/recurrence.ts'
import type { Extent } from './stream/extents/extent.ts'
import { type ExtentTable, Unreadable } from './stream/extents/extent-table.ts'
import { Fetch } from './stream/extents/fetch.ts'
import { extentSetOf, extentsOf } from './stream/extents/named.ts'
import { WriteScreen } from './stream/extents/write-screen.ts'

const SWEEP = moveCommand({ kind: 'sweep' })
const READ_ATTEMPTS_MAX = 256
/** The outcome of a read that lacks a block. `tryRead` does not pass it on. */
const DISCARDED = new Wait([], 0)
const reloading = fail('TRYAGAIN this replica has met a damaged extent, and is being loaded again')

export class Machine implements MachineEnv, AlarmEnv {
  observer: Observer | null = null
  faults: Faults | null = null
  onBroken: MachineEnv['onBroken'] = null
  counters: DeliveryCounters | null = null
  popListener: MachineEnv['popListener'] = null
  calendar: Calendar | null = null
  onLetters: AlarmEnv['onLetters'] = null
  scriptPorts: ScriptPorts | null = null
  isFull: () => boolean = () => false
  grants: Grants | null = null
  /** For the replica (replica/ports.ts). */
  keeper: ExtentKeeper | null = null
  lacksDisk: () => boolean = () => false
  bytesPerMs: () => number = () => Infinity
  /** Whether a leader on this node proposes to remove expired keys. They are dead either way. */
  activeExpire = true
  replyBytesMax: () => number = () => REPLY_BYTES_MAX
  /** The bytes that the shard's nodes can spare for its producers. A leader logs them as the budget. */
  producerShare: () => number = () => Infinity
  /** For reads outside the log. An idle shard has no entry of the newest level, so a node asks its map instead. */
  clusterLevel: () => Level = () => this.#keyspace.shared.level
  /** Database 0. Never reassigned: blocked queries keep a reference to it. */
  readonly #keyspace = new Keyspace()
  readonly #queries = new Queries()
  readonly #ownership = new Ownership(this.#keyspace)
  /** As of the last applied command, also in the middle of an entry. */
  readonly ownership: SlotOwnership = this.#ownership
  readonly #applier = new EntryApplier(this.#ownership, this.#queries, this)
  /** As of the last applied command. Only commands change it. */
  readonly scripts: ScriptTable = this.#applier.scripts.table
  /** As of the last applied command. */
  readonly load: Pick<ShardLoad, 'isBlank' | 'state' | 'readRefusal' | 'writeRefusal'> =
    this.#applier.load
  /** The rules for commands that wait, for the leader. */
  readonly blocking = new Blocking(this.#keyspace)
  /** What is due by time, for the leader. */
  readonly alarms = new AlarmClock(this)
  readonly extents: ExtentTable = this.#keyspace.shared.extents
  /** Keeps writes that need a lost block out of the log, for the leader. */
  readonly screen: WriteScreen = new WriteScreen({
    ownership: this.#ownership,
    applier: this.#applier,
    env: this,
  })
  /** What the read that `tryRead` runs has asked for; null: none runs. */
  #fetch: Fetch | null = null
  readonly #room = new ReplyRoom()
  readonly #expiry = new ActiveExpiry(this.#keyspace)
  readonly #folding = new RemovalFolding(this.#keyspace)

  /** Number of keys in all databases. */
  get size(): number {
    return this.keyspace.databases.reduce((sum, { size }) => sum + size, 0)
  }

  /**
   * Database 0, which leads to the others, for figures and estimates. Only commands change them. While a long script
   * is paused, they have writes that may be undone.
   */
  get keyspace(): Keyspace {
    this.#applier.reachPause()
    return this.#keyspace
  }

  /** For a look that may come in the middle of an entry, and must not hurry it. */
  get databases(): readonly Keyspace[] {
    return this.#keyspace.databases
  }

  /** When the last entry was proposed, by the cluster clock; 0: none was applied. */
  get time(): Ms {
    return this.#applier.time
  }

  get election(): Election {
    return this.#applier.election
  }

  get nextAlarm(): Ms {
    let next = Number.POSITIVE_INFINITY
    if (this.#keyspace.shared.stopsTime) return next
    for (const { alarms } of this.#keyspace.databases) next = Math.min(next, alarms.next)
    return next
  }

  /** See `ProducerSessions.isRepeat`. */
  isRepeat(mark: ProducerMark, slot: Slot): boolean {
    return this.#ownership.sessionsOf(slot).isRepeat(mark)
  }

  /** Number of producer sessions, those in ledgers included, the bytes of their replies, and all their memory. */
  get producers(): Readonly<Record<'size' | 'bytes' | 'memoryBytes', number>> {
    const sums = { size: 0, bytes: 0, memoryBytes: 0 }
    for (const { size, bytes, memoryBytes } of this.#ownership.allSessions) {
      sums.size += size
      sums.bytes += bytes
      sums.memoryBytes += memoryBytes
    }
    return sums
  }

  /**
   * Applies the commands of one entry in order.
   *
   * @param outcomes gets one outcome per command; null: no client on this node waits for them
   * @param term     of the entry, from 1
   */
  apply(payload: Buffer, index: Index, outcomes: (Reply | Wait)[] | null, term: Term = 1): void {
    this.begin(payload, index, outcomes, term)
    while (!this.resume(Number.POSITIVE_INFINITY));
  }

  /**
   * Begins to apply an entry, whose commands `resume` runs. Every method that reads the state applies
   * the rest of the entry first, or as far as its next script. So no reader sees half a transaction.
   */
  begin(payload: Buffer, index: Index, outcomes: (Reply | Wait)[] | null, term: Term = 1): void {
    this.#applier.begin(payload, index, outcomes, term)
  }

  /**
   * Runs the next commands of the current entry, about `most` of them and at most one slow write, short script
   * or slice of a long one.
   *
   * @param isAlone see `StateMachine.resume`
   * @returns true if the entry is done, or if there is none
   */
  resume(most: number, isAlone = false): boolean {
    return this.#applier.resume(most, isAlone)
  }

  /** See `StateMachine.settling`. */
  settling(requesters: readonly unknown[]): void {
    this.observer?.settling(requesters)
  }

  /** Whether a damaged block has stopped a write for good. Then it applies nothing and answers no query. */
  get isBroken(): boolean {
    return this.#applier.brokenBy !== null
  }

  /** Whether applying waits for the disk, or for a repair. */
  get isStalled(): boolean {
    if (this.isBroken) return true
    const { awaited } = this.#applier
    if (awaited !== null) return !awaited.isReady
    return this.extents.suspects.size > 0 && !this.#applier.isApplying
  }

  /** The extent without which no more can be applied, although no replica could repair it; null: none. */
  get lostExtent(): Extent | null {
    return (
      this.#applier.awaited?.lost ?? [...this.extents.suspects].find(each => each.isLost) ?? null
    )
  }

  /** See `StateMachine.discard`. */
  discard(): void {
    const cause = new Unreadable(this.lostExtent as Extent, null)
    this.keeper?.clearSuspects()
    this.#applier.brokenBy = cause
    this.onBroken?.(cause)
  }

  /** See `StateMachine.wantsSnapshot`. */
  get wantsSnapshot(): boolean {
    return this.scripts.stopped.isUnsaved
  }

  /** The extents that the state names. */
  namedExtents(): readonly Extent[] {
    return extentsOf(this.#ownership, this.load.state)
  }

  /** The same without their order, which takes most of the time. */
  namedExtentSet(): ReadonlySet<Extent> {
    return extentSetOf(this.#ownership, this.load.state)
  }

  /** Those of them that are not whole here. */
  damagedExtents(): readonly Extent[] {
    const { damaged } = this.extents
    return damaged.size === 0 ? [] : [...extentSetOf(this.#ownership, this.load.state, damaged)]
  }

  /** Those of them with entries that are damaged on all replicas. */
  lostExtents(): readonly Extent[] {
    return this.damagedExtents().filter(each => each.isLostForGood)
  }

  /** Whether it lacks a block that another replica may have. */
  get awaitsRepair(): boolean {
    return this.damagedExtents().some(each => !each.isLostForGood)
  }

  /** Begins to load what a write will read of extents, while its batch gathers. */
  prefetch(spec: CommandSpec, argv: Argv, args: unknown, clock: Pick<Clock, 'now'>): void {
    if (spec.forecast === undefined || !this.extents.mayDefer) return
    const keyspace = this.#keyspace.database(argv.database)
    if (keyspace.table.longStreams.stored.size === 0) return
    if (spec.mayRead?.(keyspace, argv, args) === false) return
    const at = { now: Math.floor(clock.now()), asked: true, taking: { left: this.replyBytesMax() } }
    this.screen.prefetch(() => spec.forecast?.(keyspace, argv, at, args))
  }

  /** The same for a command that the leader has made. */
  prefetchOwn(command: Argv, now: Ms): void {
    if (this.extents.mayDefer)
      this.prefetch(machineTable.find(command) as CommandSpec, command, command, { now: () => now })
  }

  /** See `StateMachine.tryRead`. */
  tryRead<T>(read: () => T, earlier: PendingFetch | null): T | PendingFetch {
    const fetch = (earlier as Fetch | null) ?? new Fetch(this.extents.cache, false)
    fetch.begin()
    // The state moves on between two attempts, so they might never end. The last one reads at once.
    this.#fetch = fetch.attempts > READ_ATTEMPTS_MAX ? null : fetch
    try {
      const outcome = read()
      if (fetch.isLacking) return fetch
      if (earlier !== null || !fetch.isEmpty) fetch.release()
      return outcome
    } finally {
      this.#fetch = null
    }
  }

  get mayDefer(): boolean {
    return this.extents.mayDefer
  }

  /** The current entry will not be applied any further. */
  abandon(): void {
    this.#applier.abandon()
  }

  /** Whether a watched key has changed since `watch`. */
  isChanged(watches: readonly Watched[], now: Ms): boolean {
    this.#applier.finish()
    return this.#applier.hasChanged(watches, now)
  }

  /** The state of `key` now, for a transaction that runs only if it is still the same. */
  watch(key: string, now: Ms, database: Database = 0): Watched {
    this.#applier.finish()
    const record = this.keyspace.database(database).recordOf(key)
    const existed = record !== null && !isDeadAt(record, now)
    return { key: qualifiedKey(database, key), index: this.#applier.index, existed }
  }

  /**
   * Answers a command that only reads. May be called again with the same `args` after a Wait.
   *
   * @param quiet reads do not update the keys' last-access time (CLIENT NO-TOUCH)
   * @param room  shared with other replies; null: this reply has its own
   */
  query(
    spec: CommandSpec,
    args: unknown,
    now: Ms,
    quiet = false,
    room: ReplyRoom | null = null,
    database: Database = 0,
  ): Reply | Wait {
    this.#applier.reachCommand()
    if (this.isBroken) return reloading
    const { readRefusal } = this.load
    if (readRefusal !== null) return readRefusal
    if (room === null) this.#room.begin(this.replyBytesMax())
    const at = this.#queries.context(now, room ?? this.#room, this.clusterLevel())
    const keyspace = this.#keyspace.database(database)
    if (this.#fetch === null) return this.#queries.run(keyspace, spec, args, at, quiet)
    const run = (): Reply | Wait => this.#queries.run(keyspace, spec, args, at, quiet)
    return this.extents.attempt(this.#fetch, run) ?? DISCARDED
  }

  /**
   * Runs a script that cannot write, outside the log.
   *
   * @param run      as `runCommand` made it, with its text
   * @param mayPause only for a machine that applies no entries
   */
  evaluate(run: Argv, now: Ms, mayPause = false): Reply | PausedScript {
    this.#applier.reachCommand()
    if (this.isBroken) return reloading
    const { readRefusal } = this.load
    if (readRefusal !== null) return readRefusal
    const runner = new CommandRunner(this.#ownership, this.#queries)
    runner.select(run.database)
    try {
      const at = this.#queries.context(now, this.#room, this.clusterLevel())
      return new ScriptRunner(runner, this).evaluate(run, at, mayPause)
    } finally {
      this.#keyspace.shared.rest()
    }
  }

  /** Whether `outcome` says that a command was not executed, because its slot is moving or has moved. */
  refusalOf(outcome: Reply | Wait): 'held' | 'moved' | null {
    if (outcome === slotHeld) return 'held'
    return outcome === slotMoved ? 'moved' : null
  }

  /**
   * Begins to export slots for `move`, as of the last entry. An earlier export ends.
   *
   * @returns null: this replica does not have all of the slots
   */
  exportSlots(move: number, ranges: Ranges): SlotExport | null {
    this.#applier.finish()
    const { states } = this.#keyspace
    const ownership = this.#ownership
    if (!ownership.isKnown || slotsIn(ranges).some(slot => states.hides(slot))) return null
    ownership.exporter?.close()
    ownership.exporter = new Exporter(ownership, { move, ranges }, () => {
      if (this.#applier.isApplying) return null
      this.#keyspace.shared.savepoint?.release()
      return { index: this.#applier.index, now: this.time }
    })
    return ownership.exporter
  }

  /** The number of visible keys in `ranges` of all databases, and their bytes by samples. */
  estimate(ranges: Ranges): SlotSize {
    return this.#keyspace.databases
      .map(keyspace => estimate(keyspace, ranges))
      .reduce((sum, { keys, bytes, diskBytes }) => ({
        keys: sum.keys + keys,
        bytes: sum.bytes + bytes,
        diskBytes: sum.diskBytes + diskBytes,
      }))
  }

  /** Checksum of the keys, values and expiries in `ranges`, hidden or not. A move does not change it. */
  slotChecksum(ranges: Ranges): number {
    this.#applier.finish()
    return slotChecksum(this.#keyspace, ranges)
  }

  /**
   * The command that a leader should propose now: it removes silent producers, expired keys, or what a move left. Valid
   * until the next call; null: none.
   */
  leaderTask(now: Ms): Argv | null {
    if (this.#applier.isApplying || this.#keyspace.shared.stopsTime) return null
    if (this.clusterLevel() >= RECLAIM_LEVEL) {
      const step =
        dueRetireStep(this.#ownership, this.producerShare, Math.floor(now)) ??
        this.#folding.next(this.#applier.index, now)
      if (step !== null) return step
    }
    if (this.#ownership.hasLeftovers || this.#ownership.ledgers.due(now) !== null) return SWEEP
    return this.activeExpire ? this.#expiry.next(Math.floor(now)) : null
  }

  hasExpired(now: Ms): boolean {
    if (this.#keyspace.shared.stopsTime) return false
    for (const { store } of this.#keyspace.databases) {
      const { first } = store.expiries
      if (first !== null && store.expiryOf(first) <= now) return true
      if (store.fieldAlarms.next <= now) return true
    }
    return false
  }

  /**
   * Packs small keys that are not used any more, and frees what was kept for an undo.
   * Nothing that a command can see changes. No command may be under way.
   *
   * @param now     ms of a monotonic clock
   * @param hasRoom false: memory is short, so keys are packed even if they are used often
   * @param most    keys to look at in each database
   */
  reviewKeys(now: Ms, hasRoom: boolean, most: number): void {
    this.#keyspace.shared.hasRoom = hasRoom
    this.#keyspace.shared.savepoint?.release()
    for (const { store } of this.#keyspace.databases) store.review(now, hasRoom, most)
  }

  /**
   * A running hash over every applied entry, the IDs it generated and the number of keys and the
   * ownership epoch after it: the same on every replica at the same index. Snapshots contain it.
   * The rest of the state is compared by `checksum`.
   */
  digest(): number {
    return this.#applier.runner.digest
  }

  /** The state as of now, read in slices while entries are applied. */
  snapshot(): SnapshotCut {
    this.#applier.finish()
    // An undo must not go back to before the cut.
    this.#keyspace.shared.savepoint?.release()
    const { runner, index, election } = this.#applier
    return new SnapshotCut({
      keyspace: this.#keyspace,
      ownership: this.#ownership,
      scripts: this.scripts,
      load: this.load.state,
      digest: runner.digest,
      index,
      election,
    })
  }

  /** The keys as of now, for an export, read in frames while entries are applied. @param ranges the slots that count */
  cutKeys(ranges: Ranges, now: Ms): ShardCut {
    this.#applier.finish()
    this.#keyspace.shared.savepoint?.release()
    return new ShardCut(this.#keyspace, this.namedExtents(), ranges, now)
  }

  /** Frees the keys. A snapshot must be restored before anything else happens. */
  dropKeys(): void {
    this.#applier.finish()
    this.#keyspace.become(new Keyspace())
  }

  /** Reads a snapshot's bytes. Its state replaces this one at `finish`. */
  restore(): SnapshotBuilder {
    return new SnapshotBuilder(({ ownership, scripts, load, digest, index, election }) => {
      this.#applier.finish()
      this.#ownership.become(ownership)
      this.scripts.become(scripts)
      this.#applier.load.become(load)
      this.#applier.runner.digest = digest
      this.#applier.index = index
      this.#applier.elected(election)
      this.extents.suspects.clear()
    }, this.extents)
  }

  /**
   * Writes the state as a snapshot and restores it from that, in one step.
   *
   * @returns whether a snapshot of the restored state has the same bytes
   */
  reload(): boolean {
    this.#applier.finish()
    try {
      const chunks: Buffer[] = []
      const before = this.#readSnapshot(chunk => chunks.push(Buffer.from(chunk)))
      const builder = this.restore()
      for (const chunk of chunks) builder.write(chunk)
      builder.finish()
      return this.checksum() === before
    } catch (error) {
      throw fatal(error)
    }
  }

  /** Checksum of a snapshot of now: the same on all replicas, and after a reload. */
  checksum(): number {
    return this.#readSnapshot(() => {})
  }

  #readSnapshot(visit: (chunk: Uint8Array) => void): number {
    const cut = this.snapshot()
    let checksum = 0
    for (;;) {
      const chunk = cut.next(limits.snapshotChunkBytes)
      if (chunk === null) break
      checksum = crc32c(chunk, checksum)
      visit(chunk)
    }
    cut.close()
    return checksum
  }
}
