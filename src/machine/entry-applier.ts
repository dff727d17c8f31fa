// Applies log entries to a shard's state, command by command.
//
// Commands are read in place from the entry's bytes: one Argv, one ApplyContext and no copies for
// a batch of thousands. Equal entries in equal order make equal states on every replica.

import { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import { crc32c } from '../base/crc32c.ts'
import { bareKey, databaseOf, parseMarked } from '../base/database.ts'
import { fatal } from '../base/faults.ts'
import {
  DELIVERY_LEVEL,
  FIRST_LEVEL,
  OOM_RETRY_LEVEL,
  RECLAIM_LEVEL,
  REDIS_8_LEVEL,
  STALL_LEVEL,
  UNDO_LEVEL,
} from '../base/level.ts'
import { readMoveStep } from '../base/move-steps.ts'
import {
  AGAIN_MARK,
  PAYLOAD_HEADER_BYTES,
  PRODUCER_MARK,
  payloadCount,
  payloadGrant,
  payloadNow,
  payloadReplyBytes,
  payloadStamp,
  readProducerMark,
} from '../base/payload.ts'
import type { Pop } from '../base/pop.ts'
import { readStall } from '../base/stall.ts'
import { readTransaction, TRANSACTION_MARK, type Watched } from '../base/transaction.ts'
import type { Index, Ms, Slot, Term } from '../base/types.ts'
import { Wait } from '../base/wait.ts'
import { type ApplyContext, type CommandSpec, isError } from './command.ts'
import { CommandRunner, SPREAD } from './command-runner.ts'
import { machineTable } from './commands/table.ts'
import { appliedLevel, FIRST_RELEASE_LEVEL } from './first-release.ts'
import { NO_SLOT } from './keys/key-record.ts'
import type { Keyspace } from './keys/keyspace.ts'
import { applyFoldStep } from './keys/removal-folding.ts'
import { Put } from './load/put.ts'
import { LoadState, ShardLoad } from './load/shard-load.ts'
import { readLoadStep } from './load/steps.ts'
import type { MachineEnv } from './machine-env.ts'
import { slotAt } from './moves/command-slot.ts'
import type { Ownership } from './moves/ownership.ts'
import { applyStep } from './moves/steps.ts'
import type { Observer } from './observer.ts'
import { PausedCommand } from './paused-command.ts'
import { blockingPop, scriptPop } from './pops.ts'
import { Prng } from './prng.ts'
import { applyRetireStep } from './producers/retire-step.ts'
import {
  isKnown,
  outOfOrder,
  type ProducerSessions,
  type ProducerState,
  sequenceTooLarge,
} from './producers/sessions.ts'
import type { Queries } from './queries.ts'
import { RepeatParser } from './repeat-parser.ts'
import { outOfMemory } from './replies/refusals.ts'
import { fail, internalError, NULL, NULL_ARRAY, OK, type Reply } from './replies/reply.ts'
import { REPLY_BYTES_MAX, ReplyRoom } from './replies/reply-room.ts'
import { flushScripts, loadScript, runScript } from './scripts/commands/scripts.ts'
import { PausedScript } from './scripts/paused-script.ts'
import { ScriptRemoval } from './scripts/script-removal.ts'
import { askedCommand } from './scripts/script-run.ts'
import { ScriptRunner } from './scripts/script-runner.ts'
import { transactionSpent } from './scripts/shared-work.ts'
import { setBlockEntries } from './stream/commands/block-entries.ts'
import { ARRIVE, foreseeStep } from './stream/commands/due.ts'
import { needsPartition, predecessorOf, xaddmany } from './stream/commands/xaddmany.ts'
import { type Election, isOutdated, NO_ELECTION } from './stream/delivery/election.ts'
import { readsUnforeseen } from './stream/extents/batch-commands.ts'
import { closeBlocks, rewriteExtent } from './stream/extents/closing.ts'
import { Unreadable } from './stream/extents/extent-table.ts'
import { StalledCommand, type Steps } from './stream/extents/stalled-command.ts'
import { undecided } from './stream/jobs/definition.ts'
import { prefetchStreams } from './stream/prefetch.ts'
import { TransactionRun, type TransactionSteps } from './transaction-run.ts'

const notAWrite = fail('ERR the command does not change anything')

/** The commands that run during an exclusive load, beside steps. They change no key's content. */
const DURING_LOAD: readonly unknown[] = [
  loadScript,
  flushScripts,
  setBlockEntries,
  closeBlocks,
  rewriteExtent,
]

type Outcome = Reply | Wait | PausedCommand

type Entry = {
  readonly payload: Buffer
  readonly view: DataView
  readonly outcomes: (Reply | Wait)[] | null
  readonly count: number
}

export class EntryApplier implements TransactionSteps {
  readonly runner: CommandRunner
  readonly scripts: ScriptRunner
  readonly load: ShardLoad
  /** Database 0. */
  readonly #keyspace: Keyspace
  readonly #queries: Queries
  readonly #env: MachineEnv
  readonly #ownership: Ownership
  /** Whether each command must be checked: the stamp of the entry is not the shard's, or a load is exclusive. */
  #checks = false
  // The state beside keys and ownership. A snapshot replaces it.
  /** Index of the last entry. */
  index: Index = 0
  election: Election = NO_ELECTION
  readonly #argv = new Argv()
  readonly #repeats = new RepeatParser(this.#argv)
  /** The observer, while an entry with clients on this node is applied. */
  #observer: Observer | null = null
  /** The entry that is being applied, or that waits for `resume`. */
  #entry: Entry | null = null
  #transaction: TransactionRun | null = null
  /** The script that the next `resume` continues. Its command is in `#argv`. */
  #script: PausedScript | null = null
  /** The command that waits for the disk. It is in `#argv` too. */
  stalled: StalledCommand | null = null
  /** See `Machine.isBroken`. */
  brokenBy: Unreadable | null = null
  /** The time that the paused script has taken so far, as the observer has measured it. */
  #scriptMs: Ms = 0
  /** Whether this call of `resume`, or the last one, has run a script or another command that may take as long. */
  mustPause = false
  /** Number of the current command within the entry, from 0. */
  #position = 0
  /** The commands before this number need no `prefetchStreams`. */
  #prefetched = 0
  /** The entry has had a `slotcast.arrive`, whose forecast has covered the later ones. */
  #hasArrivals = false
  /** Most bytes that one command of the entry may remove from the state and return. */
  #takenBytesMax = 0
  /** Where in the payload the last command ends. */
  #end = 0
  /** Room for all replies of one transaction. */
  readonly #room = new ReplyRoom()
  readonly #at: { -readonly [K in keyof ApplyContext]: ApplyContext[K] } = {
    now: 0,
    level: FIRST_LEVEL,
    electedAt: 0,
    stall: undefined,
    counters: null,
    asked: false,
    prng: new Prng(),
    blocks: true,
    again: false,
    kept: false,
    room: this.#room,
    taking: new ReplyRoom(),
  }
  /** The context for commands of producers. Their replies are kept, so they must be complete on every replica. */
  #keptAt: ApplyContext | null = null
  /** The producer of the last command that had one. */
  #producer: ProducerState | null = null

  constructor(ownership: Ownership, queries: Queries, env: MachineEnv) {
    this.#ownership = ownership
    this.#keyspace = ownership.keyspace
    this.runner = new CommandRunner(ownership, queries)
    this.scripts = new ScriptRunner(this.runner, env)
    this.load = new ShardLoad(this.#keyspace)
    this.#queries = queries
    this.#env = env
  }

  /** Time of the last entry; 0: none was applied. */
  get time(): Ms {
    return this.#at.now
  }

  get isApplying(): boolean {
    return this.#entry !== null
  }

  /** What the current command waits for; null: it needs neither the disk nor a repair. */
  get awaited(): Pick<StalledCommand, 'isReady' | 'lost'> | null {
    return this.stalled ?? this.#script?.repair ?? null
  }

  /** See `Machine.abandon`. */
  abandon(): void {
    this.#script?.abandon()
    if (this.awaited === null && this.brokenBy === null) return
    this.stalled?.abandon()
    this.#script = null
    this.stalled = null
    this.#transaction = null
    this.#entry = null
  }

  /** See `Machine.begin`. */
  begin(payload: Buffer, index: Index, outcomes: (Reply | Wait)[] | null, term: Term): void {
    this.finish()
    const at = this.#at
    // Clocks may return fractions, but IDs are whole numbers.
    at.now = Math.max(0, Math.floor(payloadNow(payload)))
    const level = appliedLevel(payload, this.#ownership.isKnown)
    // A leader whose map is behind writes a lower level than its predecessor.
    at.level = Math.max(level, this.election.term === 0 ? 0 : DELIVERY_LEVEL)
    if (at.level >= DELIVERY_LEVEL && isOutdated(this.election, term, at.now))
      this.elected({ term, at: at.now })
    at.asked = outcomes !== null
    at.counters = at.asked ? this.#env.counters : null
    this.#keptAt = null
    at.prng.seed(this.runner.digest ^ Math.imul(index, SPREAD))
    this.runner.digest = crc32c(payload, (this.runner.digest ^ Math.imul(index, SPREAD)) >>> 0)
    this.index = index
    this.#observer = outcomes === null ? null : this.#env.observer
    this.#observer?.entry()
    this.#position = 0
    this.#prefetched = 0
    this.#hasArrivals = false
    this.mustPause = false
    this.scripts.beginEntry()
    this.#end = PAYLOAD_HEADER_BYTES
    this.#takenBytesMax = payloadReplyBytes(payload) || REPLY_BYTES_MAX
    if (at.level === FIRST_RELEASE_LEVEL) this.#takenBytesMax = Number.POSITIVE_INFINITY
    this.#keyspace.shared.growth.begin(payloadGrant(payload))
    this.#checks = this.#ownership.mustCheck(payloadStamp(payload)) || this.load.state.isExclusive
    const view = new DataView(payload.buffer, payload.byteOffset, payload.length)
    this.#entry = { payload, view, outcomes, count: payloadCount(payload) }
  }

  elected(election: Election): void {
    this.election = election
    this.#at.electedAt = election.at
    this.#at.stall = election.stall
    this.#queries.election = election
  }

  /** See `Machine.resume`. */
  resume(most: number, isAlone = false): boolean {
    if (this.brokenBy !== null) return false
    try {
      return this.#resume(most, isAlone)
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error
      this.#keyspace.shared.extents.files?.failed(error.extent)
      if (this.#env.onBroken === null) throw error
      this.brokenBy = error
      this.#ownership.exporter?.fail(error.message)
      this.#env.onBroken(error)
      return this.#pause()
    }
  }

  #resume(most: number, isAlone: boolean): boolean {
    const entry = this.#entry
    if (entry === null) return true
    const { payload, outcomes, count } = entry
    this.#keyspace.shared.extents.isInEntry = true
    if (this.#position > 0 || this.#isInStep || this.stalled !== null)
      this.#observer?.resumed(this.#scriptMs)
    this.#keyspace.shared.begin(this.#at.now, this.index)
    this.#keyspace.shared.level = this.#at.level
    this.#keyspace.shared.isAsked = outcomes !== null
    // Others may have called a command's `parse` in the meantime.
    this.#repeats.forget()
    this.mustPause = false
    const isUrgent = isAlone || most === Number.POSITIVE_INFINITY
    if (this.#script !== null && !this.#resumeScript(this.#script, isUrgent)) return this.#pause()
    if (this.stalled !== null && !this.#resumeStalled(this.stalled, most)) return this.#pause()
    for (let left = most; this.#position < count; this.#position += 1) {
      if (left <= 0 || this.mustPause) return this.#pause()
      const from = this.#end
      let outcome: Outcome | null = null
      if (this.#transaction === null) {
        this.#prefetch(entry)
        if (this.#checks) outcome = this.#refuse(payload, from)
        outcome ??=
          payload[from] === PRODUCER_MARK
            ? this.#applyOfProducer(payload, from)
            : this.#applyOne(payload, from, this.#at)
      }
      if (outcome === null) {
        const transaction = this.#transaction as unknown as TransactionRun
        left = transaction.run(this, left)
        if (!transaction.isDone || this.#script !== null || this.stalled !== null)
          return this.#pause()
        this.#transaction = null
        outcome = transaction.end()
      } else if (outcome instanceof PausedCommand) {
        outcome.onEnd(reply => {
          outcomes?.push(reply)
          this.#position += 1
        })
        return this.#pause()
      } else {
        left -= 1
      }
      if (outcomes !== null) outcomes.push(outcome)
      if (this.#keyspace.shared.takeStrain()) this.mustPause = true
    }
    this.#observer?.entryDone()
    this.#entry = null
    assert(this.#end === payload.length, 'an entry ends with its last command')
    this.#keyspace.shared.rest()
    let sum = this.#ownership.epoch
    for (const { stored } of this.#keyspace.databases) sum += stored
    this.runner.digest = (this.runner.digest ^ Math.imul(sum, SPREAD)) >>> 0
    return true
  }

  #prefetch({ payload, count }: Entry): void {
    const position = this.#position
    if (position < this.#prefetched) return
    // The next commands are probably in the database of the last one.
    const { keyspace } = this.runner
    this.#prefetched = position + prefetchStreams(keyspace, payload, this.#end, count - position)
  }

  /** @returns whether it has ended */
  #resumeScript(script: PausedScript, isUrgent: boolean): boolean {
    this.#observer?.begin(askedCommand(this.#argv), this.#position)
    this.mustPause = true
    if (!script.resume(isUrgent)) return false
    this.#script = null
    return true
  }

  /** @returns whether it has run */
  #resumeStalled(stalled: StalledCommand, most: number): boolean {
    // Reads may have looked up other keys meanwhile.
    this.#keyspace.lastSlot = NO_SLOT
    const hasRun = stalled.resume(most === Number.POSITIVE_INFINITY)
    if (hasRun) this.stalled = null
    else this.mustPause = true
    return hasRun
  }

  /** Runs a command now, or once the disk has caught up with it. */
  #whenLoaded(steps: Steps): Outcome {
    const outcome = StalledCommand.begin(this.#keyspace.shared.extents, steps)
    if (!(outcome instanceof StalledCommand)) return outcome
    this.stalled = outcome
    this.mustPause = true
    return outcome
  }

  /** For a command that may make an extent. */
  #whenWritten(run: Steps['run']): Outcome {
    return this.#whenLoaded({ forecast: () => {}, addsExtent: true, run })
  }

  #pause(): false {
    this.#scriptMs = this.#observer?.paused() ?? 0
    this.#keyspace.shared.rest()
    return false
  }

  /**
   * Applies the rest of the current entry.
   *
   * @throws Unreadable if the machine is broken. Any other exception is fatal: callers must not catch it
   */
  finish(): void {
    while (this.#canResume) this.#resumeFatally()
    if (this.#entry !== null) throw this.brokenBy
  }

  /**
   * Like `finish`, for a reader that needs no index. Stops after a script outside a transaction: the state between two
   * commands is one that clients may see, and the other scripts of the entry could take minutes.
   */
  reachCommand(): void {
    while (this.#canResume && (!this.mustPause || this.#isInStep)) this.#resumeFatally()
  }

  /** Like `reachCommand`, for a reader of figures. Also stops within a script or a transaction that has paused. */
  reachPause(): void {
    while (this.#canResume && this.awaited === null) {
      if (this.mustPause && this.#transaction?.scriptWork !== null) return
      this.#resumeFatally()
    }
  }

  get #canResume(): boolean {
    return this.#entry !== null && this.brokenBy === null
  }

  /** Whether a script or a transaction has begun and not ended. */
  get #isInStep(): boolean {
    return this.#script !== null || this.#transaction !== null
  }

  #resumeFatally(): void {
    try {
      this.resume(Number.POSITIVE_INFINITY)
    } catch (error) {
      throw fatal(error)
    }
  }

  /** Parses a command of the entry into `#argv`, and selects its database. @returns where it ends */
  parseAt(position: number): number {
    const { payload } = this.#entry as Entry
    this.#repeats.forget()
    const end = parseMarked(this.#argv, payload, position, payload.length)
    assert(end > 0 && this.#argv.count > 0, () => `command at ${position} is broken: ${end}`)
    this.runner.select(this.#argv.database)
    return end
  }

  /** Skips the command or transaction that begins at `position`. */
  #skip(payload: Buffer, position: number): void {
    if (payload[position] === TRANSACTION_MARK) {
      this.#end = readTransaction(payload, position).end
      return
    }
    this.#end = this.parseAt(payload[position] === AGAIN_MARK ? position + 1 : position)
  }

  /** Skips the command at `from` with its producer's mark, if it is not served here now. @returns why, or null */
  #refuse(payload: Buffer, from: number): Reply | null {
    const start = payload[from] === PRODUCER_MARK ? readProducerMark(payload, from).end : from
    const refusal =
      this.#refusalOfLoad(payload, start) ?? this.#ownership.refusal(slotAt(payload, start))
    if (refusal !== null) this.#skip(payload, start)
    return refusal
  }

  #refusalOfLoad(payload: Buffer, position: number): Reply | null {
    const refusal = this.load.writeRefusal
    if (refusal === null || payload[position] === TRANSACTION_MARK) return refusal
    this.parseAt(payload[position] === AGAIN_MARK ? position + 1 : position)
    const spec = machineTable.find(this.#argv)
    return isError(spec) || DURING_LOAD.includes(spec) ? null : refusal
  }

  /** Applies the step of a load in `#argv`. @returns null: it is none */
  #applyLoadStep(): Reply | null {
    const step = this.#at.level >= REDIS_8_LEVEL ? readLoadStep(this.#argv) : null
    if (step === null) return null
    this.#keyspace.shared.savepoint?.release()
    const reply = this.load.apply(step, this.#at.level, (state, frames) =>
      new Put(state, this.runner, this.scripts.table, this.#at).apply(frames),
    )
    this.#checks ||= this.load.state.isExclusive
    this.mustPause = true
    return reply
  }

  /** Applies the step in `#argv` that retires producers or folds removals. @returns null: it is neither */
  #applyReclaimStep(): Reply | null {
    const { level, now } = this.#at
    if (level < RECLAIM_LEVEL) return null
    return (
      applyRetireStep(this.#ownership, this.#argv, now) ?? applyFoldStep(this.#keyspace, this.#argv)
    )
  }

  /** Applies the news of a stall in `#argv`. @returns null: it is none */
  #applyStall(): Reply | null {
    const stall = this.#at.level >= STALL_LEVEL ? readStall(this.#argv) : null
    if (stall !== null) this.elected({ ...this.election, stall })
    return stall && OK
  }

  /** Applies the step of a move in `#argv`. @returns null: it is none */
  #applyStep(): Reply | null {
    const step = readMoveStep(this.#argv)
    if (step === null) return null
    this.#keyspace.shared.savepoint?.release()
    // A recovered cluster has no load.
    if (step.kind === 'reset') this.load.become(new LoadState())
    const reply = applyStep(this.#ownership, step, { index: this.index, now: this.#at.now })
    this.#checks ||= this.#ownership.mustCheck(payloadStamp((this.#entry as Entry).payload))
    return reply
  }

  /** Applies the command that begins at `position`. @returns null: it is a transaction, which now begins */
  #applyOne(payload: Buffer, position: number, at: ApplyContext): Outcome | null {
    const mark = payload[position]
    if (mark === TRANSACTION_MARK) {
      // The other half is for what the transaction reads, which followers leave out.
      at.taking.begin(this.#takenBytesMax / 2)
      return this.#beginTransaction(payload, position, { ...at, blocks: false })
    }
    at.taking.begin(this.#takenBytesMax)
    const comparison = this.#repeats.parse((this.#entry as Entry).view, position)
    if (comparison !== 'unparsed') {
      this.#end = this.#argv.end
      return comparison === 'repeated' ? this.#executeRepeat(at) : this.#execute(at)
    }
    const isAgain = mark === AGAIN_MARK
    this.#end = this.parseAt(isAgain ? position + 1 : position)
    return this.#execute(isAgain ? { ...at, again: true } : at)
  }

  /** Runs the command in `#argv`, which must be a write. */
  #execute(at: ApplyContext): Outcome {
    const spec = machineTable.find(this.#argv)
    if (isError(spec))
      return (
        this.#applyReclaimStep() ??
        this.#applyStall() ??
        this.#whenWritten(() => this.#applyStep() ?? this.#applyLoadStep() ?? spec)
      )
    if (spec.apply === undefined) return this.#executeScript(spec, at)
    if (spec === closeBlocks) return this.#whenWritten(() => this.#write(spec, at))
    const held = spec === xaddmany && at.kept ? this.#heldBack() : null
    if (held !== null) return held
    return this.#mayRead(spec) ? this.#writeWhenLoaded(spec, at) : this.#write(spec, at)
  }

  /**
   * The reply to the producer's batch in `#argv` if it would overtake the one before it, or null. `apply` does not ask,
   * because a move repeats the batch without its mark.
   */
  #heldBack(): Reply | null {
    const producer = this.#producer as ProducerState
    const before = predecessorOf(this.#argv)
    if (before === 0) return null
    if (!producer.isPast(before)) return outOfOrder
    // Jobs that have missed their partition are sent again. Another client may have made it in the meantime.
    const hasMissed = producer.replies.get(before)?.kind === 'null' && needsPartition(this.#argv)
    return hasMissed ? NULL : null
  }

  /** Whether the write in `#argv` may read extents. @param args if they are known */
  #mayRead(spec: CommandSpec, args?: unknown): boolean {
    const { keyspace } = this.runner
    if (spec.forecast === undefined || !keyspace.shared.extents.mayDefer) return false
    if (keyspace.table.longStreams.stored.size === 0) return false
    return args === undefined || spec.mayRead?.(keyspace, this.#argv, args) !== false
  }

  /** Others may parse commands while it waits, so each step parses anew. */
  #writeWhenLoaded(spec: CommandSpec, at: ApplyContext): Outcome {
    const step = spec.name === ARRIVE && !this.#hasArrivals ? this.#entry : null
    this.#hasArrivals ||= step !== null
    const forecast = (): void => {
      if (step !== null) foreseeStep(this.#keyspace, step.payload, this.#end, at)
      const args = spec.parse?.(this.#argv)
      if (!isError(args)) spec.forecast?.(this.runner.keyspace, this.#argv, at, args)
    }
    return this.#whenLoaded({ forecast, run: () => this.#write(spec, at) })
  }

  #write(spec: CommandSpec, at: ApplyContext): Reply | Wait {
    const observer = this.#observer
    if (observer !== null) observer.begin(spec, this.#position)
    const args = spec.parse === undefined ? undefined : spec.parse(this.#argv)
    let outcome: Reply | Wait
    if (isError(args)) outcome = args
    else if (spec.putsBack === undefined) outcome = this.runner.change(spec, args, this.#argv, at)
    else outcome = this.#pop(spec, args, at)
    if (observer !== null) observer.end(this.#argv, outcome)
    if (spec.isSlowWrite) this.mustPause = true
    this.#repeats.remember(spec, args)
    return outcome
  }

  /** Runs the blocking pop in `#argv`. For a listener the reply is made on every replica. */
  #pop(spec: CommandSpec, args: unknown, at: ApplyContext): Reply | Wait {
    if (!this.#reportsPops(at)) return this.runner.change(spec, args, this.#argv, at)
    const outcome = this.runner.change(spec, args, this.#argv, { ...at, asked: true })
    this.#reportPop(blockingPop(spec, args, this.#argv, outcome))
    return outcome
  }

  #reportsPops(at: ApplyContext): boolean {
    return at.blocks && !at.kept && this.#env.popListener !== null
  }

  #reportPop(pop: Pop | null): void {
    if (pop !== null) this.#env.popListener?.popped(this.#position, pop)
  }

  /** Runs the command in `#argv` if it is one of those for scripts. */
  #executeScript(spec: CommandSpec, at: ApplyContext): Reply | PausedScript {
    if (spec !== runScript) return this.scripts.change(spec, this.#argv) ?? notAWrite
    const observer = this.#observer
    observer?.begin(askedCommand(this.#argv), this.#position)
    const hasClient = (this.#entry as Entry).outcomes !== null
    const shared = this.#transaction?.meetScript() ?? null
    const removal = this.#reportsPops(at) ? new ScriptRemoval() : null
    const outcome = this.scripts.apply(this.#argv, at, { hasClient, removal }, shared)
    this.mustPause = true
    // Replicas differ in the key that they have reached last, if the run was undone.
    if (at.level >= UNDO_LEVEL) this.#keyspace.lastSlot = NO_SLOT
    if (outcome instanceof PausedScript)
      this.#script = outcome.onEnd(reply => this.#endScript(reply, removal))
    else this.#endScript(outcome, removal)
    return outcome
  }

  #endScript(reply: Reply, removal: ScriptRemoval | null): void {
    if (removal !== null) this.#reportPop(scriptPop(removal, this.#argv, reply))
    this.#observer?.end(this.#argv, reply)
  }

  /** Runs the command in `#argv` with the spec and the parsed arguments of the one before. */
  #executeRepeat(at: ApplyContext): Outcome {
    const spec = this.#repeats.spec as CommandSpec
    if (spec === closeBlocks || this.#mayRead(spec, this.#repeats.args)) return this.#execute(at)
    const observer = this.#observer
    if (observer !== null) observer.begin(spec, this.#position)
    const outcome = this.runner.change(spec, this.#repeats.args, this.#argv, at)
    if (observer !== null) observer.end(this.#argv, outcome)
    return outcome
  }

  /** @returns the null array if a watched key changed, and then no command runs; null: the commands are to run */
  #beginTransaction(payload: Buffer, from: number, at: ApplyContext): Reply | null {
    const head = readTransaction(payload, from)
    this.#end = head.end
    if (this.hasChanged(head.watches, at.now)) return NULL_ARRAY
    // A reply that is kept must be equal on all replicas, whatever their own limits are.
    this.#room.begin(at.kept ? REPLY_BYTES_MAX : this.#env.replyBytesMax())
    this.#transaction = new TransactionRun(head, at)
    return null
  }

  runParsed(at: ApplyContext): Outcome {
    const spec = machineTable.find(this.#argv)
    if (isError(spec)) return spec
    if (this.#transaction?.scriptWork?.admits(this.runner.keyspace, spec, this.#argv) === false)
      return transactionSpent
    if (spec.query === undefined) {
      const outcome = this.#execute(at)
      if (outcome instanceof PausedCommand) return outcome.onEnd(late => this.#count(late))
      this.#count(outcome)
      return outcome
    }
    // Reads change nothing and have their own random numbers, so replicas without the client skip
    // them. If the reply is kept, every replica runs them with the entry's random numbers.
    if (!at.asked) return NULL_ARRAY
    const { extents } = this.#keyspace.shared
    if (!extents.mayDefer || !readsUnforeseen(spec, this.#argv))
      return this.#readInTransaction(spec, at)
    const isOptional = !at.kept
    const reading =
      <T>(read: () => T) =>
      (): T => {
        extents.isInEntry = !isOptional
        try {
          return read()
        } finally {
          extents.isInEntry = true
        }
      }
    return this.#whenLoaded({
      forecast: reading(() => this.runner.rehearse(spec, this.#argv, at)),
      run: reading(() => this.#readInTransaction(spec, at)),
      isOptional,
    })
  }

  /** Takes room for the reply to a write in a transaction. */
  #count(outcome: Reply | Wait): void {
    if (!(outcome instanceof Wait)) this.#room.made(outcome)
  }

  /** A read that throws has changed nothing: the client gets an error, and the transaction continues. */
  #readInTransaction(spec: CommandSpec, at: ApplyContext): Reply | Wait {
    const observer = this.#observer
    observer?.begin(spec, this.#position)
    let outcome: Reply | Wait = internalError
    try {
      outcome = this.runner.read(spec, this.#argv, at)
    } catch (error) {
      const { faults } = this.#env
      if (faults === null || error instanceof Unreadable) throw error
      faults.survive(error, spec.name)
    }
    observer?.end(this.#argv, outcome)
    return outcome
  }

  /** Whether a watched key has changed since `Machine.watch`. */
  hasChanged(watches: readonly Watched[], now: Ms): boolean {
    return watches.some(watched => {
      const keyspace = this.#keyspace.database(databaseOf(watched.key))
      const key = bareKey(watched.key)
      return (
        keyspace.history.isChanged(key, keyspace.recordOf(key), watched, now) ||
        this.#ownership.isTakenAfter(key, watched.index)
      )
    })
  }

  /** Applies a producer's command once. @returns null: it is a transaction, which now begins */
  #applyOfProducer(payload: Buffer, position: number): Outcome | null {
    const { id, epoch, sequence, end } = readProducerMark(payload, position)
    const ownership = this.#ownership
    let slot = ownership.ledgers.all.length > 0 ? slotAt(payload, end) : NO_SLOT
    const sessions = slot < 0 ? ownership.sessions : ownership.sessionsOf(slot)
    sessions.firstReleaseEntry = this.#at.level === FIRST_RELEASE_LEVEL ? this.index : 0
    const known =
      sequence < 0 ? sequenceTooLarge : sessions.begin(id, epoch, sequence, this.#at.now)
    if (isKnown(known)) {
      this.#skip(payload, end)
      return known
    }
    this.#producer = known
    this.#keptAt ??= { ...this.#at, asked: true, kept: true }
    this.#keyspace.lastSlot = NO_SLOT
    const outcome = this.#applyOne(payload, end, this.#keptAt)
    if (outcome instanceof StalledCommand)
      return outcome.onEnd(late =>
        this.#keep(sessions, known, sequence, this.#slotOfRun(slot, end), late),
      )
    slot = this.#slotOfRun(slot, end)
    if (outcome !== null && !(outcome instanceof PausedCommand)) {
      this.#keep(sessions, known, sequence, slot, outcome)
      return outcome
    }
    const keep = this.#keep.bind(this, sessions, known, sequence, slot)
    if (outcome === null) (this.#transaction as TransactionRun).keep = keep
    return outcome?.onEnd(keep) ?? null
  }

  /** The slot of the command at `position`, which has just run. @param slot negative: it is not known yet */
  #slotOfRun(slot: Slot, position: number): Slot {
    if (slot >= 0 || !this.#ownership.isKnown) return slot
    // Most commands find or create a key, which knows its slot.
    const { lastSlot } = this.#keyspace
    if (lastSlot >= 0) return lastSlot
    return Math.max(NO_SLOT, slotAt((this.#entry as Entry).payload, position))
  }

  #keep(
    sessions: ProducerSessions,
    producer: ProducerState,
    sequence: number,
    slot: Slot,
    outcome: Reply | Wait,
  ): void {
    // Other commands meet these refusals before the log, and may be sent again under their number.
    if (this.scripts.isRefusal(outcome)) return
    // Clients repeat these under their number too, and would get the same reply forever.
    if (outcome === outOfMemory && this.#at.level >= OOM_RETRY_LEVEL) return
    if (outcome === undecided || outcome === outOfOrder) return
    if (outcome instanceof Wait) sessions.noteWait(producer, sequence, slot)
    else sessions.remember(producer, sequence, outcome, slot)
    this.#ownership.exporter?.afterOutcome(producer, sequence, slot, outcome)
  }
}
