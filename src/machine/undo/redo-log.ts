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

/** What the effect of a write depends on beside its words and the keys. The writes of a script mostly share it. */
type Conditions = {
  readonly database: Database
  readonly index: Index
  readonly now: Ms
  readonly level: Level
  readonly electedAt: Ms
  readonly stall: ApplyContext['stall']
  readonly blocks: boolean
  readonly again: boolean
  readonly kept: boolean
  readonly seed: number
  readonly takingLeft: number
  readonly matchLeft: number
  /** What was left of its entry's grant. */
  readonly bytes: number
  readonly isShort: boolean
  readonly extraBytes: number
}

/** Its bytes are those of an entry or of a script's command, which never change. */
type Write = {
  readonly buffer: Buffer
  readonly start: number
  readonly end: number
  readonly conditions: Conditions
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
  add({ buffer, start, end }: Argv, at: ApplyContext, keyspace: Keyspace): boolean {
    this.#bytes += end - start
    this.isFull = this.#bytes > BYTES_MAX || this.#writes.length === WRITES_MAX
    if (this.isFull) return false
    const last = this.#writes.at(-1)?.conditions
    const isSame = last !== undefined && stillHold(last, at, keyspace)
    this.#writes.push({
      buffer,
      start,
      end,
      conditions: isSame ? last : conditionsOf(at, keyspace),
    })
    return true
  }

  /** Applies the first `count` writes again. Nobody hears of them a second time. */
  *repeat(count: number, keyspace: Keyspace): Sliced {
    for (const write of this.#writes.slice(0, count)) {
      repeatWrite(write, keyspace.database(write.conditions.database))
      yield
    }
  }
}

function conditionsOf(at: ApplyContext, { number, shared }: Keyspace): Conditions {
  return {
    database: number,
    index: shared.index,
    now: at.now,
    level: at.level,
    electedAt: at.electedAt,
    stall: at.stall,
    blocks: at.blocks,
    again: at.again,
    kept: at.kept,
    seed: at.prng.state | 0,
    takingLeft: at.taking.left,
    matchLeft: at.taking.matchLeft,
    bytes: shared.growth.bytes,
    isShort: shared.growth.isShort,
    extraBytes: shared.growth.extraBytes,
  }
}

function stillHold(last: Conditions, at: ApplyContext, { number, shared }: Keyspace): boolean {
  return (
    last.database === number &&
    last.index === shared.index &&
    last.now === at.now &&
    last.level === at.level &&
    last.electedAt === at.electedAt &&
    last.stall === at.stall &&
    last.blocks === at.blocks &&
    last.again === at.again &&
    last.kept === at.kept &&
    last.seed === (at.prng.state | 0) &&
    last.takingLeft === at.taking.left &&
    last.matchLeft === at.taking.matchLeft &&
    last.bytes === shared.growth.bytes &&
    last.isShort === shared.growth.isShort &&
    last.extraBytes === shared.growth.extraBytes
  )
}

function repeatWrite({ buffer, start, end, conditions }: Write, keyspace: Keyspace): void {
  const argv = new Argv()
  parseMultibulk(argv, buffer, start, end)
  argv.database = conditions.database
  const spec = machineTable.find(argv)
  assert(!isError(spec), 'a command that has run is known')
  const [prng, room, taking] = [new Prng(), new ReplyRoom(), new ReplyRoom()]
  prng.seed(conditions.seed)
  taking.begin(conditions.takingLeft)
  taking.matchLeft = conditions.matchLeft
  const at = { ...conditions, counters: null, asked: conditions.kept, prng, room, taking }
  keyspace.pack()
  keyspace.shared.asBefore(conditions, () => spec.apply?.(keyspace, spec.parse?.(argv), at))
}
