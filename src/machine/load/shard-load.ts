// A shard's part in a load (docs/internals/load.md). It is replicated state, which the steps of steps.ts change.
//
// A step may be applied long after it was proposed, or twice. One that is out of turn changes nothing.

import { BROKEN_LOAD } from '../../base/error-texts.ts'
import { JOIN_LEVEL, type Level } from '../../base/level.ts'
import { NOWHERE } from '../keys/key-record.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { array, type ErrorReply, fail, integer, OK, type Reply } from '../replies/reply.ts'
import { closeExtent } from '../stream/extents/closing.ts'
import { isBlank } from '../stream/join-plan.ts'
import type { Position } from './frames.ts'
import type { OpenKey } from './open-key.ts'
import type { LoadStep } from './steps.ts'

/**
 * By their numbers in snapshots. `refused`: the load is exclusive, and the shard had keys. An exclusive load is
 * `copying` or `serving`.
 */
export const LOAD_PHASES = ['ended', 'refused', 'shared', 'copying', 'serving'] as const

/** A text of the log or a reply repeats so much of a flaw. */
const FLAW_LENGTH_MAX = 400
/** A shard with more keys is not searched for one with data. It decides the state. */
const BLANK_KEYS_MAX = 100_000

const beingLoaded = fail('LOADING Slotcast is loading keys: `slotcast ctl load` shows the load')
const onlyReads = fail('READONLY A load is under way, and writes are refused until it ends')

export class LoadState {
  /** The newest load that the shard knows; 0: none. */
  id = 0
  attempt = 0
  phase: (typeof LOAD_PHASES)[number] = 'ended'
  hasSlots = false
  /** Why the load is broken or refused; empty: it is not. */
  flaw = ''
  /** Applied in this attempt. */
  puts = 0
  /** Counts of all attempts: the bytes of PUTs, the keys that appeared, and those left out because they existed. */
  bytes = 0
  loaded = 0
  kept = 0
  /** By source. */
  readonly positions = new Map<string, Position>()
  open: OpenKey | null = null

  get isExclusive(): boolean {
    return this.phase === 'copying' || this.phase === 'serving'
  }
}

/** Applies the frames of a PUT. @returns the number of keys that its CLEARs have removed, or its flaw */
type ApplyFrames = (state: LoadState, frames: Buffer) => number | string

export class ShardLoad {
  readonly #keyspace: Keyspace
  #state = new LoadState()

  /** @param keyspace database 0 */
  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
  }

  get state(): Readonly<LoadState> {
    return this.#state
  }

  /** The answer to a client's read; null: it may run. */
  get readRefusal(): ErrorReply | null {
    return this.#state.phase === 'copying' ? beingLoaded : null
  }

  /** The same for a write. */
  get writeRefusal(): ErrorReply | null {
    return this.#state.phase === 'serving' ? onlyReads : this.readRefusal
  }

  /** Whether all keys of the shard are streams that have never had an entry. */
  get isBlank(): boolean {
    const { databases } = this.#keyspace
    if (databases.reduce((sum, { stored }) => sum + stored, 0) > BLANK_KEYS_MAX) return false
    for (const { store, states } of databases)
      for (let at = store.order.from(0); at !== NOWHERE;) {
        const { value, number, slot } = store.read(at)
        if (!isBlank(value) && !states.hides(slot)) return false
        at = store.order.from(number + 1)
      }
    return true
  }

  become(state: LoadState): void {
    this.#state = state
    this.#keyspace.shared.stopsTime = state.isExclusive
    this.#keyspace.shared.load = state.phase === 'shared' ? state.id : 0
  }

  apply(step: LoadStep, level: Level, applyFrames: ApplyFrames): Reply {
    if (step.kind === 'put') return this.#put(step, applyFrames)
    if (step.kind === 'close') return this.#close(step)
    const isTaken = step.kind === 'begin' ? this.#begin(step, level) : this.#end(step)
    return isTaken ? OK : fail(`ERR the step '${step.kind}' of a load is out of turn`)
  }

  #close({ number, pieces }: Extract<LoadStep, { kind: 'close' }>): Reply {
    const runs = this.#state.open?.runs ?? null
    if (runs !== null) closeExtent(runs, this.#keyspace.shared.extents, String(pieces[0]), number)
    return OK
  }

  #begin(
    { load, attempt, isExclusive, hasSlots }: Extract<LoadStep, { kind: 'begin' }>,
    level: Level,
  ): boolean {
    const state = this.#state
    if (state.phase !== 'ended') {
      if (load !== state.id || attempt <= state.attempt) return false
      state.attempt = attempt
      state.puts = 0
      state.open = null
      return true
    }
    if (load <= state.id) return false
    const next = Object.assign(new LoadState(), { id: load, attempt, hasSlots })
    const keys = this.#keyspace.databases.reduce((sum, { size }) => sum + size, 0)
    if (!isExclusive) next.phase = 'shared'
    else if (keys === 0 || (level >= JOIN_LEVEL && this.isBlank)) next.phase = 'copying'
    else {
      next.phase = 'refused'
      next.flaw = `it is not empty: it has ${keys} ${keys === 1 ? 'key' : 'keys'}`
    }
    this.become(next)
    return true
  }

  /** A shard that has not begun the load learns of its end all the same, so that a late `begin` is out of turn. */
  #end({ kind, load }: LoadStep): boolean {
    const { id, phase, isExclusive } = this.#state
    if (phase === 'ended' ? load <= id : load !== id) return false
    if (kind === 'abort' && isExclusive)
      for (const database of this.#keyspace.databases) if (database.stored > 0) database.clear()
    this.become(Object.assign(new LoadState(), { id: load }))
    // Commands that began to wait before the load may have their keys now.
    this.#keyspace.shared.changeNumber += 1
    if (isExclusive) this.#keyspace.shared.wakeAll()
    return true
  }

  /** @returns the number of applied PUTs, and the keys that this one has removed, or -1 if it was not applied now */
  #put(step: Extract<LoadStep, { kind: 'put' }>, applyFrames: ApplyFrames): Reply {
    const state = this.#state
    const refusal = this.#refusalOf(step)
    if (refusal !== null) return refusal
    if (step.number !== state.puts + 1) return array([integer(state.puts), integer(-1)])
    // An open key keeps views of this copy.
    const frames = Buffer.concat(step.pieces)
    const removed = applyFrames(state, frames)
    if (typeof removed === 'string') {
      state.flaw = removed.slice(0, FLAW_LENGTH_MAX).replace(/[^ -~]/g, '?')
      state.open = null
      return broken(state)
    }
    state.puts += 1
    state.bytes += frames.length
    return array([integer(state.puts), integer(removed)])
  }

  #refusalOf({ load, attempt }: { load: number; attempt: number }): ErrorReply | null {
    const state = this.#state
    if (load < state.id || (load === state.id && state.phase === 'ended'))
      return fail(`ERR load ${load} is not open`)
    if (load > state.id || attempt > state.attempt)
      return fail(`TRYAGAIN the shard has not begun attempt ${attempt} of load ${load}`)
    if (attempt < state.attempt) return fail(`ERR another process has taken over load ${load}`)
    return state.flaw === '' ? null : broken(state)
  }
}

function broken({ id, flaw }: LoadState): ErrorReply {
  return fail(`ERR ${BROKEN_LOAD.text(id)}: ${flaw}`)
}
