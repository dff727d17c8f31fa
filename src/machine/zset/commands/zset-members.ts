// Commands on single members of a sorted set, and those that visit members in no order: ZSCAN and ZRANDMEMBER.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { asIs, firstKey, scriptingLevelCommand } from '../../commands/facts.ts'
import { Matcher, parseMemberScan, SCANNED_NONE } from '../../commands/scan-options.ts'
import { parseSigned } from '../../integers.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  bulk,
  double,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  integer,
  NULL,
  NULL_ARRAY,
  type Reply,
  syntaxError,
  text,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { SortedSet } from '../sorted-set.ts'
import { SCORE_TEXT_BYTES_MAX, ScoredReply } from './zset-shared.ts'

const outOfRange = fail('ERR value is out of range')

function scoreReply(set: SortedSet | null, bytes: Buffer, from: number, to: number): Reply {
  const score = set?.score(bytes, from, to) ?? Number.NaN
  return Number.isNaN(score) ? NULL : double(score)
}

function rankCommand(name: string, isReverse: boolean): CommandSpec {
  const tooMany = fail(`ERR wrong number of arguments for '${name}' command`)
  return scriptingLevelCommand(name, {
    parse(argv) {
      if (argv.count > 4) return tooMany
      const withScore = argv.count === 4
      if (withScore && !argv.is(3, 'WITHSCORE')) return syntaxError
      return { key: argv.key(1), member: Buffer.from(argv.bytes(2)), withScore }
    },
    query(state, { key, member, withScore }) {
      const set = state.typed(key, 'zset')
      if (isError(set)) return set
      const score = set?.score(member, 0, member.length) ?? Number.NaN
      if (set === null || Number.isNaN(score)) return withScore ? NULL_ARRAY : NULL
      const below = set.rank(member, 0, member.length, score)
      const rank = integer(isReverse ? set.size - 1 - below : below)
      return withScore ? array([rank, double(score)]) : rank
    },
  })
}

/** `count` null: one member, returned without an array. Negative: members may repeat. */
type RandomArgs = {
  readonly key: string
  readonly count: number | null
  readonly withScores: boolean
}

function parseRandom(argv: Argv): RandomArgs | ErrorReply {
  const key = argv.latin1(1)
  if (argv.count === 2) return { key, count: null, withScores: false }
  const count = parseSigned(argv, 2)
  if (typeof count !== 'number') return count
  const withScores = argv.count > 3
  if (argv.count > 4 || (withScores && !argv.is(3, 'WITHSCORES'))) return syntaxError
  // The size of the set does not limit the reply to a negative count.
  return count < -limits.argsMax ? outOfRange : { key, count, withScores }
}

function queryRandom(state: Keyspace, args: RandomArgs, at: ApplyContext): Reply {
  const { count, withScores } = args
  const set = state.typed(args.key, 'zset')
  if (!(set instanceof SortedSet)) return set ?? (count === null ? NULL : EMPTY_ARRAY)
  const wanted = count ?? -1
  const most = wanted < 0 ? -wanted : Math.min(wanted, set.size)
  if (!at.room.mayHave(withScores ? most * 2 : most)) return replyTooLarge
  const members = new ScoredReply(set, most, withScores, at.room)
  if (wanted >= set.size) set.each(members.take)
  else if (wanted > 0) set.choose(wanted, at.prng, members.take)
  else {
    const draw = set.drawer(-wanted, at.prng, members.take)
    for (let left = -wanted; left > 0 && !at.room.isSpent; left -= 1) draw()
  }
  if (count !== null || at.room.isSpent) return members.reply()
  const { bytes, bounds } = members.words
  return bulk(bytes.subarray(bounds[0], bounds[1]))
}

export const zsetMemberCommands: readonly CommandSpec[] = [
  scriptingLevelCommand('zcard', {
    parse: firstKey,
    query(state, key) {
      const set = state.typed(key, 'zset')
      return set instanceof SortedSet ? integer(set.size) : (set ?? ZERO)
    },
  }),
  scriptingLevelCommand('zscore', {
    parse: argv => ({ key: argv.key(1), member: Buffer.from(argv.bytes(2)) }),
    query(state, { key, member }) {
      const set = state.typed(key, 'zset')
      return isError(set) ? set : scoreReply(set, member, 0, member.length)
    },
  }),
  scriptingLevelCommand('zmscore', {
    parse: argv => argv.copy(),
    query(state, argv, at) {
      const set = state.typed(argv.key(1), 'zset')
      if (isError(set)) return set
      const scores: Reply[] = []
      for (let i = 2; i < argv.count && at.room.word(SCORE_TEXT_BYTES_MAX); i += 1)
        scores.push(scoreReply(set, argv.buffer, argv.from(i), argv.to(i)))
      return array(scores)
    },
  }),
  rankCommand('zrank', false),
  rankCommand('zrevrank', true),
  scriptingLevelCommand('zrem', {
    parse: asIs,
    apply(state, argv) {
      const key = argv.key(1)
      const set = state.typed(key, 'zset')
      if (!(set instanceof SortedSet)) return set ?? ZERO
      let removed = 0
      for (let i = 2; i < argv.count; i += 1)
        if (set.remove(argv.buffer, argv.from(i), argv.to(i))) removed += 1
      if (removed > 0) noteTaken(state, EVENT.ZSET, 'zrem', key, set.size)
      return integer(removed)
    },
  }),
  scriptingLevelCommand('zrandmember', { parse: parseRandom, query: queryRandom }),
  scriptingLevelCommand('zscan', {
    parse: argv => parseMemberScan(argv, null),
    query(state, { key, cursor, options }, at) {
      const set = state.typed(key, 'zset')
      if (!(set instanceof SortedSet)) return set ?? SCANNED_NONE
      if (isError(options)) return options
      const { count, pattern } = options
      const members = new ScoredReply(set, Math.min(count, set.size), true, at.room)
      const matcher = new Matcher(state, pattern, at)
      const next = set.scan(cursor, count, (bytes, from, to, score) => {
        if (matcher.fitsMember(bytes, from, to)) members.take(bytes, from, to, score)
      })
      // Scores are strings here, in RESP3 too.
      return matcher.checked(array([text(String(next)), members.words.reply()]))
    },
  }),
]
