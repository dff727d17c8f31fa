// The commands that a session queues between MULTI and EXEC.
//
// Commands for the shard are copied back to back into one buffer, which EXEC proposes as one command. Commands that the
// node answers itself are functions. They run after the others, and their replies go to their places
// (transaction-reply.ts). SELECT is one of them, so each command for the shard is marked with its database when it is
// queued.

import { Argv } from '../../base/argv.ts'
import {
  DATABASE_MARK_BYTES,
  type Database,
  parseMarked,
  writeDatabaseMark,
} from '../../base/database.ts'
import { limits } from '../../base/limits.ts'
import { writeTransaction } from '../../base/transaction.ts'
import type { CommandSpec } from '../../machine/command.ts'
import {
  ADDED_BYTES_MAX,
  GrowthEstimate,
  isSearching,
  WorkEstimate,
} from '../../machine/cost/work.ts'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import { isEval, isFcall } from '../../machine/scripts/commands/scripts.ts'
import { joinSlots, NO_KEYS } from '../../topology/route.ts'
import type { User } from '../acl/user.ts'
import type { MachinePort } from '../ports.ts'
import type { Watch } from './watch.ts'

const BYTES_MIN = 1024
/** Memory that small arguments take as elements, compared with their bytes in the command. */
const ELEMENT_FACTOR = 3
/** The rough estimate is enough if it takes at most one of so many parts of the free memory. */
const ROUGH_SHARE = 4
/** Number of commands after which the estimate is compared with the free memory again. */
const CHECK_EVERY = 10_000
/** Memory for a queued command beside its bytes, roughly. */
const STEP_BYTES = 48

/** A command between MULTI and EXEC. */
export type TransactionStep = {
  readonly spec: CommandSpec
  /** Answers it on this node. Null: it goes to the shard. */
  readonly runHere: (() => Reply) | null
  /** The arguments of a command that this node runs. Absent: it goes to the shard, or is refused. */
  readonly argv?: Argv
  /** The command is a valid SELECT, of `argv.database`. */
  readonly selects?: boolean
}

/** What a transaction asks of a command for the shard (`Command` in command-index.ts). */
type ShardCommand = {
  readonly spec: CommandSpec
  readonly writes: boolean
  readonly grows: boolean
}

export class Transaction {
  readonly steps: TransactionStep[] = []
  /** The database of the next command; null: that of the session, because no SELECT is queued. */
  database: Database | null = null
  /** Whose rights all commands had when they were queued; null: nobody's, or those of several. */
  judgedFor: User | null = null
  /** The client's commands are queued unchanged, and EXEC sends them to the leader (no-slots/). */
  isForwarded = false
  /** A command was refused, so EXEC refuses them all. */
  dirty = false
  /** The slot of all keys so far, or NO_KEYS, or CROSS_SLOT. */
  slot: number = NO_KEYS
  writes = false
  grows = false
  /** Some commands for the shard are EVAL or its like. */
  hasScripts = false
  /** Some commands are FCALL or FUNCTION. */
  needsLibraries = false
  /** Some commands read more than the keys they name, so EXEC estimates their work first (`isTooLong`). */
  searches = false
  /** Bytes that its COPY commands add, as estimated by `isTooLong`. */
  copiedBytes = 0
  /** Steps with `runHere`. */
  hereCount = 0
  #bytes = Buffer.allocUnsafe(BYTES_MIN)
  #used = 0
  /** Bytes of the commands with `runHere`. */
  #hereBytes = 0

  /** Commands that go to the shard. */
  get shardCount(): number {
    return this.steps.length - this.hereCount
  }

  /** Bytes of all commands so far. */
  get bytes(): number {
    return this.#used + this.#hereBytes
  }

  /** Memory for all commands so far, roughly. */
  get memoryBytes(): number {
    return this.#bytes.length + this.#hereBytes + this.steps.length * STEP_BYTES
  }

  /** Whether another command of `bytes` would exceed a limit. */
  isFull(bytes: number): boolean {
    return (
      this.steps.length >= limits.transactionCommandsMax ||
      this.bytes + bytes > limits.transactionBytesMax
    )
  }

  /** A command was refused. EXEC will run none, so their bytes are freed. */
  abort(): void {
    this.dirty = true
    this.#bytes = Buffer.alloc(0)
    this.#used = 0
  }

  /** Queues a command for the shard. Its bytes are copied. */
  add({ spec, writes, grows }: ShardCommand, argv: Argv, slot: number): void {
    this.steps.push({ spec, runHere: null })
    if (this.dirty) return
    const length = argv.end - argv.start
    this.#reserve(length + DATABASE_MARK_BYTES)
    this.#used = writeDatabaseMark(this.#bytes, this.#used, argv.database)
    argv.buffer.copy(this.#bytes, this.#used, argv.start, argv.end)
    this.#used += length
    this.slot = joinSlots(this.slot, slot)
    if (writes) this.writes = true
    if (grows) this.grows = true
    if (isEval(spec)) this.hasScripts = true
    if (isFcall(spec)) this.needsLibraries = true
    if (!this.searches && isSearching(spec, argv)) this.searches = true
  }

  /** Queues a command that the node answers itself. It keeps `argv`. */
  addHere(
    spec: CommandSpec,
    argv: Argv,
    slot: number,
    runHere: () => Reply,
    selected: Database | null = null,
  ): void {
    this.slot = joinSlots(this.slot, slot)
    this.hereCount += 1
    this.#hereBytes += argv.end - argv.start
    if (isFcall(spec) || spec.name.startsWith('function|')) this.needsLibraries = true
    if (selected !== null) this.database = argv.database = selected
    this.steps.push({ spec, runHere, argv, selects: selected !== null })
  }

  /**
   * A copy of the transaction in which an error takes the place of some commands for the shard, or of a SELECT.
   *
   * @param first   the database of the session
   * @param errorOf the error, or null: the command stays
   */
  without(
    first: Database,
    errorOf: (spec: CommandSpec, argv: Argv) => ErrorReply | null,
  ): Transaction {
    const rest = new Transaction()
    const argv = new Argv()
    let at = 0
    let database = first
    for (const step of this.steps) {
      const { spec, runHere } = step
      if (runHere !== null) {
        const select = step.selects === true ? step.argv : undefined
        const refusal = select === undefined ? null : errorOf(spec, select)
        if (select !== undefined && refusal === null) database = select.database
        rest.steps.push(refusal === null ? step : { spec, runHere: () => refusal })
        continue
      }
      at = parseMarked(argv, this.#bytes, at, this.#used)
      argv.database = database
      const error = errorOf(spec, argv)
      const grows = spec.flags.includes('denyoom')
      const writes = spec.apply !== undefined || isEval(spec)
      if (error === null) rest.add({ spec, writes, grows }, argv, this.slot)
      else {
        rest.hereCount += 1
        rest.steps.push({ spec, runHere: () => error })
      }
    }
    rest.hereCount += this.hereCount
    rest.#hereBytes = this.#hereBytes
    rest.slot = this.slot
    return rest
  }

  /**
   * The commands for the shard, with others in place of its scripts.
   *
   * @returns null: `runOf` has returned null, or they are too large together
   */
  withScripts(runOf: (spec: CommandSpec, argv: Argv) => Argv | null): Transaction | null {
    const other = new Transaction()
    this.forShard((spec, asked) => {
      const argv = isEval(spec) ? runOf(spec, asked) : asked
      if (argv === null || other.isFull(argv.end - argv.start)) return false
      other.add({ spec, writes: true, grows: false }, argv, this.slot)
      return true
    })
    return other.shardCount === this.shardCount ? other : null
  }

  /** The commands for the shard as one command of the log (base/transaction.ts). */
  sealed(watch: Watch | null): Argv {
    const argv = new Argv()
    const watched = watch === null ? [] : watch.all
    argv.buffer = writeTransaction(watched, this.shardCount, this.#bytes.subarray(0, this.#used))
    argv.end = argv.buffer.length
    return argv
  }

  /** Visits the commands for the shard until `visit` returns false. `argv` is the same object each time. */
  forShard(visit: (spec: CommandSpec, argv: Argv) => unknown): void {
    if (this.dirty) return
    const argv = new Argv()
    let at = 0
    for (const { spec, runHere } of this.steps) {
      if (runHere !== null) continue
      at = parseMarked(argv, this.#bytes, at, this.#used)
      if (visit(spec, argv) === false) return
    }
  }

  /** Visits all commands that will run, in their order, until `visit` returns false. */
  forAll(visit: (spec: CommandSpec, argv: Argv) => boolean): void {
    const parsed = new Argv()
    let at = 0
    for (const { spec, runHere, argv } of this.steps) {
      if (runHere === null) at = parseMarked(parsed, this.#bytes, at, this.#used)
      const words = runHere === null ? parsed : argv
      if (words !== undefined && !visit(spec, words)) return
    }
  }

  /** Whether the commands for the shard would block it for too long (`limits.transactionWorkMsMax`). */
  isTooLong(machine: Pick<MachinePort, 'keyspace' | 'replyBytesMax'>): boolean {
    if (!this.searches) return false
    const estimate = new WorkEstimate(machine.keyspace, machine.replyBytesMax())
    this.forShard((spec, argv) => estimate.add(spec, argv))
    this.copiedBytes = estimate.copied
    return estimate.total > limits.transactionWorkMsMax * 1000
  }

  /**
   * Estimates how much memory the commands for the shard add at most.
   *
   * @param hasRoom whether there is memory for so many bytes. If not, a slower and better estimate is made
   */
  addedBytes(machine: Pick<MachinePort, 'keyspace'>, hasRoom: (bytes: number) => boolean): number {
    if (!this.grows) return 0
    const given = this.copiedBytes + this.#used * ELEMENT_FACTOR
    const most = given + this.shardCount * ADDED_BYTES_MAX
    if (hasRoom(most * ROUGH_SHARE)) return most
    const estimate = new GrowthEstimate(machine.keyspace)
    let count = 0
    this.forShard((spec, argv) => {
      estimate.add(spec, argv)
      count += 1
      return count % CHECK_EVERY !== 0 || hasRoom(given + estimate.total)
    })
    return given + estimate.total
  }

  #reserve(bytes: number): void {
    const wanted = this.#used + bytes
    if (wanted <= this.#bytes.length) return
    let capacity = this.#bytes.length * 2
    while (capacity < wanted) capacity *= 2
    const grown = Buffer.allocUnsafe(capacity)
    this.#bytes.copy(grown, 0, 0, this.#used)
    this.#bytes = grown
  }
}
