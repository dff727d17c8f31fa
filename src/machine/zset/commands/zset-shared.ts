// Shared by the commands on sorted sets.

import { doubleText } from '../../../base/double-text.ts'
import { type Level, UNDO_LEVEL } from '../../../base/level.ts'
import { deleteKey, noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import { integer, type Reply } from '../../replies/reply.ts'
import type { ReplyRoom } from '../../replies/reply-room.ts'
import type { MemberSet } from '../../set/member-set.ts'
import type { VisitScored } from '../scored-entry.ts'
import type { SortedSet } from '../sorted-set.ts'

/** Approximate nanoseconds to remove a member (`KeyspaceShared.strain`). */
const REMOVED_WORK = 500
/** Most bytes of a score as text. */
export const SCORE_TEXT_BYTES_MAX = 25

/** Members as one reply, which takes them as long as there is room. */
export class ScoredReply {
  readonly words: BulksBuilder
  readonly #withScores: boolean
  readonly #room: ReplyRoom

  /** @param count expected members of `set` */
  constructor(set: SortedSet, count: number, withScores: boolean, room: ReplyRoom) {
    this.words = BulksBuilder.for(set, withScores ? count * 2 : count)
    this.#withScores = withScores
    this.#room = room
  }

  readonly take: VisitScored = (bytes, from, to, score) => {
    if (!this.#room.word(to - from)) return
    this.words.addBytes(bytes, from, to)
    if (!this.#withScores) return
    const text = doubleText(score)
    this.#room.word(text.length)
    this.words.addText(text)
  }

  reply(): Reply {
    return this.words.reply(this.#withScores ? 'scored' : undefined)
  }
}

/** Removes `count` members, at least one, from the one of rank `first` on. Deletes the key with the last one. */
export function removeRange(
  state: Keyspace,
  key: string,
  set: SortedSet,
  first: number,
  count: number,
  event: string,
  level: Level,
): void {
  const left = set.size - count
  if (left > 0) set.removeRange(first, count, level >= UNDO_LEVEL)
  if (left > 0) state.shared.strain += count * REMOVED_WORK
  noteTaken(state, EVENT.ZSET, event, key, left)
}

/** Replaces whatever `key` has by `set`, or deletes it if `set` is empty. @returns the number of members */
export function store(
  state: Keyspace,
  key: string,
  set: SortedSet | MemberSet,
  event: string,
): Reply {
  if (set.size === 0) deleteKey(state, key)
  else {
    state.replace(key, set)
    state.setExpiry(key, 0)
    state.touch(key)
    state.notify(set.type === 'set' ? EVENT.SET : EVENT.ZSET, event, key)
  }
  return integer(set.size)
}
