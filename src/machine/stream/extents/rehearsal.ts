// Runs a leader's next batch and undoes it, to find the commands that need a lost block. Earlier entries are applied.
//
// It uses the savepoint of scripts. Nobody hears of its writes, and nothing else runs before they are undone.

import type { Argv } from '../../../base/argv.ts'
import type { ScreenedBatch } from '../../../base/extent.ts'
import {
  PRODUCER_MARK,
  payloadGrant,
  payloadLevel,
  payloadNow,
  payloadReplyBytes,
} from '../../../base/payload.ts'
import { readTransaction, TRANSACTION_MARK } from '../../../base/transaction.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { CommandRunner } from '../../command-runner.ts'
import type { EntryApplier } from '../../entry-applier.ts'
import { FIRST_TRY_WORK } from '../../lua/limits.ts'
import type { MachineEnv } from '../../machine-env.ts'
import type { Ownership } from '../../moves/ownership.ts'
import { Prng } from '../../prng.ts'
import { Queries } from '../../queries.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { REPLY_BYTES_MAX, ReplyRoom } from '../../replies/reply-room.ts'
import { runScript } from '../../scripts/commands/scripts.ts'
import { ScriptRunner } from '../../scripts/script-runner.ts'
import { Savepoint } from '../../undo/savepoint.ts'
import type { ReadArgs } from '../commands/read-options.ts'
import { BLOCK_ENTRIES, type Stream } from '../stream.ts'
import { readsUnforeseen, storedStreamsOf, streamsOf, visitCommands } from './batch-commands.ts'
import { rewriteExtent } from './closing.ts'
import { Unreadable } from './extent-table.ts'
import { Fetch } from './fetch.ts'
import { storedStreams } from './named.ts'
import type { Removals } from './removals.ts'

/** Of all scripts of a batch. The node does nothing else meanwhile. */
const WORK_MAX = 4 * FIRST_TRY_WORK
/** An undo rebuilds the groups and tables of a stream. With more than this it would hold the node too long. */
const REBUILT_BYTES_MAX = 1024 * 1024
/** A stream whose tasks were refused tries them again after this time. */
const TASKS_AGAIN_MS: Ms = 1_000
const TASKS = [
  'slotcast.due',
  'slotcast.arrive',
  'slotcast.sweep-ids',
  'slotcast.refill',
  'slotcast.overtake',
]
/** Ends a rehearsal that has to wait for the disk. */
const LACKING = Symbol('lacking')

export type Rehearsed = {
  readonly ownership: Ownership
  readonly applier: EntryApplier
  readonly env: MachineEnv
}

/** What the rehearsals of one batch share. */
type Findings = {
  readonly fetch: Fetch
  /** By position in the batch. */
  readonly refusals: Map<number, ErrorReply>
  /** No other one may follow, so commands are judged by their keys. */
  readonly isLast: boolean
}

export class Rehearsal {
  readonly #shard: Rehearsed
  readonly #batch: ScreenedBatch
  readonly #findings: Findings
  readonly #runner: CommandRunner
  readonly #scripts: ScriptRunner
  readonly #at: ApplyContext
  #work = 0
  /** Entries that the reads which were not run would have taken, by group and keys. */
  readonly #taken = new Map<string, number>()
  /** What the commands that were not run would have removed. */
  readonly #removals = new Map<object, Removals>()

  constructor(shard: Rehearsed, batch: ScreenedBatch, findings: Findings) {
    const { ownership, applier, env } = shard
    this.#shard = shard
    this.#batch = batch
    this.#findings = findings
    this.#runner = new CommandRunner(
      { keyspace: ownership.keyspace, exporter: null },
      new Queries(),
    )
    this.#scripts = new ScriptRunner(this.#runner, env)
    this.#at = {
      now: payloadNow(batch.payload),
      level: payloadLevel(batch.payload),
      electedAt: applier.election.at,
      stall: applier.election.stall,
      counters: null,
      asked: true,
      prng: new Prng(),
      blocks: false,
      again: false,
      kept: false,
      room: new ReplyRoom(),
      taking: new ReplyRoom(),
    }
  }

  /** @returns false: another one has to follow, once the fetch is ready */
  run(): boolean {
    const { ownership, applier } = this.#shard
    const { shared } = ownership.keyspace
    const { now, index, level, listener, scriptTime, strain } = shared
    const savepoint = Savepoint.begin(ownership.keyspace, true)
    shared.begin(this.#at.now, applier.index + 1)
    shared.growth.begin(payloadGrant(this.#batch.payload))
    Object.assign(shared, { level: this.#at.level, listener: null, isAsked: false })
    shared.extents.isInEntry = true
    const isDone = this.#batch.starts.every((start, i) => this.#tryCommand(start, i))
    for (const _ of savepoint.rollBack());
    Object.assign(shared, { now, index, level, listener, scriptTime, strain })
    shared.rest()
    if (isDone && this.#findings.refusals.size > 0) this.#resetAlarms()
    return isDone
  }

  /** @returns whether the next command can follow */
  #tryCommand(start: number, position: number): boolean {
    const { payload, marks } = this.#batch
    const { fetch, refusals, isLast } = this.#findings
    const { shared } = this.#runner.keyspace
    const { changeNumber } = shared
    const { now, room, taking } = this.#at
    const head = payload[start] === TRANSACTION_MARK ? readTransaction(payload, start) : null
    if (refusals.has(position) || this.#shard.applier.hasChanged(head?.watches ?? [], now))
      return true
    const isKept = payload[marks[position] as number] === PRODUCER_MARK
    room.begin(REPLY_BYTES_MAX)
    taking.begin((payloadReplyBytes(payload) || REPLY_BYTES_MAX) / (head === null ? 1 : 2))
    try {
      visitCommands(payload, start, (spec, argv) => {
        // A read in a transaction can fail by itself, unless all replicas keep its reply.
        if (spec.query === undefined || isKept) this.#execute(spec, argv)
      })
      return true
    } catch (error) {
      if (error === LACKING) return false
      if (!(error instanceof Unreadable)) throw error
      if (!error.extent.isLost && !isLast) {
        fetch.addFlawed(error.extent, error.range)
        return false
      }
      refusals.set(position, error.reply)
      return shared.changeNumber === changeNumber
    }
  }

  /** Keys that a move or a load is working on cannot be undone. */
  #mayWrite(spec: CommandSpec, argv: Argv): boolean {
    const { ownership, applier } = this.#shard
    if (ownership.exporter !== null || applier.load.state.isExclusive) return false
    return streamsOf(this.#runner.keyspace, spec, argv).every(isCheapToUndo)
  }

  #execute(spec: CommandSpec, argv: Argv): void {
    const runner = this.#runner
    runner.select(argv.database)
    if (this.#findings.isLast) this.#judgeByKeys(spec, argv)
    else if (spec === runScript) this.#runScript(argv)
    else if (spec.apply !== undefined) this.#write(spec, argv)
    else if (readsUnforeseen(spec, argv)) runner.read(spec, argv, this.#at)
  }

  #runScript(run: Argv): void {
    const work =
      this.#mayWrite(runScript, run) && this.#work < WORK_MAX
        ? this.#scripts.rehearse(run, this.#at, this.#shard.applier.scripts.table)
        : Infinity
    this.#work += Math.min(work, FIRST_TRY_WORK)
    this.#runner.select(run.database)
    if (work === Infinity) this.#judgeByKeys(runScript, run)
  }

  #write(spec: CommandSpec, argv: Argv): void {
    const args = spec.parse?.(argv)
    if (isError(args)) return
    const { keyspace } = this.#runner
    const mayWrite = this.#mayWrite(spec, argv)
    const at = mayWrite ? this.#at : { ...this.#at, removals: this.#removals }
    if (!mayWrite && spec.name === 'xreadgroup')
      this.#loadAfterOthers(spec, argv, args as ReadArgs<unknown>)
    else if (spec.forecast !== undefined)
      this.#load(() => spec.forecast?.(keyspace, argv, at, args))
    // The leader's other commands change more than keys, and nothing that a later one reads.
    const isOwn =
      spec.name.startsWith('slotcast.') && (spec.forecast === undefined || spec === rewriteExtent)
    const isCostly =
      spec.isSlowWrite &&
      spec.forecast === undefined &&
      storedStreamsOf(keyspace, spec, argv).length === 0
    if (mayWrite && !isOwn && !isCostly) this.#runner.change(spec, args, argv, this.#at)
  }

  /** The group stays where it is, so the forecast has to cover its earlier reads in the batch too. */
  #loadAfterOthers(spec: CommandSpec, argv: Argv, args: ReadArgs<unknown>): void {
    const reader = `${args.group} ${args.keys.join()}`
    const earlier = this.#taken.get(reader) ?? 0
    const taken = earlier + Math.min(args.count, args.maxCount)
    // Its own forecast will not count the block in which it begins.
    const count = taken + (this.#runner.keyspace.shared.blockEntries || BLOCK_ENTRIES)
    const all = earlier === 0 ? args : { ...args, count, maxCount: count, maxSize: Infinity }
    this.#load(() => spec.forecast?.(this.#runner.keyspace, argv, this.#at, all))
    this.#taken.set(reader, taken)
  }

  /** An entry waits for all that its forecast names, so a lost block counts even if the command would not read it. */
  #load(forecast: () => void): void {
    const { extents } = this.#runner.keyspace.shared
    const { fetch } = this.#findings
    const probe = new Fetch(extents.cache, true)
    extents.attempt(probe, forecast)
    const { lost, isEmpty } = probe
    const damage = lost === null ? null : new Unreadable(lost, probe.rangeOf(lost))
    if (damage === null && !isEmpty) extents.attempt(fetch, forecast)
    probe.release()
    if (damage !== null) throw damage
    if (fetch.isLacking) throw LACKING
  }

  /** For a command that cannot be tried: it may read any block of its streams. */
  #judgeByKeys(spec: CommandSpec, argv: Argv): void {
    const { keyspace } = this.#runner
    if (spec.forecast === undefined && !readsUnforeseen(spec, argv)) return
    if (spec.mayRead !== undefined) {
      const args = spec.parse?.(argv)
      if (isError(args) || !spec.mayRead(keyspace, argv, args)) return
    }
    for (const { runs } of storedStreamsOf(keyspace, spec, argv))
      for (const { extent } of runs.stored()) if (extent.isLost) throw new Unreadable(extent, null)
  }

  /** A table may have a loss to note. An undo makes an alarm ring at once, so refused tasks are put off. */
  #resetAlarms(): void {
    const { payload, starts } = this.#batch
    for (const keyspace of this.#runner.keyspace.databases)
      for (const [key, { jobIndex }] of storedStreams(keyspace))
        if (jobIndex !== null) keyspace.alarms.advance(key, this.#at.now + TASKS_AGAIN_MS)
    for (const position of this.#findings.refusals.keys())
      visitCommands(payload, starts[position] as number, (spec, argv) => {
        const { alarms } = this.#runner.keyspace.database(argv.database)
        if (TASKS.includes(spec.name)) alarms.set(argv.key(1), this.#at.now + TASKS_AGAIN_MS)
      })
  }
}

function isCheapToUndo({ groups, delivery, idempotence }: Stream): boolean {
  let bytes = (delivery?.memoryBytes() ?? 0) + (idempotence?.memoryBytes() ?? 0)
  for (const group of groups.values()) bytes += group.memoryBytes()
  return bytes <= REBUILT_BYTES_MAX
}
