// A log as the leader of a released build writes it. That build applies each entry, and so does this one.
//
// The replies and the states must be equal. Errors are compared by their codes, since texts may be reworded.

import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { DATABASE_MARK } from '../../src/base/database.ts'
import { JOBS_LEVEL, type Level } from '../../src/base/level.ts'
import { AGAIN_MARK, PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../src/base/payload.ts'
import { type Watched, writeTransaction } from '../../src/base/transaction.ts'
import type { Wait } from '../../src/base/wait.ts'
import { FrameReader } from '../../src/machine/encoding/frames.ts'
import type { Machine } from '../../src/machine/machine.ts'
import { PRODUCER } from '../../src/machine/moves/ownership-frames.ts'
import { readProducer } from '../../src/machine/producers/sessions.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { withScripts } from '../support/scripts.ts'
import {
  markOf,
  plain,
  restored,
  type Session,
  snapshotBytes,
  type Word,
} from '../unit/machine/run.ts'
import type { OldArgv, OldMachine, OldOutcome, OldSpec, ReleasedBuild } from './released-build.ts'

/** A command or a transaction in an entry. */
export type Part = {
  readonly bytes: Buffer
  /** For messages. */
  readonly text: string
  /** The command whose reply the part gets; null: it may get another reply. */
  readonly name: string | null
}

type Entry = { readonly payload: Buffer; readonly term: number }

function comparable(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(comparable)
  return typeof value === 'string' && value.startsWith('!') ? value.split(' ')[0] : value
}

function shown(outcome: OldOutcome | Wait): unknown {
  return 'kind' in outcome ? comparable(plain(outcome as Reply)) : 'waits'
}

/** The frames of a snapshot. Producers are decoded, because the first release encoded some replies in other ways. */
function contentOf(snapshot: Buffer): unknown[] {
  const frames: unknown[] = []
  new FrameReader().read(snapshot, (type, reader, frame) => {
    if (type !== PRODUCER) {
      frames.push(Buffer.from(frame))
      return
    }
    const { id, epoch, floor, waiting, replies } = readProducer(reader, true, true)
    frames.push({ id, epoch, floor, waiting: [...waiting] })
    for (; replies.size > 0; replies.shift())
      frames.push([replies.oldest, shown(replies.get(replies.oldest) as Reply)])
  })
  // The last frame has the checksum.
  return frames.slice(0, -1)
}

function isRefusal(value: unknown): value is Reply {
  return (value as Reply | undefined)?.kind === 'error'
}

export function again(part: Part): Part {
  return { ...part, bytes: Buffer.concat([Buffer.from([AGAIN_MARK]), part.bytes]) }
}

export function fromProducer(session: Session, { bytes, text }: Part): Part {
  return { bytes: Buffer.concat([markOf(session), bytes]), text, name: null }
}

export function transaction(parts: readonly Part[], watches: readonly Watched[] = []): Part {
  return {
    bytes: writeTransaction(watches, parts.length, Buffer.concat(parts.map(part => part.bytes))),
    text: `MULTI ${parts.map(part => part.text).join('; ')}`,
    name: null,
  }
}

export class ReleasedLog {
  readonly old: OldMachine
  /** The machine of this build. It has the clients, as the leader had. */
  readonly replayed: Machine = withScripts()
  /** Names of the commands that have succeeded in the released build. */
  readonly done = new Set<string>()
  now = 1000
  term = 1
  database = 0
  /** For the headers of the entries. The first release wrote 0. */
  replyBytes: number
  readonly #build: ReleasedBuild
  readonly #level: Level
  readonly #entries: Entry[] = []
  /** What was applied since the states were last compared. */
  #recent: string[] = []

  constructor(build: ReleasedBuild, level: Level, replyBytes: number) {
    this.old = build.newMachine()
    this.replyBytes = replyBytes
    this.#build = build
    this.#level = level
  }

  /**
   * @param isQueued for a transaction, in which a command with wrong arguments reaches the log
   * @returns null: the released build refuses the command before its log
   */
  command(words: readonly Word[], isQueued = false): Part | null {
    const { table, calendar, argvOf } = this.#build
    const argv = argvOf(words)
    const spec = table.find(argv) as OldSpec
    if (isRefusal(spec) || (spec.level?.(argv) ?? 1) > this.#level) return null
    const args = spec.parse?.(argv)
    // Releases 0.3 and 0.4 word the error for a wrong option JOB differently, so no build can remember both.
    const isDisputed = this.#level < JOBS_LEVEL && words.includes('JOB')
    if (isRefusal(args)) return isQueued && !isDisputed ? this.#part(argv, this.database) : null
    const prepared = spec.prepared?.(args, argv, calendar, { now: () => this.now }) ?? argv
    return isRefusal(prepared) ? null : this.#part(prepared as OldArgv, this.database)
  }

  /** Like `command`, for one that must reach the log. */
  must(...words: readonly Word[]): Part {
    return this.command(words) ?? assert.fail(`${words.join(' ')} is refused`)
  }

  #part(argv: OldArgv, database: number): Part {
    const wire = argv.buffer.subarray(argv.start, argv.end)
    return {
      bytes: Buffer.concat([Buffer.from(database === 0 ? [] : [DATABASE_MARK, database]), wire]),
      text: wire
        .latin1Slice(0, Math.min(wire.length, 400))
        .replace(/(^\*\d+)?\r\n(\$\d+\r\n)?/g, ' '),
      name: (this.#build.table.find(argv) as OldSpec).name ?? null,
    }
  }

  /** Applies what the released leader proposes by itself: expiries, and what is due in streams. */
  tidy(): void {
    const { old, now } = this
    const task = old.leaderTask?.(now) ?? old.chore?.(now) ?? null
    if (task !== null) this.append([this.#part(task, task.database ?? 0)])
    const due = old.alarms?.fireDue?.(now, this.term) ?? old.alarms?.ring?.(now, this.term) ?? []
    this.append(due.map(argv => this.#part(argv, argv.database ?? 0)))
  }

  /**
   * Applies one entry in both builds.
   *
   * @returns the replies of the released build
   */
  append(parts: readonly Part[]): unknown[] {
    if (parts.length === 0) return []
    const expected: OldOutcome[] = []
    const outcomes: (Reply | Wait)[] = []
    const index = this.#apply(parts, expected, outcomes)
    for (const [i, { name, text }] of parts.entries()) {
      const then = expected[i] as OldOutcome
      if (name !== null && then.kind !== 'error') this.done.add(name)
      const what = `entry ${index}:${text}`
      this.#recent.push(what)
      assert.deepEqual({ [what]: shown(outcomes[i] as Reply) }, { [what]: shown(then) })
    }
    // It seeds the random numbers of the next entry.
    const last = this.#recent.slice(-parts.length).join('\n')
    assert.equal(this.replayed.digest(), this.old.digest(), `the digests differ after\n${last}`)
    return expected.map(outcome => (outcome.kind === undefined ? 'waits' : plain(outcome)))
  }

  /** Appends commands whose replies would take long to compare. */
  appendUnheard(parts: readonly Part[]): void {
    this.#apply(parts, null, null)
  }

  /** @returns the index of the entry */
  #apply(
    parts: readonly Part[],
    expected: OldOutcome[] | null,
    outcomes: (Reply | Wait)[] | null,
  ): number {
    const header = Buffer.alloc(PAYLOAD_HEADER_BYTES)
    const payload = Buffer.concat([header, ...parts.map(part => part.bytes)])
    writePayloadHeader(payload, this.now, parts.length, this.replyBytes, this.#level)
    const index = this.#entries.push({ payload, term: this.term })
    this.old.apply(payload, index, expected, this.term)
    this.replayed.apply(payload, index, outcomes, this.term)
    return index
  }

  /** Compares the snapshots of both builds. They must have equal bytes, unless the released one is the first. */
  compare(machine: Machine = this.replayed): void {
    const expected = snapshotBytes(this.old as unknown as Machine)
    const actual = snapshotBytes(machine)
    const isEqual =
      this.replyBytes > 0
        ? actual.equals(expected)
        : isDeepStrictEqual(contentOf(actual), contentOf(snapshotBytes(restored(expected))))
    assert.ok(isEqual, `the states differ after\n${this.#recent.slice(-60).join('\n')}`)
    this.#recent = []
  }

  /** Replays the whole log as a node does at its start, without clients, and compares the states. */
  restart(): void {
    this.compare()
    const machine = withScripts()
    for (const [i, { payload, term }] of this.#entries.entries())
      machine.apply(payload, i + 1, null, term)
    this.compare(machine)
  }
}
