// A command that only reads, as a replica runs it.
//
// It is parsed once. If it waits and runs again, it keeps its arguments, so `$` of XREAD means the same entry as at the
// first run.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import type { Ms } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import type { CommandSpec } from '../../machine/command.ts'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import type { ReplyRoom } from '../../machine/replies/reply-room.ts'
import type { Query } from '../../replica/ports.ts'
import type { MachinePort } from '../ports.ts'
import type { ArgumentRing } from '../stats/argument-ring.ts'
import type { Sender, WorkMeter } from '../stats/work-meter.ts'

/** The session that reads. */
export type ReadSession = Sender & {
  /** CLIENT NO-TOUCH: reads do not update the key's last-access time. */
  readonly noTouch: boolean
  /** The read threw `error`. @returns the reply */
  fault(error: unknown): ErrorReply
}

/** Measures reads, and keeps their arguments for the slow log meanwhile. */
export type ReadWatch = { readonly meter: WorkMeter; readonly args: ArgumentRing }

export class ReadQuery implements Query<Reply> {
  slot = -1
  readonly #spec: CommandSpec
  #machine: MachinePort
  readonly #args: unknown
  readonly #watch: ReadWatch | null
  readonly #sender: ReadSession
  /** Place of the arguments in the ring; -1: they are not kept. */
  readonly #argsAt: number
  readonly #database: Database
  readonly #wordCount: number
  readonly #room: ReplyRoom | null

  /**
   * @param args   from the spec's `parse`
   * @param watch  null: the read is neither counted nor measured
   * @param argv   kept for the slow log
   * @param room   limits the replies of several shards together; null: there is one shard
   */
  constructor(
    spec: CommandSpec,
    machine: MachinePort,
    args: unknown,
    watch: ReadWatch | null,
    sender: ReadSession,
    argv: Argv,
    room: ReplyRoom | null = null,
  ) {
    this.#room = room
    this.#spec = spec
    this.#machine = machine
    this.#args = args
    this.#watch = watch
    this.#sender = sender
    this.#argsAt = watch?.meter.logs === true ? watch.args.put(argv) : -1
    this.#wordCount = argv.count
    this.#database = argv.database
  }

  /** The slot has moved: the read runs on `machine` from now on. */
  follow(machine: MachinePort): void {
    this.#machine = machine
  }

  wouldWait(): boolean {
    return (
      this.#spec.wouldWait?.(this.#machine.keyspace.database(this.#database), this.#args) === true
    )
  }

  run(now: Ms): Reply | Wait {
    try {
      return this.#run(now)
    } catch (error) {
      return this.#sender.fault(error)
    }
  }

  #run(now: Ms): Reply | Wait {
    if (this.#watch === null) return this.#query(now)
    const { meter } = this.#watch
    const since = meter.start(this.#spec)
    const outcome = this.#query(now)
    if (outcome instanceof Wait) return outcome
    const tooLong = meter.stop(this.#spec, since, outcome)
    if (tooLong >= 0)
      meter.note(this.#spec, tooLong, this.#loggedArgs(), this.#wordCount, this.#sender)
    return outcome
  }

  #query(now: Ms): Reply | Wait {
    const { noTouch } = this.#sender
    return this.#machine.query(this.#spec, this.#args, now, noTouch, this.#room, this.#database)
  }

  /** The name alone if the arguments are overwritten. */
  #loggedArgs(): readonly string[] {
    const kept = this.#argsAt < 0 ? null : (this.#watch?.args.args(this.#argsAt) ?? null)
    return kept ?? this.#spec.name.split('|')
  }
}
