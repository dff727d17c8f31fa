// Applies the commands for scripts (commands/scripts.ts): finds the text, checks the terms, and runs it in the engine.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { OOM_RETRY_LEVEL, STOPS_LEVEL, UNDO_LEVEL } from '../../base/level.ts'
import { slotOf } from '../../base/slot.ts'
import { type ApplyContext, type CommandSpec, isError } from '../command.ts'
import { type CommandRunner, SPREAD } from '../command-runner.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import { FIRST_TRY_WORK } from '../lua/limits.ts'
import { parseShebang, type ScriptFlag } from '../lua/shebang.ts'
import { diskFull, outOfMemory, scriptOutOfMemory } from '../replies/refusals.ts'
import { type ErrorReply, fail, OK, type Reply } from '../replies/reply.ts'
import { ReplyRoom, replyBytes } from '../replies/reply-room.ts'
import { AddedMemory } from './added-memory.ts'
import { calleeFlags, scriptIdOf } from './callee.ts'
import {
  flushScripts,
  loadScript,
  noFunction,
  noScript,
  tooManyScripts,
} from './commands/scripts.ts'
import { FirstScript, LongScript, type PausedScript } from './paused-script.ts'
import type { ScriptPorts } from './ports.ts'
import { type RunConditions, ScriptCalls } from './script-calls.ts'
import type { ScriptRemoval } from './script-removal.ts'
import { callsFunction, inputOf, keyCountOf, limitsOf, TERMS, termsOf, WORD } from './script-run.ts'
import { ScriptTable } from './script-table.ts'
import { type SharedWork, transactionSpent } from './shared-work.ts'
import { type EndedRun, type ScriptCall, UndoableRun } from './undoable-run.ts'
import { WriteChecksum } from './write-checksum.ts'

/**
 * The leader judges memory before it knows what scripts add, and a few bytes of a run may add many MiB. After so many
 * bytes, the other scripts of the entry take memory for full.
 */
const ENTRY_BYTES_MAX = 256 * 1024 * 1024
/** The leader holds the replies of an entry until its end. After so many bytes, its other scripts do not run. */
const ENTRY_REPLY_BYTES_MAX = 256 * 1024 * 1024
/** A script that was stopped so often in an entry does not run again in it. An entry may have thousands of runs. */
const ENTRY_STOPS_MAX = 2

const repliesTooLarge = fail(
  'ERR the script did not run: the replies to the scripts just before it are too large, try again',
)
const stoppedBefore = fail('ERR the script did not run: it was stopped just before, try again')
const LOWERED = 'It gets less work for a while, because another call of it was just stopped'
const notInCluster = fail("ERR Can not run script on cluster, 'no-cluster' flag is set.")
const declaresWrites = fail('ERR Can not execute a script with write flag using *_ro command.')

/** Runs that cannot pause never overlap, so all shards share it. */
const written = new WriteChecksum()

type Watchers = {
  /** The client of the run is on this node. */
  readonly hasClient: boolean
  readonly removal: ScriptRemoval | null
}

type Flags = ReadonlySet<ScriptFlag> | null

export class ScriptRunner {
  readonly table = new ScriptTable()
  readonly #runner: CommandRunner
  readonly #node: { readonly scriptPorts: ScriptPorts | null }
  /** For the reply to one command of a script. */
  readonly #room = new ReplyRoom()
  readonly #taking = new ReplyRoom()
  /** Bytes that the scripts of the current entry have added, and those of their replies. */
  #addedBytes = 0
  #replyBytes = 0
  /** How often each was stopped in it, by SHA-1 or by the word of a function. */
  readonly #stops = new Map<string, number>()
  /** The last reply that said that memory or disk is full, of a run that has written nothing. */
  #lastFull: Reply | null = null

  constructor(runner: CommandRunner, node: { readonly scriptPorts: ScriptPorts | null }) {
    this.#runner = runner
    this.#node = node
  }

  get #ports(): ScriptPorts {
    const ports = this.#node.scriptPorts
    assert(ports !== null, 'a machine that meets a script has an engine')
    return ports
  }

  beginEntry(): void {
    this.#addedBytes = 0
    this.#replyBytes = 0
    if (this.#stops.size > 0) this.#stops.clear()
  }

  /** Whether `outcome` is that of the last run, which has had no effect and may succeed if the client repeats it. */
  isRefusal(outcome: unknown): boolean {
    if (outcome === repliesTooLarge || outcome === stoppedBefore) return true
    return outcome === noScript || outcome === noFunction || outcome === this.#lastFull
  }

  /** Applies SCRIPT LOAD or SCRIPT FLUSH. @returns null: it is another command */
  change(spec: CommandSpec, argv: Argv): Reply | null {
    if (spec === loadScript)
      return this.table.load({ sha: argv.latin1(1), text: argv.bytes(2) }) ? OK : tooManyScripts
    if (spec !== flushScripts) return null
    this.table.clear()
    return OK
  }

  /** Applies a run (script-run.ts). @param shared null: it is in no transaction */
  apply(
    run: Argv,
    at: ApplyContext,
    watchers: Watchers,
    shared: SharedWork | null,
  ): Reply | PausedScript {
    if (shared?.isSpent === true) return transactionSpent
    const { engine } = this.#ports
    if (at.level >= UNDO_LEVEL && engine.prepare())
      return new FirstScript(
        () => engine.prepare(),
        () => this.apply(run, at, watchers, shared),
      )
    const terms = termsOf(run)
    const word = run.key(WORD.SHA)
    const sha = scriptIdOf(word)
    const script =
      this.table.use(sha) ??
      ((terms & TERMS.HAS_TEXT) === 0 ? null : { sha, text: run.bytes(WORD.TEXT) })
    if (script === null) return callsFunction(run) ? noFunction : noScript
    shared?.prepare(script, at.level >= UNDO_LEVEL ? limitsOf(run).work : null)
    if ((terms & TERMS.KEEPS) !== 0) {
      const wrong = engine.compile(script)
      if (wrong !== null) return wrong
      this.table.keep(script)
    }
    const lowered = this.table.stopped.restrict(run, at.now)
    if (isError(lowered)) return lowered
    // A transaction that has run a script goes on, within its own bound.
    if (shared === null || !shared.hasRun) {
      if (this.#replyBytes > ENTRY_REPLY_BYTES_MAX) return repliesTooLarge
      if ((this.#stops.get(word) ?? 0) >= ENTRY_STOPS_MAX) return stoppedBefore
    }
    // The script sees each reply, so all replicas must make the whole of it, and the same.
    const kept = { ...at, asked: true, kept: true, blocks: false, again: false, room: this.#room }
    const isUndoable = at.level >= UNDO_LEVEL
    if (isUndoable) kept.taking = this.#taking
    return this.#run(
      { script, run, at: kept, lowered },
      watchers,
      isUndoable,
      ({ reply, work, checksum, isStopped }) => {
        if (isStopped && at.level >= STOPS_LEVEL && work >= (lowered ?? limitsOf(run)).work)
          this.table.stopped.note(run, at.now)
        this.#runner.digest = Math.imul(this.#runner.digest ^ checksum, SPREAD) ^ work
        const bytes = replyBytes(reply)
        this.#replyBytes += bytes
        shared?.ran(work, bytes)
      },
    )
  }

  /**
   * Does a run outside the log. It has its text, and cannot write: by its terms, its flags, or for lack of keys.
   *
   * @param mayPause nothing changes the state until it ends
   */
  evaluate(run: Argv, at: ApplyContext, mayPause: boolean): Reply | PausedScript {
    const script = { sha: scriptIdOf(run.key(WORD.SHA)), text: run.bytes(WORD.TEXT) }
    const call = { script, run, at: { ...at, room: this.#room } }
    return this.#run(call, { hasClient: true, removal: null }, mayPause, () => {})
  }

  /**
   * Does a run that the caller will undo, as far as a first try gets.
   *
   * @param known the shard's scripts
   * @returns its work; Infinity: it has not come to its end
   */
  rehearse(run: Argv, at: ApplyContext, known: ScriptTable): number {
    const sha = scriptIdOf(run.key(WORD.SHA))
    if ((termsOf(run) & TERMS.HAS_TEXT) !== 0) this.table.keep({ sha, text: run.bytes(WORD.TEXT) })
    const script = known.find(sha) ?? this.table.find(sha)
    if (script === null) return 0
    const kept = { ...at, kept: true, blocks: false, room: this.#room, taking: this.#taking }
    const conditions = this.#conditionsOf({ script, run, at }, { hasClient: false, removal: null })
    if (isError(conditions)) return 0
    const limits = limitsOf(run)
    const memory = new AddedMemory(limits.memoryBytes)
    written.begin()
    const calls = new ScriptCalls(this.#runner, kept, conditions, written, memory)
    const outcome = this.#ports.engine.attempt(script, inputOf(run), calls, limits)
    return outcome?.isStopped === false ? outcome.work : Infinity
  }

  /** @param done is called when the run has ended, or was refused */
  #run(
    call: ScriptCall,
    watchers: Watchers,
    isUndoable: boolean,
    done: (ended: EndedRun) => void,
  ): Reply | PausedScript {
    const conditions = this.#conditionsOf(call, watchers)
    if (isError(conditions)) {
      done({ reply: conditions, work: 0, isStopped: false, writes: 0, checksum: 0, addedBytes: 0 })
      return conditions
    }
    const end = (ended: EndedRun): Reply => {
      this.#noteEnd(call, conditions, ended)
      done(ended)
      const { reply, isStopped, work } = ended
      const isCutShort = isStopped && isError(reply) && work === call.lowered?.work
      return isCutShort ? fail(`${reply.text}. ${LOWERED}`) : reply
    }
    if (!isUndoable) return end(this.#runAtOnce(call, conditions))
    const run = new UndoableRun(this.#runner, this.#ports, call, conditions)
    const ended = run.attempt()
    return ended === null ? new LongScript(run, end) : end(ended)
  }

  /** @returns an error if the script must not begin */
  #conditionsOf(
    { script, run }: ScriptCall,
    { hasClient, removal }: Watchers,
  ): RunConditions | ErrorReply {
    const terms = termsOf(run) | (this.#addedBytes > ENTRY_BYTES_MAX ? TERMS.MEMORY_FULL : 0)
    const shebang = callsFunction(run)
      ? { flags: calleeFlags(run.key(WORD.SHA)) }
      : parseShebang(script.text)
    if (isError(shebang)) return shebang
    const { flags } = shebang
    const full = fullOf(terms, flags)
    // A script with a shebang has declared what it does, and is refused before it begins.
    this.#lastFull = full
    const refusal = flags === null ? null : (refusalOf(terms, flags) ?? full)
    if (refusal !== null) return refusal
    const hasKeys = keyCountOf(run) > 0
    return {
      hasSlots: (terms & TERMS.SLOTS) !== 0,
      slot: hasKeys ? slotOf(run.buffer, run.from(WORD.KEYS), run.to(WORD.KEYS)) : NO_SLOT,
      isReadOnly: (terms & TERMS.READ_ONLY) !== 0 || flags?.has('no-writes') === true,
      full,
      rights: this.#ports.rightsOf(run.key(WORD.RULES)),
      observer: hasClient ? this.#ports.observer : null,
      removal,
    }
  }

  /** A run that cannot pause. If it is stopped, its writes stay. */
  #runAtOnce({ script, run, at }: ScriptCall, conditions: RunConditions): EndedRun {
    written.begin()
    const calls = new ScriptCalls(this.#runner, at, conditions, written)
    const outcome = this.#ports.engine.run(script, inputOf(run), calls)
    const { writes, addedBytes } = calls
    const ended = { ...outcome, writes, checksum: written.value, addedBytes }
    const { reply, isStopped } = outcome
    if (!isStopped || !isError(reply)) return ended
    const rest = at.kept ? `${writes} writes before that remain` : 'nothing was changed'
    return { ...ended, reply: fail(`${reply.text}; ${rest}`) }
  }

  #noteEnd({ run, at }: ScriptCall, { full, observer }: RunConditions, ended: EndedRun): void {
    const { reply, work, isStopped, writes } = ended
    this.#runner.select(run.database)
    this.#addedBytes += ended.addedBytes
    observer?.ran(work, isStopped)
    // One that has failed at once, for a value that is too large, says nothing about the next.
    if (isStopped && work > FIRST_TRY_WORK) {
      const word = run.key(WORD.SHA)
      this.#stops.set(word, (this.#stops.get(word) ?? 0) + 1)
    }
    const endsIn = ({ text }: ErrorReply): boolean =>
      writes === 0 && isError(reply) && reply.text.startsWith(text)
    const isFull =
      (full !== null && endsIn(full)) ||
      (isStopped && at.level >= OOM_RETRY_LEVEL && endsIn(outOfMemory))
    this.#lastFull = isFull ? reply : null
  }
}

/** The error for adding data, or null. */
function fullOf(terms: number, flags: Flags): ErrorReply | null {
  if (flags?.has('allow-oom') === true || flags?.has('no-writes') === true) return null
  if ((terms & TERMS.MEMORY_FULL) !== 0) return scriptOutOfMemory
  return (terms & TERMS.DISK_FULL) === 0 ? null : diskFull
}

/** The error if the flags of a shebang do not fit the terms, or null. */
function refusalOf(terms: number, flags: NonNullable<Flags>): ErrorReply | null {
  if ((terms & TERMS.SLOTS) !== 0 && flags.has('no-cluster')) return notInCluster
  return (terms & TERMS.READ_ONLY) !== 0 && !flags.has('no-writes') ? declaresWrites : null
}
