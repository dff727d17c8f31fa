// Runs single commands while an entry is applied: its own, and those inside a transaction.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import type { Database } from '../base/database.ts'
import { Wait } from '../base/wait.ts'
import { type ApplyContext, type CommandSpec, isError } from './command.ts'
import type { Keyspace } from './keys/keyspace.ts'
import type { Exporter } from './moves/exporter.ts'
import type { Ownership } from './moves/ownership.ts'
import type { Queries } from './queries.ts'
import type { Reply } from './replies/reply.ts'
import { ReplyRoom } from './replies/reply-room.ts'
import { Savepoint } from './undo/savepoint.ts'

/** Spreads an index over 32 bits (2^32 / golden ratio). */
export const SPREAD = 0x9e3779b1

export class CommandRunner {
  /** The selected database. */
  keyspace: Keyspace
  /** See `Machine.digest`. A snapshot replaces it. */
  digest = 0
  readonly #ownership: Pick<Ownership, 'exporter'>
  readonly #queries: Queries

  constructor(ownership: Pick<Ownership, 'keyspace' | 'exporter'>, queries: Queries) {
    this.keyspace = ownership.keyspace
    this.#ownership = ownership
    this.#queries = queries
  }

  /** The copy of slots that move away from this shard; null: none does. */
  get exporter(): Exporter | null {
    return this.#ownership.exporter
  }

  /** The commands that follow run in `database`. */
  select(database: Database): void {
    if (database !== this.keyspace.number) this.keyspace = this.keyspace.database(database)
  }

  /** Runs a write. @param args what `spec.parse` made of `argv` */
  change(spec: CommandSpec, args: unknown, argv: Argv, at: ApplyContext): Reply | Wait {
    assert(spec.apply !== undefined, 'the command is a write')
    const { keyspace } = this
    keyspace.pack()
    keyspace.shared.changeNumber += 1
    this.#ownership.exporter?.beforeWrite(spec, argv, at)
    Savepoint.of(keyspace)?.beforeWrite(argv, at, keyspace)
    const outcome = spec.apply(keyspace, args, at)
    if (outcome instanceof Wait) outcome.madeIn(keyspace.number, keyspace.shared.changeNumber)
    else if (outcome.kind === 'id') this.digest = mixId(this.digest, outcome.id.ms, outcome.id.seq)
    return outcome
  }

  /** Runs a read between the writes of an entry. It has the entry's random numbers only if `at.kept`. */
  read(spec: CommandSpec, argv: Argv, at: ApplyContext): Reply | Wait {
    const args = spec.parse === undefined ? undefined : spec.parse(argv)
    return isError(args) ? args : this.query(spec, args, at)
  }

  /** Runs a read only to see what it needs of extents. It takes no room, sends no event and is not counted. */
  rehearse(spec: CommandSpec, argv: Argv, at: ApplyContext): void {
    const { shared } = this.keyspace
    const { listener, isAsked } = shared
    const room = new ReplyRoom()
    room.begin(at.room.left)
    Object.assign(shared, { listener: null, isAsked: false })
    try {
      this.read(spec, argv, { ...at, room, kept: false })
    } finally {
      Object.assign(shared, { listener, isAsked })
    }
  }

  /** The same as `read`. @param args what `spec.parse` made of its words */
  query(spec: CommandSpec, args: unknown, at: ApplyContext): Reply | Wait {
    const { shared } = this.keyspace
    const context = at.kept
      ? at
      : this.#queries.context(at.now, at.room, at.clusterLevel ?? at.level)
    try {
      return this.#queries.run(this.keyspace, spec, args, context)
    } finally {
      shared.begin(at.now, shared.index)
    }
  }
}

function mixId(digest: number, ms: number | bigint, seq: number | bigint): number {
  // Bit operations on a number take its lowest 32 bits.
  const low = typeof ms === 'number' ? ms : Number(BigInt.asUintN(32, ms))
  const high = typeof seq === 'number' ? seq : Number(BigInt.asUintN(32, seq))
  return Math.imul(digest ^ low, SPREAD) ^ high
}
