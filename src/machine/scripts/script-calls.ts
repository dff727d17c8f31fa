// The commands that one run of a script calls: whether each may run, what it does, and the work that it counts.
//
// All of this happens alike on every replica. The order of refusals is that of Redis.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import {
  BACKLOG_LEVEL,
  DELIVERY_LEVEL,
  FAILURES_LEVEL,
  FENCE_LEVEL,
  JOBS_LEVEL,
  REDIS_8_LEVEL,
  SERVER_ALIAS_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  UNDO_LEVEL,
} from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { fitsEntry } from '../../base/multibulk.ts'
import { slotOf } from '../../base/slot.ts'
import { Wait } from '../../base/wait.ts'
import { type ApplyContext, type CommandSpec, isError } from '../command.ts'
import type { CommandRunner } from '../command-runner.ts'
import { copiedBytes, MICROSECOND, SAMPLES } from '../cost/work.ts'
import { globWork } from '../glob.ts'
import { parseSelect } from '../keys/commands/databases.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import { keysOf } from '../keys-of.ts'
import { FIRST_TRY_WORK, REPLY_BYTES_MAX, RUN_WORK_MAX } from '../lua/limits.ts'
import type { Meter, ScriptHost } from '../lua/port.ts'
import { channelTooLong, commandTooLarge, keyTooLong, outOfMemory } from '../replies/refusals.ts'
import {
  type ErrorReply,
  fail,
  failAtLimit,
  NULL_ARRAY,
  OK,
  type Reply,
  ZERO,
} from '../replies/reply.ts'
import { type Micros, microsAfter, timeReply } from '../replies/time-reply.ts'
import { notUpgraded } from '../stream/commands/delivery-options.ts'
import type { AddedMemory } from './added-memory.ts'
import {
  findCallable,
  isLater,
  isOfFunctions,
  notInScript,
  publish,
  select,
  spublish,
  time,
} from './callable.ts'
import type { ScriptObserver, ScriptRights } from './ports.ts'
import { ResolvedCommand } from './resolved-command.ts'
import type { ScriptRemoval } from './script-removal.ts'
import { LONG_REPLY_BYTES, WorkAllowance } from './work-allowance.ts'
import type { WriteChecksum } from './write-checksum.ts'

/** An estimate assumes the worst. Above this work only a part of it counts. */
const WHOLE_ESTIMATE_MAX = RUN_WORK_MAX / 8
const ESTIMATE_SHARE = 1 / 4
/** The most that an estimate counts, since the command alone would be allowed. */
const COMMAND_WORK_MAX = (RUN_WORK_MAX * 3) / 4
/**
 * A write that cannot add data raises the bound of its run, to four times the usual one in all. Job queues remove all
 * jobs of a queue in one script, with about this much work for a job, and a stop would leave that half done.
 */
const REMOVAL_EXTENSION = 10_000
const EXTENSIONS_MAX = (3 * RUN_WORK_MAX) / REMOVAL_EXTENSION
/** Work of one comparison of a name with a pattern of the caller. */
const RIGHTS_STEP = 15
/** Work for a byte that a command adds beyond its arguments. It bounds the memory that one run adds. */
const ADDED_BYTE = 2
/** Room for the reply to one read. It would not fit the memory of a run beyond that. */
const READ_BYTES_MAX = 64 * 1024 * 1024
/** A short run looks at the size of a key only after a long reply. That saves a tenth of its time. */
const SHORT_RUN_COMMANDS = 100
const SHORT_RUN_WORK_LEFT = 0.9 * RUN_WORK_MAX
/** Most keys of one command that count for the allowance. */
const MET_KEYS_MAX = 16
/** The estimate for a command on a stream visits each of its groups. */
const GROUP_WORK = 100
/** Approximate memory of a new key, and of a message that waits for the end of the turn, beside their bytes. */
const KEY_BYTES = 1024
const MESSAGE_BYTES = 512
/** A pending entry takes about this part of the room that it has in a reply. */
const PENDING_SHARE = 1 / 8
/** A pattern that is literal up to the end of its hash tag. All keys that match it have that tag. */
const TAGGED_PATTERN = /^[^{*?[\\]*\{[^}*?[\\]+\}/

/** The script is stopped, and does not see it. */
const notRun = fail('ERR the script has no work left for this command')
const readOnly = fail('ERR Write commands are not allowed from read-only scripts.')
const otherSlot = fail('ERR Script attempted to access keys that do not hash to the same slot')
const withoutKeys = fail('ERR a script without KEYS cannot use keys in a cluster: name one of them')
const allSlots = fail('ERR a script cannot use the keys of all slots in a cluster')
const addsTooMuch = fail('ERR the command would add more data than a script may')
const readsTooMuch = failAtLimit('ERR the reply is too large for a script: ask for less at a time')
const needsLeader = fail(
  'ERR a script cannot use a cron rule: add the entry with a command of its own',
)

/** Replicas may have different tables of time zones, so they evaluate no rule. */
const NO_CALENDAR = { next: () => null }
const NO_CLOCK = { now: () => 0 }

function counted(estimate: number): number {
  const work = Math.max(Math.min(estimate, WHOLE_ESTIMATE_MAX), estimate * ESTIMATE_SHARE)
  return Math.min(work, COMMAND_WORK_MAX)
}

/** The work of reading the pattern of a scan. */
function patternWork(argv: Argv): number {
  let work = 0
  for (let i = 1; i < argv.count; i += 1)
    if (argv.is(i - 1, 'MATCH') || argv.is(i - 1, 'KEYS')) work += globWork(argv.bytes(i))
  return work
}

/** What holds for all commands of a run. */
const NO_COMMAND = Argv.of('')

export type RunConditions = {
  readonly hasSlots: boolean
  /** With slots: that of the script's keys, or NO_SLOT. */
  readonly slot: number
  readonly isReadOnly: boolean
  /** The error for a first write that adds data; null: memory and disk have room. */
  readonly full: ErrorReply | null
  readonly rights: ScriptRights
  /** Null: no client on this node has sent the script. */
  readonly observer: ScriptObserver | null
  /** Null: nobody asks whether the run is a pop. */
  readonly removal: ScriptRemoval | null
}

export class ScriptCalls implements ScriptHost {
  writes = 0
  /** About the most memory that they have added. */
  addedBytes = 0
  /** A first try is broken off at this many calls. */
  callsMax = Number.POSITIVE_INFINITY
  #extensions = 0
  #commands = 0
  /** For the observer: also those that were refused. */
  #calls = 0
  readonly hasShortNumbers: boolean
  readonly hasServerAlias: boolean
  /** Only for a run in the log at BACKLOG_LEVEL. */
  readonly #allowance: WorkAllowance | null
  /** Only for a run that is undone at a limit. */
  readonly #memory: AddedMemory | null
  /** Room for the reply to one command. */
  readonly #readBytes: number
  /** What TIME has answered in this run. */
  #time: Micros | null = null
  readonly #runner: CommandRunner
  readonly #at: ApplyContext
  readonly #conditions: RunConditions
  readonly #checksum: WriteChecksum

  /**
   * @param at       with `kept`, if the run is part of an entry
   * @param checksum takes the writes
   */
  constructor(
    runner: CommandRunner,
    at: ApplyContext,
    conditions: RunConditions,
    checksum: WriteChecksum,
    memory: AddedMemory | null = null,
  ) {
    this.#runner = runner
    this.#at = at
    this.#conditions = conditions
    this.#checksum = checksum
    this.hasShortNumbers = at.level >= UNDO_LEVEL
    this.hasServerAlias = (at.clusterLevel ?? at.level) >= SERVER_ALIAS_LEVEL
    this.#allowance = at.kept && at.level === BACKLOG_LEVEL ? new WorkAllowance() : null
    this.#memory = memory
    this.#readBytes = Math.max(READ_BYTES_MAX, (memory?.bytesMax ?? 0) / 2)
  }

  get count(): number {
    return this.#calls
  }

  call(argv: Argv, meter: Meter): Reply {
    if (this.#calls >= this.callsMax) {
      meter.add(FIRST_TRY_WORK)
      return notRun
    }
    const command = findCallable(argv, this.#at.level)
    if (!(command instanceof ResolvedCommand))
      return this.#at.level >= REDIS_8_LEVEL && isOfFunctions(argv) ? notInScript : command
    const { rights, observer } = this.#conditions
    argv.database = this.#runner.keyspace.number
    // Other runs of the same caller may have asked during a pause.
    if (this.#memory !== null) rights.rewind()
    const denied = rights.denial(command.name, argv)
    meter.add(Math.ceil(rights.steps) * RIGHTS_STEP)
    const refusal = denied?.reply ?? this.#refusal(command, argv)
    const reply = refusal ?? this.#run(command, argv, meter)
    this.#calls += 1
    if (refusal === null) observer?.called(command.spec, argv, reply, this.#calls)
    else observer?.refused(command.spec, denied)
    // Redis lets a script that has begun to write fill the memory. Delivery here does not.
    if (reply.kind === 'error' && (reply.isLimit || (reply === outOfMemory && refusal === null)))
      meter.meetLimit()
    return reply
  }

  mayCall(argv: Argv, meter: Meter): boolean | null {
    const { rights } = this.#conditions
    if (this.#memory !== null) rights.rewind()
    const allows = rights.allows(isLater(argv, this.#at.level) ? NO_COMMAND : argv)
    meter.add(Math.ceil(rights.steps) * RIGHTS_STEP)
    return allows
  }

  seed(): number {
    return this.#at.prng.next()
  }

  /** The reply of a run that has written may be all that is left of what it has removed. */
  replyBytesMax(): number {
    if (this.#memory !== null) return READ_BYTES_MAX
    return this.#allowance === null || this.writes === 0 ? REPLY_BYTES_MAX : READ_BYTES_MAX
  }

  log(level: number, text: string): void {
    this.#conditions.observer?.logged(level, text)
  }

  #refusal(command: ResolvedCommand, argv: Argv): ErrorReply | null {
    const { spec } = command
    const { isReadOnly, full, hasSlots } = this.#conditions
    if (isReadOnly && (command.isWrite || spec === publish || spec === spublish)) return readOnly
    if (!fitsEntry(argv)) return commandTooLarge
    const misplaced =
      (hasSlots ? command.withSlots?.(argv) : null) ?? this.#misplaced(command, argv)
    if (misplaced !== null) return misplaced
    const needed = command.level?.(argv) ?? 0
    // Earlier builds do not know the options of these levels, and the command itself must answer as they do.
    const isAsBefore =
      needed === JOBS_LEVEL ||
      needed === FENCE_LEVEL ||
      (needed === SHARED_QUEUES_LEVEL && this.#at.level >= DELIVERY_LEVEL)
    if (needed > this.#at.level && !isAsBefore) return notUpgraded
    // As in Redis, a script that has written goes on: half of it would be worse than some more data.
    const grows = full !== null && this.writes === 0 && command.addsData
    return grows && spec.isThere?.(this.#runner.keyspace, argv, this.#at.level) !== true
      ? full
      : null
  }

  #misplaced({ spec, soleKey }: ResolvedCommand, argv: Argv): ErrorReply | null {
    // Without slots only the length of a key can be wrong, and no key is longer than its command.
    if (!this.#conditions.hasSlots && argv.end - argv.start <= limits.keyBytesMax) return null
    if (soleKey > 0) return this.#wrongKey(argv, soleKey)
    const keys = keysOf(spec, argv)
    for (const key of keys) {
      const wrong = this.#wrongKey(argv, key)
      if (wrong !== null) return wrong
    }
    if (keys.length > 0 || !this.#conditions.hasSlots) return null
    if (spec.apply === undefined && !spec.flags.includes('readonly')) return null
    // Dramatiq looks for the keys of a dead worker in this way.
    if (spec.name === 'keys' && TAGGED_PATTERN.test(argv.latin1(1))) return this.#wrongKey(argv, 1)
    // Its words do not tell where its keys are, or it is about all keys.
    const parsed = spec.parse?.(argv)
    return isError(parsed) ? parsed : allSlots
  }

  #wrongKey(argv: Argv, i: number): ErrorReply | null {
    const { hasSlots, slot } = this.#conditions
    if (argv.length(i) > limits.keyBytesMax) return keyTooLong
    if (!hasSlots || slotOf(argv.buffer, argv.from(i), argv.to(i)) === slot) return null
    return slot === NO_SLOT ? withoutKeys : otherSlot
  }

  #run(command: ResolvedCommand, given: Argv, meter: Meter): Reply {
    const { spec } = command
    const isFull = this.#conditions.full !== null && this.#at.level >= FAILURES_LEVEL
    const argv = (isFull ? spec.lean?.(given, () => 'full') : null) ?? given
    const unseenWork = this.#memory === null ? command.unseenWork : command.closeWork
    if (spec === select) return this.#select(argv)
    if (spec === publish || spec === spublish) return this.#publish(argv, spec === spublish, meter)
    if (spec === time && this.#at.kept && this.#at.level >= BACKLOG_LEVEL) return this.#readTime()
    this.#allow(command, argv, meter)
    if (command.isScan) meter.add(patternWork(argv))
    if (meter.isSpent) return notRun
    const older =
      (this.#at.level < JOBS_LEVEL ? spec.parseBeforeJobs : undefined) ??
      (this.#at.level < SHARED_QUEUES_LEVEL ? spec.parseBeforeSharedQueues : undefined) ??
      (this.#at.level < TABLE_LEVEL ? spec.parseBeforeTables : undefined)
    const args = (older ?? command.parse)?.(argv)
    if (isError(args)) return this.#at.level < SHARED_QUEUES_LEVEL ? (args.former ?? args) : args
    if (unseenWork !== null) {
      const estimate = unseenWork(this.#runner.keyspace, argv, args) * MICROSECOND
      meter.add(this.#memory === null ? counted(estimate) : estimate)
      this.#allowance?.withdraw(Math.ceil(estimate - counted(estimate)), meter)
    }
    if (meter.isSpent) return notRun
    const { removal } = this.#conditions
    removal?.before(this.#runner.keyspace, spec, argv)
    const outcome = command.isWrite
      ? this.#write(command, args, argv, meter)
      : this.#read(command, args, argv, meter)
    removal?.after(spec, outcome)
    return outcome instanceof Wait ? NULL_ARRAY : outcome
  }

  /** Raises the bounds of a run that has written, or is about to. */
  #allow(command: ResolvedCommand, argv: Argv, meter: Meter): void {
    const allowance = this.#allowance
    if (allowance === null) return
    this.#commands += 1
    const isShort = this.#commands <= SHORT_RUN_COMMANDS && meter.left > SHORT_RUN_WORK_LEFT
    if (!isShort) this.#meetKeys(allowance, command, argv, meter)
    if (this.writes === 0 && !command.isWrite) return
    allowance.refill(meter)
    meter.extendMemory()
  }

  #meetKeys(allowance: WorkAllowance, command: ResolvedCommand, argv: Argv, meter: Meter): void {
    const words =
      command.soleKey > 0 ? [command.soleKey] : keysOf(command.spec, argv).slice(0, MET_KEYS_MAX)
    for (const word of words) {
      const key = argv.key(word)
      const value = this.#runner.keyspace.inspect(key)
      allowance.meet(key, value)
      if (value?.type === 'stream' && command.unseenWork !== null)
        meter.add(value.groups.size * GROUP_WORK)
    }
  }

  /** Time stands still within a run, and no two runs of a shard see the same. */
  #readTime(): Reply {
    const { shared } = this.#runner.keyspace
    if (this.#time === null) {
      this.#time = microsAfter(shared.scriptTime, this.#at.now)
      shared.scriptTime = this.#time
    }
    return timeReply(this.#time)
  }

  #read(command: ResolvedCommand, args: unknown, argv: Argv, meter: Meter): Reply | Wait {
    const { room } = this.#at
    room.begin(this.#readBytes)
    const { shared } = this.#runner.keyspace
    let outcome: Reply | Wait
    try {
      const { left } = meter
      shared.workLeft = left
      outcome = this.#runner.query(command.spec, args, this.#at)
      meter.add(left - shared.workLeft)
    } finally {
      shared.workLeft = Number.POSITIVE_INFINITY
    }
    // The engine counts replies, but this one was built and dropped.
    if (room.isSpent) meter.add(RUN_WORK_MAX / 2)
    // The values by which SORT_RO has sorted are not in its reply.
    else if (command.hasKeyPatterns) meter.add(this.#readBytes - room.left)
    if (room.isSpent && (this.#allowance ?? this.#memory) !== null) return readsTooMuch
    if (this.#allowance === null) return outcome
    const bytes = READ_BYTES_MAX - room.left
    if (bytes < LONG_REPLY_BYTES) return outcome
    this.#meetKeys(this.#allowance, command, argv, meter)
    this.#allowance.read(bytes, meter)
    return outcome
  }

  #write(command: ResolvedCommand, args: unknown, argv: Argv, meter: Meter): Reply | Wait {
    assert(this.#at.kept, 'only a script of the log writes')
    if (command.prepared?.(args, argv, NO_CALENDAR, NO_CLOCK)) return needsLeader
    const more = command.expands ? this.#expansion(command.spec, argv) : 0
    if (this.#memory !== null) return this.#writeUndoably(command, args, argv, meter, more)
    const bytes = more + argv.end - argv.start
    this.#allowance?.hold(bytes + command.heldBytes(argv.count), meter)
    if (meter.isSpent) return notRun
    if (more * ADDED_BYTE > meter.left) return addsTooMuch
    meter.add(more * ADDED_BYTE)
    this.writes += 1
    if (this.#extensions < EXTENSIONS_MAX && !command.addsData) {
      this.#extensions += 1
      meter.extend(REMOVAL_EXTENSION)
    }
    this.#checksum.add(argv)
    const { taking } = this.#at
    const room = taking.left
    const { keyspace } = this.#runner
    const { nextNumber } = keyspace
    const outcome = this.#runner.change(command.spec, args, argv, this.#at)
    const taken = room - taking.left
    // SORT may store what its patterns find, and has taken room for that.
    const stored = command.hasKeyPatterns ? taken : 0
    this.addedBytes += bytes + stored
    // SWAPDB may lower the number.
    this.#allowance?.hold(stored + Math.max(keyspace.nextNumber - nextNumber, 0) * KEY_BYTES, meter)
    if (taken >= LONG_REPLY_BYTES) this.#allowance?.took(taken, meter)
    return outcome
  }

  /** @param more bytes that it may add beyond its arguments */
  #writeUndoably(
    command: ResolvedCommand,
    args: unknown,
    argv: Argv,
    meter: Meter,
    more: number,
  ): Reply | Wait {
    const memory = this.#memory as AddedMemory
    const { keyspace } = this.#runner
    const keys = memory.before(command, argv, keyspace, meter)
    if (memory.bytes + more > memory.bytesMax) meter.exceedMemory()
    if (meter.isSpent) return notRun
    this.writes += 1
    this.#checksum.add(argv)
    const { taking } = this.#at
    taking.begin(this.#readBytes)
    const outcome = this.#runner.change(command.spec, args, argv, this.#at)
    if (keys !== null) memory.after(keys, command.copies ? more : 0, keyspace, meter)
    if (command.isOfStreams) memory.add((this.#readBytes - taking.left) * PENDING_SHARE, meter)
    this.addedBytes = Math.max(this.addedBytes, memory.bytes)
    return outcome
  }

  /** Bytes that a write may add beyond its arguments. */
  #expansion(spec: CommandSpec, argv: Argv): number {
    if (spec.expands !== undefined) return spec.expands(argv, this.#at.level)
    const { keyspace } = this.#runner
    if (spec.combinesSets || spec.combinesStrings) return copiedBytes(keyspace, spec, argv)
    return keyspace.inspect(argv.key(1))?.memoryBytes(SAMPLES) ?? 0
  }

  #select(argv: Argv): Reply {
    const database = parseSelect(argv, this.#conditions.hasSlots)
    if (isError(database)) return database
    this.#runner.select(database)
    return OK
  }

  /** @returns 0, because each node knows another number of subscribers */
  #publish(argv: Argv, isSharded: boolean, meter: Meter): Reply {
    if (argv.length(1) > limits.channelBytesMax) return channelTooLong
    this.#allowance?.hold(argv.end - argv.start + MESSAGE_BYTES, meter)
    this.#memory?.add(argv.end - argv.start + MESSAGE_BYTES, meter)
    this.#conditions.observer?.published(argv, isSharded)
    return ZERO
  }
}
