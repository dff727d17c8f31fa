// The scripts that have lately used up a limit in this shard, so that retries do not hold it again.
//
// For a while a call that was stopped is refused, and other calls of its script get less work. This is replicated
// state, because retries are in the log before the first run has ended. In a snapshot each script is a frame:
//
//   STOPPED  SHA-1 or word of a function, varint end of the refusal, its length, limit of work, limit of memory,
//            u32 checksum of each call that was stopped

import type { Argv } from '../../base/argv.ts'
import { type Reader, Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import type { Ms } from '../../base/types.ts'
import { type Frames, framesOf } from '../encoding/frames.ts'
import { FIRST_TRY_WORK, type RunLimits } from '../lua/limits.ts'
import { type ErrorReply, fail } from '../replies/reply.ts'
import { limitsOf, WORD } from './script-run.ts'

export const STOPPED_FRAME = 19
/** The refusal begins with the run, so it is this much longer than a slow machine takes for the run's work. */
const REFUSED_MS: Ms = 60_000
const SLOW_WORK_PER_MS = 250_000
/** It doubles up to this if the script is stopped again soon after. */
const REFUSED_MS_MAX: Ms = 15 * 60_000
/** Each call that is stopped divides the work of the others by this, down to WORK_MIN. */
const WORK_DIVISOR = 8
/** A run with no more work holds nobody up. */
const WORK_MIN = 2 * FIRST_TRY_WORK
const SCRIPTS_MAX = 256
const CALLS_MAX = 16

type Stopped = RunLimits & { readonly until: Ms; readonly ms: Ms; readonly calls: number[] }

export class StoppedScripts {
  /** A run was stopped since the last snapshot, and a restart would repeat it. Not part of the state. */
  isUnsaved = false
  /** The one that was stopped longest ago comes first. */
  readonly #scripts = new Map<string, Stopped>()

  /** @returns the error if `run` must not begin, or its lowered limits; null: it has its own */
  restrict(run: Argv, now: Ms): ErrorReply | RunLimits | null {
    const stopped = this.#find(run, now)
    if (stopped === null) return null
    if (stopped.calls.includes(checksumOf(run)))
      return fail(
        `ERR the script did not run: it was just stopped at a limit, and is refused with these keys and arguments for ${Math.ceil((stopped.until - now) / 1000)} s, or until SCRIPT FLUSH`,
      )
    const limits = limitsOf(run)
    const lowered = stopped.calls.reduce(work => Math.floor(work / WORK_DIVISOR), limits.work)
    return { ...limits, work: Math.min(limits.work, Math.max(WORK_MIN, lowered)) }
  }

  /** `run` has used up its work or its memory. */
  note(run: Argv, now: Ms): void {
    const limits = limitsOf(run)
    if (limits.work <= WORK_MIN) return
    const calls = this.#find(run, now)?.calls
    if (calls !== undefined) {
      if (calls.push(checksumOf(run)) > CALLS_MAX) calls.shift()
      return
    }
    const word = run.latin1(WORD.SHA)
    const last = this.#scripts.get(word)
    const doubled = last !== undefined && now < last.until + last.ms ? 2 * last.ms : 0
    const usual = REFUSED_MS + Math.ceil(limits.work / SLOW_WORK_PER_MS)
    const ms = Math.max(usual, Math.min(doubled, REFUSED_MS_MAX))
    this.isUnsaved = true
    this.#scripts.delete(word)
    this.#scripts.set(word, { ...limits, until: now + ms, ms, calls: [checksumOf(run)] })
    if (this.#scripts.size > SCRIPTS_MAX)
      this.#scripts.delete(this.#scripts.keys().next().value as string)
  }

  cut(): Frames {
    this.isUnsaved = false
    const payloads = [...this.#scripts].map(([word, { until, ms, work, memoryBytes, calls }]) => {
      const writer = new Writer()
      writer.latin1(word)
      for (const value of [until, ms, work, memoryBytes]) writer.varint(value)
      for (const call of calls) writer.u32(call)
      return writer.view(0, writer.length)
    })
    return framesOf(STOPPED_FRAME, payloads)
  }

  /** Reads the payload of one frame. */
  read(reader: Reader): void {
    const word = reader.latin1()
    const [until, ms] = [reader.count(), reader.count()]
    const [work, memoryBytes] = [reader.count(), reader.count()]
    const calls: number[] = []
    while (reader.left > 0) calls.push(reader.u32())
    this.#scripts.set(word, { until, ms, work, memoryBytes, calls })
  }

  /** A run with a higher limit may well come to its end, so it is not restricted. */
  #find(run: Argv, now: Ms): Stopped | null {
    const stopped = this.#scripts.size === 0 ? undefined : this.#scripts.get(run.key(WORD.SHA))
    if (stopped === undefined || now >= stopped.until) return null
    const { work, memoryBytes } = limitsOf(run)
    // The default for memory differs a little between nodes.
    return work > stopped.work || memoryBytes >= 2 * stopped.memoryBytes ? null : stopped
  }
}

/** Of the database, the keys and the arguments. */
function checksumOf(run: Argv): number {
  return crc32c(run.buffer.subarray(run.from(WORD.KEY_COUNT), run.end), run.database) >>> 0
}
