// Applies the frames of one PUT (frames.ts).
//
// They come from a client, so nothing here asserts on them. A flaw is a text, which is the same on every replica.

import { Argv } from '../../base/argv.ts'
import { Reader } from '../../base/bytes.ts'
import { type Database, isDatabase, parseMarked } from '../../base/database.ts'
import {
  JOIN_LEVEL,
  LIVE_RESTORE_LEVEL,
  SHARED_QUEUES_LEVEL,
  TENANTS_LEVEL,
} from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { SLOT_COUNT, slotOf, slotOfKey } from '../../base/slot.ts'
import { type Ranges, readRanges } from '../../base/slot-ownership.ts'
import type { Slot } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import { type ApplyContext, type CommandSpec, isError } from '../command.ts'
import type { CommandRunner } from '../command-runner.ts'
import { COMMANDS, CommandTable } from '../commands/table.ts'
import { EVENT } from '../keys/key-events.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import { keysOf } from '../keys-of.ts'
import { TEXT_BYTES_MAX } from '../lua/limits.ts'
import { ReplyRoom } from '../replies/reply-room.ts'
import { SHA_DIGITS } from '../scripts/callee.ts'
import { scriptTooLong, tooManyScripts } from '../scripts/commands/scripts.ts'
import type { ScriptTable } from '../scripts/script-table.ts'
import { parseReplicatedXadd } from '../stream/commands/xadd.ts'
import { confineDeadLetters, deadLetterKeysOf, noCompanion } from '../stream/delivery/companions.ts'
import { stepOn } from '../stream/delivery/step.ts'
import { expiryInLoad } from '../stream/jobs/record-expiry.ts'
import { finishLoaded } from '../stream/jobs/table/indexing.ts'
import { JobTable } from '../stream/jobs/table/job-table.ts'
import { joinTable } from '../stream/jobs/table/joining.ts'
import { groupsFit } from '../stream/join.ts'
import { isBlank, joinFactsOf, planJoin } from '../stream/join-plan.ts'
import { joinJournals, placeJournals } from '../stream/journal/joining.ts'
import { merge, mergeRefusal } from '../stream/merge.ts'
import { Stream } from '../stream/stream.ts'
import { MIN_ID } from '../stream/stream-id.ts'
import { joinQueue, loadBacklog, placeQueue } from './backlogs.ts'
import { CarriedJournals } from './carried-journals.ts'
import { ALL_DATABASES, FRAME, FRAME_HEAD_BYTES, readPosition } from './frames.ts'
import { OpenKey } from './open-key.ts'
import { loadQueueKey } from './queue-names.ts'
import type { LoadState } from './shard-load.ts'

// These bounds decide the state, so they change only with a level.
/** Keys that one CLEAR of some slots removes. */
const CLEARED_KEYS_MAX = 500
/** Sources whose offsets a shard keeps. */
const SOURCES_MAX = 1024
/** The name of a source, and its replication id. */
const NAME_LENGTH_MAX = 128
/** A flaw repeats so much of a key. */
const SHOWN_LENGTH_MAX = 100

/** Without the commands that only leaders propose. */
const clientTable = new CommandTable(COMMANDS)

/** The command of a WRITE. @returns a text: why a load cannot have it */
export function writeSpecOf(argv: Argv): CommandSpec | string {
  const spec = clientTable.find(argv)
  if (isError(spec)) return spec.text
  const isWrite = spec.apply !== undefined && !spec.flags.includes('blocking')
  return isWrite ? spec : `'${spec.name}' is no write, or it may wait`
}

/** The arguments of the command of a WRITE, or its error. */
export function parseWrite(spec: CommandSpec, argv: Argv): unknown {
  return spec.name === 'xadd' ? parseReplicatedXadd(argv) : spec.parse?.(argv)
}

function about(key: string, flaw: string): string {
  return `key "${key.slice(0, SHOWN_LENGTH_MAX)}": ${flaw}`
}

export class Put {
  readonly #state: LoadState
  readonly #runner: CommandRunner
  readonly #scripts: ScriptTable
  readonly #at: ApplyContext
  readonly #argv = new Argv()
  #removed = 0

  constructor(state: LoadState, runner: CommandRunner, scripts: ScriptTable, at: ApplyContext) {
    const room = new ReplyRoom()
    this.#state = state
    this.#runner = runner
    this.#scripts = scripts
    // Nobody gets the replies of writes, and their errors must not depend on where the client is.
    this.#at = { ...at, asked: false, counters: null, blocks: false, room, taking: room }
  }

  /** @param bytes must never change @returns the number of keys that CLEAR has removed, or the flaw */
  apply(bytes: Buffer): number | string {
    for (let at = 0; at < bytes.length;) {
      const rest = bytes.length - at - FRAME_HEAD_BYTES
      if (rest < 0 || bytes.readUInt32LE(at + 1) > rest) return 'a frame is cut short'
      const end = at + FRAME_HEAD_BYTES + bytes.readUInt32LE(at + 1)
      const flaw = this.#applyFrame(bytes.subarray(at, end))
      if (flaw !== null) return flaw
      at = end
    }
    return this.#removed
  }

  #applyFrame(frame: Buffer): string | null {
    const { open } = this.#state
    switch (frame[0]) {
      case FRAME.KEY:
        return open === null ? this.#beginKey(frame) : about(open.head.key, 'it has no KEY_END')
      case FRAME.WORDS:
      case FRAME.PART:
      case FRAME.PIECE:
      case FRAME.KEY_END: {
        if (open === null) return 'a part of a value has no KEY'
        const flaw =
          frame[0] === FRAME.KEY_END
            ? this.#endKey(open, frame)
            : open.add(frame, undefined, this.#at.level)
        return flaw === null ? null : about(open.head.key, flaw)
      }
      case FRAME.WRITE:
        return this.#write(frame)
      case FRAME.SCRIPT:
        return this.#script(frame)
      default:
        return this.#control(frame)
    }
  }

  #database(number: Database): Keyspace {
    return this.#runner.keyspace.database(number)
  }

  /** Why the shard cannot have a key of `slot` in `database`, or null. */
  #misplaced(database: Database, slot: Slot): string | null {
    if (!this.#state.hasSlots) return null
    if (database !== 0) return `a cluster with slots has no database ${database}`
    const isOwned = this.#database(0).states.of(slot) === 'owned'
    return isOwned ? null : `slot ${slot} belongs to another shard`
  }

  #beginKey(frame: Buffer): string | null {
    const open = OpenKey.of(frame, this.#at.prng.next(), this.#at.level)
    if (typeof open === 'string') return open
    const { database, key } = open.head
    const flaw = this.#misplaced(database, slotOfKey(key))
    if (flaw !== null) return about(key, flaw)
    this.#state.open = open
    return null
  }

  #endKey(open: OpenKey, frame: Buffer): string | null {
    const state = this.#state
    const { database, key, ifExists } = open.head
    state.open = null
    if (frame.length !== FRAME_HEAD_BYTES + 1) return 'its KEY_END is malformed'
    if (frame[FRAME_HEAD_BYTES] === 0) return null
    const value = open.finish()
    if (typeof value === 'string') return value
    const flaw = value instanceof Stream ? this.#flawOfDeadLetters(open, value) : null
    if (flaw !== null) return flaw
    const keyspace = this.#database(database)
    keyspace.pack()
    keyspace.shared.changeNumber += 1
    const exists = keyspace.has(key)
    const { level, now } = this.#at
    if (value instanceof Stream) finishLoaded(value, now)
    const given = open.head.expiry
    const expiry = level < SHARED_QUEUES_LEVEL ? given : expiryInLoad({ key, value }, given, now)
    const carried = CarriedJournals.takeFrom(keyspace, open.head, value, this.#at)
    const replaced = ifExists === 'replace' ? keyspace.peek(key) : null
    const guardsNames = level >= LIVE_RESTORE_LEVEL && (ifExists === 'join' || ifExists === 'merge')
    const isTaken =
      (guardsNames ? loadQueueKey(keyspace, key, value, level) : null) ??
      (level < TENANTS_LEVEL ? null : loadBacklog(keyspace, open.head, value, this.#at, carried))
    if (isTaken !== null) {
      state[isTaken ? 'loaded' : 'kept'] += 1
      return null
    }
    // While clients cannot read, nobody needs to be woken for each key.
    if (!exists && state.phase === 'copying')
      keyspace.adopt(key, value, keyspace.nextNumber, expiry, keyspace.shared.index)
    else if (!exists || ifExists === 'replace') keyspace.place(key, value, expiry)
    else if (!this.#combine(keyspace, open, value, carried)) {
      state.kept += 1
      return ifExists === 'fail' ? 'it exists already' : null
    }
    if (value instanceof Stream && (!exists || ifExists === 'replace')) {
      placeQueue(keyspace, key, value, ifExists === 'replace')
      placeJournals(stepOn(keyspace, key, value, this.#at), replaced)
      carried?.hand(id => id)
    }
    keyspace.notify(EVENT.GENERIC, 'restore', key)
    state.loaded += 1
    return null
  }

  /** A stored stream keeps its dead-letter keys, and any other is confined to its companions. */
  #flawOfDeadLetters({ head: { key, kind } }: OpenKey, stream: Stream): string | null {
    if (stream.isPlain) return null
    if (kind === 'stream') return confineDeadLetters(key, stream) ? null : noCompanion.text
    if (!this.#state.hasSlots) return null
    const foreign = deadLetterKeysOf(key, stream).find(dead => slotOfKey(dead) !== slotOfKey(key))
    return foreign === undefined
      ? null
      : `its dead-letter key "${foreign.slice(0, SHOWN_LENGTH_MAX)}" is in another slot`
  }

  /** @returns whether the key, which exists, has got `old` or a part of it */
  #combine(
    keyspace: Keyspace,
    { head: { key, expiry, ifExists } }: OpenKey,
    old: Value,
    carried: CarriedJournals | null,
  ): boolean {
    const at = this.#at
    const hasJoins = at.level >= JOIN_LEVEL
    const takesBlank = hasJoins && ifExists !== 'keep' && isBlank(keyspace.peek(key))
    if (!takesBlank && ifExists !== 'merge' && ifExists !== 'join') return false
    const present = keyspace.peek(key)
    if (!takesBlank && old instanceof Stream && old.jobIndex !== null)
      return (
        present instanceof Stream &&
        present.jobIndex !== null &&
        joinTable(new JobTable(keyspace, key, present), old, at.now)
      )
    const live = keyspace.stream(key)
    if (!(live instanceof Stream)) return false
    if (!(old instanceof Stream) || old.jobIndex !== null || (hasJoins && !groupsFit(live, old))) {
      if (takesBlank) keyspace.place(key, old, expiry)
      return takesBlank
    }
    const plan = hasJoins ? planJoin(joinFactsOf(live), old, ifExists === 'merge', at.now) : null
    const step = stepOn(keyspace, key, live, at)
    // A copy without entries may be the live stream before its first one, but its delayed jobs may have lost journals.
    if (plan === null && old.entriesAdded === 0 && old.queue?.journals?.size) {
      joinJournals(step, old, () => null, MIN_ID)
      return true
    }
    if (plan === null)
      return ifExists === 'merge' && mergeRefusal(live, old, at.now) === null && merge(step, old)
    if ('why' in plan) return false
    const newIdOf = joinQueue(step, old, plan)
    carried?.hand(newIdOf)
    if (takesBlank && keyspace.expiry(key) === 0) keyspace.setExpiry(key, expiry)
    return true
  }

  #write(frame: Buffer): string | null {
    const argv = this.#argv
    const end = parseMarked(argv, frame, FRAME_HEAD_BYTES, frame.length)
    if (end !== frame.length || argv.count === 0 || !isDatabase(argv.database))
      return 'a WRITE is malformed'
    const spec = writeSpecOf(argv)
    if (typeof spec === 'string') return spec
    const keys = keysOf(spec, argv)
    const flaw = this.#flawOfKeys(spec, keys) ?? this.#run(spec)
    if (flaw === null) return null
    const text = `${spec.name.toUpperCase()} failed: ${flaw}`
    return keys[0] === undefined ? text : about(argv.latin1(keys[0]), text)
  }

  #flawOfKeys(spec: CommandSpec, keys: readonly number[]): string | null {
    const argv = this.#argv
    if (keys.some(word => argv.length(word) > limits.keyBytesMax))
      return `a key has more than ${limits.keyBytesMax} bytes`
    if (!this.#state.hasSlots) return null
    const slots = keys.map(word => slotOf(argv.buffer, argv.from(word), argv.to(word)))
    const [slot] = slots
    if (slots.some(other => other !== slot)) return 'its keys have different slots'
    const misplaced = slot === undefined ? null : this.#misplaced(argv.database, slot)
    return misplaced ?? spec.withSlots?.(argv)?.text ?? null
  }

  #run(spec: CommandSpec): string | null {
    const argv = this.#argv
    const args = parseWrite(spec, argv)
    if (isError(args)) return args.text
    this.#at.room.begin(Number.POSITIVE_INFINITY)
    this.#runner.select(argv.database)
    const outcome = this.#runner.change(spec, args, argv, this.#at)
    if (outcome instanceof Wait) return 'it waits'
    return outcome.kind === 'error' ? outcome.text : null
  }

  #script(frame: Buffer): string | null {
    const sha = frame.subarray(FRAME_HEAD_BYTES, FRAME_HEAD_BYTES + SHA_DIGITS).latin1Slice()
    const text = frame.subarray(FRAME_HEAD_BYTES + SHA_DIGITS)
    if (!/^[0-9a-f]{40}$/.test(sha)) return 'a SCRIPT is malformed'
    if (text.length > TEXT_BYTES_MAX) return scriptTooLong.text
    return this.#scripts.load({ sha, text }) ? null : tooManyScripts.text
  }

  #control(frame: Buffer): string | null {
    const reader = new Reader(frame, FRAME_HEAD_BYTES, frame.length, true)
    if (frame[0] === FRAME.CLEAR) return this.#clear(reader)
    if (frame[0] === FRAME.OFFSET) return this.#offset(reader)
    if (frame[0] !== FRAME.SERVE) return `frame type ${frame[0]} is unknown`
    const phase = reader.u8() === 1 ? 'serving' : 'copying'
    if (!isRead(reader)) return 'a SERVE is malformed'
    if (this.#state.isExclusive) this.#state.phase = phase
    return null
  }

  #offset(reader: Reader): string | null {
    const { positions } = this.#state
    const [source, position] = readPosition(reader)
    if (!isRead(reader) || Math.max(source.length, position.replid.length) > NAME_LENGTH_MAX)
      return 'an OFFSET is malformed'
    if (position.replid === '') positions.delete(source)
    else if (positions.has(source) || positions.size < SOURCES_MAX) positions.set(source, position)
    else return `a load has at most ${SOURCES_MAX} sources`
    return null
  }

  #clear(reader: Reader): string | null {
    const number = reader.u8()
    const ranges = readRanges(reader)
    if (!isRead(reader) || !areRising(ranges) || (number !== ALL_DATABASES && !isDatabase(number)))
      return 'a CLEAR is malformed'
    const limit = this.#removed + CLEARED_KEYS_MAX
    for (const keyspace of this.#runner.keyspace.databases) {
      if (keyspace.stored === 0 || (number !== ALL_DATABASES && number !== keyspace.number))
        continue
      keyspace.shared.changeNumber += 1
      if (ranges.length > 0) this.#clearSlots(keyspace, ranges, limit)
      else {
        this.#removed += keyspace.size
        keyspace.clear()
      }
    }
    return null
  }

  #clearSlots(keyspace: Keyspace, ranges: Ranges, limit: number): void {
    for (const { first, last } of ranges)
      for (let slot = first; slot <= last && this.#removed < limit; slot += 1) {
        if (keyspace.countInSlot(slot) === 0) continue
        for (const key of keyspace.keysInSlot(slot, limit - this.#removed)) {
          if (keyspace.delete(key)) keyspace.notify(EVENT.GENERIC, 'del', key)
          this.#removed += 1
        }
      }
  }
}

function isRead(reader: Reader): boolean {
  return reader.flaw === null && reader.left === 0
}

function areRising(ranges: Ranges): boolean {
  return ranges.every(
    ({ first, last }, i) =>
      first > (ranges[i - 1]?.last ?? -1) && first <= last && last < SLOT_COUNT,
  )
}
