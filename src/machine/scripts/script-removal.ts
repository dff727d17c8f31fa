// Finds out whether a run of a script is a pop. The schedulers of Sidekiq and Huey take due jobs in this way.
//
// A run is a pop if it reads a sorted set by score, and its only write is then one ZREM or ZREMRANGEBYSCORE. Its reply
// must have the removed members in their order, and the caller must not have named the first of them. Nothing here
// changes the run or counts as its work, so all of it takes linear time.

import type { Argv } from '../../base/argv.ts'
import { doubleText } from '../../base/double-text.ts'
import { Wait } from '../../base/wait.ts'
import { type CommandSpec, isError } from '../command.ts'
import { addsScored } from '../commands/putting-back.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Reply } from '../replies/reply.ts'
import { parseRange, spanOf } from '../zset/commands/zset-bounds.ts'
import { SortedSet } from '../zset/sorted-set.ts'
import { WORD } from './script-run.ts'

/** A larger removal is not kept. */
const MEMBERS_MAX = 10_000
const BYTES_MAX = 16 * 1024 * 1024
const NOTHING: readonly Argv[] = []

type Member = { readonly bytes: Buffer; readonly score: number }
type Removed = {
  readonly database: number
  readonly key: Buffer
  readonly members: readonly Member[]
}

export class ScriptRemoval {
  #hasReadByScore = false
  #hasWritten = false
  /** Null: the run is no pop. */
  #removed: Removed | null = null

  /** The run is undone. */
  rewind(): void {
    this.#hasReadByScore = false
    this.#hasWritten = false
    this.#removed = null
  }

  /** The script's command `argv` runs next. Its words are valid. */
  before(keyspace: Keyspace, spec: CommandSpec, argv: Argv): void {
    if (spec.apply === undefined) {
      this.#hasReadByScore ||= isByScore(spec, argv)
      return
    }
    const mayPop = this.#hasReadByScore && !this.#hasWritten
    this.#hasWritten = true
    this.#removed = null
    if (!mayPop || (spec.name !== 'zrem' && spec.name !== 'zremrangebyscore')) return
    const set = keyspace.inspect(argv.key(1))
    if (!(set instanceof SortedSet)) return
    const members = spec.name === 'zrem' ? named(set, argv) : inRange(set, argv)
    this.#removed = { database: keyspace.number, key: Buffer.from(argv.bytes(1)), members }
  }

  /** The command has run. A removal counts fewer members if the key had expired, or a member was named twice. */
  after(spec: CommandSpec, count: Reply | Wait): void {
    if (this.#removed === null || spec.apply === undefined || count instanceof Wait) return
    if (count.kind !== 'integer' || count.value !== this.#removed.members.length)
      this.#removed = null
  }

  /** The commands that put back what `run` took; none: it was no pop. */
  putsBack(run: Argv, reply: Reply): readonly Argv[] {
    const first = this.#removed?.members[0]
    if (this.#removed === null || first === undefined) return NOTHING
    const { database, key, members } = this.#removed
    if (countIn(reply, members, 0) < members.length) return NOTHING
    for (let i = WORD.KEYS; i < run.count; i += 1)
      if (run.length(i) === first.bytes.length && run.bytes(i).equals(first.bytes)) return NOTHING
    const commands = addsScored(
      key,
      members.flatMap(({ bytes, score }) => [doubleText(score), bytes]),
    )
    for (const command of commands) command.database = database
    return commands
  }
}

function isByScore({ name }: CommandSpec, argv: Argv): boolean {
  if (name !== 'zrange') return name === 'zrangebyscore'
  for (let i = 4; i < argv.count; i += 1) if (argv.is(i, 'BYSCORE')) return true
  return false
}

/** What ZREM removes; none if that is too much. */
function named(set: SortedSet, argv: Argv): Member[] {
  const members: Member[] = []
  if (argv.count - 2 > MEMBERS_MAX || argv.end - argv.start > BYTES_MAX) return members
  for (let i = 2; i < argv.count; i += 1) {
    const score = set.score(argv.buffer, argv.from(i), argv.to(i))
    if (!Number.isNaN(score)) members.push({ bytes: Buffer.from(argv.bytes(i)), score })
  }
  return members
}

/** What ZREMRANGEBYSCORE removes; none if that is too much. */
function inRange(set: SortedSet, argv: Argv): Member[] {
  const range = parseRange(argv, 'score', 2, 3)
  if (isError(range)) return []
  const { first, count } = spanOf(set, range)
  if (count === 0 || count > MEMBERS_MAX) return []
  const members: Member[] = []
  let room = BYTES_MAX
  set.visit(first, count, false, (bytes, from, to, score) => {
    room -= to - from
    if (room >= 0) members.push({ bytes: Buffer.from(bytes.subarray(from, to)), score })
  })
  return room >= 0 ? members : []
}

/** How many of `members` have appeared in their order at the end of `reply`. @param found how many had before it */
function countIn(reply: Reply, members: readonly Member[], found: number): number {
  if (reply.kind === 'bulk') return members[found]?.bytes.equals(reply.bytes) ? found + 1 : found
  if (reply.kind !== 'array') return found
  return reply.items.reduce((count, item) => countIn(item, members, count), found)
}
