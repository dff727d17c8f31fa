// Runs commands that only read, also inside transactions.

import { assert } from '../base/assert.ts'
import { LEVELS, type Level } from '../base/level.ts'
import type { Ms } from '../base/types.ts'
import { Wait } from '../base/wait.ts'
import type { ApplyContext, CommandSpec } from './command.ts'
import type { Keyspace } from './keys/keyspace.ts'
import { Prng } from './prng.ts'
import type { Reply } from './replies/reply.ts'
import { ReplyRoom, replyTooLarge } from './replies/reply-room.ts'
import type { Election } from './stream/delivery/election.ts'
import { Unreadable } from './stream/extents/extent-table.ts'

export class Queries {
  /** Random numbers for queries, which need not agree between replicas. */
  readonly #prng = new Prng()
  readonly #room = new ReplyRoom()
  readonly #at: { -readonly [K in keyof ApplyContext]: ApplyContext[K] } = {
    now: 0,
    level: LEVELS.max,
    clusterLevel: LEVELS.max,
    electedAt: 0,
    stall: undefined,
    counters: null,
    asked: true,
    prng: this.#prng,
    blocks: true,
    again: false,
    kept: false,
    room: this.#room,
    taking: this.#room,
  }

  set election({ at, stall }: Election) {
    this.#at.electedAt = at
    this.#at.stall = stall
  }

  /** Valid until the next call. */
  context(now: Ms, room: ReplyRoom, clusterLevel: Level): ApplyContext {
    const at = this.#at
    at.clusterLevel = clusterLevel
    at.now = Math.max(0, Math.floor(now))
    at.room = room
    at.taking = room
    this.#prng.stir(at.now)
    return at
  }

  /** @param quiet reads do not update the keys' last-access time */
  run(
    keyspace: Keyspace,
    spec: CommandSpec,
    args: unknown,
    at: ApplyContext,
    quiet = false,
  ): Reply | Wait {
    assert(spec.query !== undefined, 'the command is a read')
    const { room } = at
    if (room.isSpent) return replyTooLarge
    keyspace.pack()
    keyspace.shared.begin(at.now, null, quiet)
    keyspace.shared.readLevel = at.clusterLevel ?? at.level
    let outcome: Reply | Wait
    try {
      outcome = spec.query(keyspace, args, at)
    } catch (error) {
      // What an entry reads may decide the state, so it cannot make do with an error.
      if (!(error instanceof Unreadable) || keyspace.shared.extents.isInEntry) throw error
      return error.reply
    }
    if (room.isSpent) return replyTooLarge
    if (outcome instanceof Wait) {
      outcome.madeIn(keyspace.number, keyspace.shared.changeNumber)
      return outcome
    }
    // Commands with larger replies have counted them already.
    if (outcome.kind === 'bulk' || outcome.kind === 'text') room.made(outcome)
    return outcome
  }
}
