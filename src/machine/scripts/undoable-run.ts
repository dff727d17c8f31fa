// One run of a script from UNDO_LEVEL on: it ends by itself, or it is stopped at a limit and changes nothing.
//
// It begins in the fast module of Lua. If it turns out to be long, it is undone and begins again in the module that can
// pause. Both give the same result (docs/internals/decisions/0031).

import type { Argv } from '../../base/argv.ts'
import type { Sliced } from '../../base/sliced.ts'
import { type ApplyContext, isError } from '../command.ts'
import type { CommandRunner } from '../command-runner.ts'
import { HeldEvents } from '../keys/key-events.ts'
import type { Script, ScriptOutcome } from '../lua/engine.ts'
import type { ScriptInput } from '../lua/interpreter.ts'
import { FIRST_TRY_WORK, type RunLimits } from '../lua/limits.ts'
import { fail, type Reply } from '../replies/reply.ts'
import type { Micros } from '../replies/time-reply.ts'
import { Unreadable } from '../stream/extents/extent-table.ts'
import { Fetch } from '../stream/extents/fetch.ts'
import { Savepoint } from '../undo/savepoint.ts'
import { AddedMemory } from './added-memory.ts'
import { BufferedObserver } from './buffered-observer.ts'
import type { ScriptPorts } from './ports.ts'
import { type RunConditions, ScriptCalls } from './script-calls.ts'
import { inputOf, limitsOf } from './script-run.ts'
import { WriteChecksum } from './write-checksum.ts'

/** `run` is its command (script-run.ts). */
export type ScriptCall = {
  readonly script: Script
  readonly run: Argv
  readonly at: ApplyContext
  /** In place of those in `run`, because the script was stopped lately. */
  readonly lowered?: RunLimits | null
}

export type EndedRun = ScriptOutcome & {
  readonly writes: number
  /** CRC-32C of the writes. */
  readonly checksum: number
  readonly addedBytes: number
}

/** What a run changes beside keys. */
type Marks = {
  readonly digest: number
  readonly seed: number
  readonly scriptTime: Micros
  /** What is left of the entry's grant. */
  readonly granted: number
}

/** A first try cannot pause, and commands are slow until V8 has compiled them. No result depends on it. */
const FIRST_TRY_CALLS = 4_000

/** First tries never overlap, so all shards share it. */
const sharedChecksum = new WriteChecksum()

export class UndoableRun {
  /** It has met a damaged block and is undone. It begins again when this is ready. */
  repair: Fetch | null = null
  readonly #runner: CommandRunner
  readonly #ports: ScriptPorts
  readonly #script: Script
  readonly #input: ScriptInput
  readonly #limits: RunLimits
  readonly #at: ApplyContext
  readonly #conditions: RunConditions
  readonly #observer: BufferedObserver | null
  readonly #marks: Marks
  /** Null: it cannot write. */
  #savepoint: Savepoint | null = null
  #checksum = sharedChecksum
  #memory: AddedMemory
  /** What `attempt` has left. Null: it was not called, or the run is long. */
  #stop: ScriptOutcome | null = null
  #isBegun = false

  constructor(
    runner: CommandRunner,
    ports: ScriptPorts,
    { script, run, at, lowered }: ScriptCall,
    conditions: RunConditions,
  ) {
    const { scriptTime, growth } = runner.keyspace.shared
    this.#runner = runner
    this.#ports = ports
    this.#script = script
    this.#input = inputOf(run)
    this.#limits = lowered ?? limitsOf(run)
    this.#at = at
    this.#observer = conditions.observer === null ? null : new BufferedObserver(conditions.observer)
    this.#conditions = { ...conditions, observer: this.#observer }
    this.#marks = { digest: runner.digest, seed: at.prng.state, scriptTime, granted: growth.bytes }
    this.#memory = new AddedMemory(this.#limits.memoryBytes)
  }

  /** Whether it should let the other long runs of this node go first. */
  get mustWait(): boolean {
    return this.#ports.longRuns.mustWait(this, this.#limits.memoryBytes)
  }

  /** Gives up the run, because its machine is not used any more. */
  abandon(): void {
    this.#ports.longRuns.end(this)
  }

  /** @returns null: `rest` has to follow */
  attempt(): EndedRun | null {
    const { engine, longRuns } = this.#ports
    // An undo ends the copy of a moving slot.
    if (longRuns.isKnown(this.#name) || this.#isMoving) return null
    const calls = this.#begin()
    calls.callsMax = FIRST_TRY_CALLS
    let outcome: ScriptOutcome | null = null
    try {
      outcome = engine.attempt(this.#script, this.#input, calls, this.#limits)
    } catch (error) {
      // `rest` meets the same block, and waits for it.
      if (!(error instanceof Unreadable)) throw error
    }
    if (outcome?.isStopped === false) return this.#commit(outcome, calls)
    this.#stop = outcome
    return null
  }

  *rest(): Sliced<EndedRun> {
    if (this.#isBegun) yield* this.#undo()
    if (this.#stop !== null) return stopped(this.#stop)
    for (;;) {
      try {
        return yield* this.#runInSlices()
      } catch (error) {
        // An undo that has failed cannot be repeated.
        if (!(error instanceof Unreadable) || !this.#isBegun) throw error
        yield* this.#awaitRepair(error)
      }
    }
  }

  *#awaitRepair(damage: Unreadable): Sliced {
    const { cache } = this.#runner.keyspace.shared.extents
    const repair = new Fetch(cache, true)
    repair.addFlawed(damage.extent, damage.range)
    if (!repair.isLacking) throw damage
    yield* this.#undo()
    this.#ports.longRuns.end(this)
    this.repair = repair
    yield
    this.repair = null
    // The caller cannot wait.
    if (!repair.isReady) throw damage
  }

  *#runInSlices(): Sliced<EndedRun> {
    const { engine, longRuns } = this.#ports
    longRuns.hold(this, 0)
    yield
    this.#checksum = new WriteChecksum()
    this.#memory = new AddedMemory(this.#limits.memoryBytes)
    const calls = this.#begin()
    const slices = engine.begin(this.#script, this.#input, calls, this.#limits)
    let slice = slices.next()
    for (; slice.done !== true; slice = slices.next()) {
      longRuns.hold(this, slice.value + this.#memory.bytes)
      yield
    }
    const outcome = slice.value
    if (outcome.isStopped) yield* this.#undo()
    longRuns.end(this)
    longRuns.note(this.#name, outcome.work > FIRST_TRY_WORK || calls.count > FIRST_TRY_CALLS)
    return outcome.isStopped ? stopped(outcome) : this.#commit(outcome, calls)
  }

  /** One long function says nothing about the others of its library. */
  get #name(): string {
    const { callee } = this.#input
    return callee === undefined ? this.#script.sha : this.#script.sha + callee
  }

  get #isMoving(): boolean {
    return this.#runner.exporter?.slots.has(this.#conditions.slot) === true
  }

  #begin(): ScriptCalls {
    const runner = this.#runner
    const { shared } = runner.keyspace
    this.#isBegun = true
    runner.select(this.#input.argv.database)
    // The copy of a slot cannot take writes back, so an undo must not reach those of other slots.
    if (this.#at.kept && !this.#conditions.isReadOnly)
      this.#savepoint = Savepoint.begin(runner.keyspace, runner.exporter !== null)
    shared.heldEvents = new HeldEvents()
    this.#checksum.begin()
    return new ScriptCalls(runner, this.#at, this.#conditions, this.#checksum, this.#memory)
  }

  #commit({ reply, work }: ScriptOutcome, { writes, addedBytes }: ScriptCalls): EndedRun {
    const { shared } = this.#runner.keyspace
    this.#savepoint?.commit()
    shared.heldEvents?.release(shared.listener)
    shared.heldEvents = null
    this.#observer?.release()
    return { reply, work, isStopped: false, writes, checksum: this.#checksum.value, addedBytes }
  }

  *#undo(): Sliced {
    const runner = this.#runner
    const { shared } = runner.keyspace
    const { digest, seed, scriptTime, granted } = this.#marks
    const savepoint = this.#savepoint
    this.#isBegun = false
    this.#savepoint = null
    shared.heldEvents = null
    this.#observer?.rewind()
    this.#conditions.removal?.rewind()
    runner.digest = digest
    this.#at.prng.seed(seed)
    shared.scriptTime = scriptTime
    shared.growth.bytes = granted
    if (savepoint === null) return
    if (savepoint.isChanged) {
      if (this.#isMoving) runner.exporter?.fail('a script on a moving slot was stopped')
      yield* savepoint.rollBack()
    } else savepoint.commit()
  }
}

function stopped({ reply, work }: ScriptOutcome): EndedRun {
  const text: Reply = isError(reply) ? fail(`${reply.text}; nothing was changed`) : reply
  return { reply: text, work, isStopped: true, writes: 0, checksum: 0, addedBytes: 0 }
}
