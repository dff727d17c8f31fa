// The writes since a savepoint, each with all that its effect depends on.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import type { Database } from '../../base/database.ts'
import type { Level } from '../../base/level.ts'
import { parseMultibulk } from '../../base/multibulk.ts'
import type { Sliced } from '../../base/sliced.ts'
import type { Index, Ms } from '../../base/types.ts'
import { type ApplyContext, isError } from '../command.ts'
import { machineTable } from '../commands/table.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { Prng } from '../prng.ts'
import { ReplyRoom } from '../replies/reply-room.ts'

/** Some hundred runs of a job queue's scripts. */
const WRITES_MAX = 1024
const BYTES_MAX = 1024 * 1024

/** Its bytes are those of an entry or of a script's command, which never change. */
type Write = {
  readonly buffer: Buffer
  readonly start: number
  readonly end: number
  readonly database: Database
  readonly index: Index
  readonly now: Ms
  readonly level: Level
  readonly electedAt: Ms
  readonly blocks: boolean
  readonly again: boolean
  readonly kept: boolean
  readonly seed: number
  readonly takingLeft: number
  readonly matchLeft: number
  /** What was left of its entry's grant. */
  readonly bytes: number
  readonly isShort: boolean
}

export class RedoLog {
  /** Whether it lacks a write. */
  isFull = false
  readonly #writes: Write[] = []
  #bytes = 0

  get length(): number {
    return this.#writes.length
  }

  /** @returns false: it is full */
  add({ buffer, start, end }: Argv, at: ApplyContext, { number, shared }: Keyspace): boolean {
    this.#bytes += end - start
    this.isFull = this.#bytes > BYTES_MAX || this.#writes.length === WRITES_MAX
    if (this.isFull) return false
    this.#writes.push({
      buffer,
      start,
      end,
      database: number,
      index: shared.index,
      now: at.now,
      level: at.level,
      electedAt: at.electedAt,
      blocks: at.blocks,
      again: at.again,
      kept: at.kept,
      seed: at.prng.state | 0,
      takingLeft: at.taking.left,
      matchLeft: at.taking.matchLeft,
      bytes: shared.growth.bytes,
      isShort: shared.growth.isShort,
    })
    return true
  }

  /** Applies the first `count` writes again. Nobody hears of them a second time. */
  *repeat(count: number, keyspace: Keyspace): Sliced {
    for (const write of this.#writes.slice(0, count)) {
      repeatWrite(write, keyspace.database(write.database))
      yield
    }
  }
}

function repeatWrite(write: Write, keyspace: Keyspace): void {
  const argv = new Argv()
  parseMultibulk(argv, write.buffer, write.start, write.end)
  argv.database = write.database
  const spec = machineTable.find(argv)
  assert(!isError(spec), 'a command that has run is known')
  const [prng, room, taking] = [new Prng(), new ReplyRoom(), new ReplyRoom()]
  prng.seed(write.seed)
  taking.begin(write.takingLeft)
  taking.matchLeft = write.matchLeft
  const at = { ...write, counters: null, asked: write.kept, prng, room, taking }
  keyspace.pack()
  keyspace.shared.asBefore(write, () => spec.apply?.(keyspace, spec.parse?.(argv), at))
}
