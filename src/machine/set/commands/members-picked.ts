// Random members of a set: SPOP removes them, SRANDMEMBER does not.
//
// SPOP uses the entry's random numbers, which are the same on every replica. It must draw equally often
// on replicas that discard the reply.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import type { ApplyContext, CommandSpec } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import type { VisitMember } from '../../encoding/member-page.ts'
import { FIRST_RELEASE_LEVEL } from '../../first-release.ts'
import { parseCount, parseSigned } from '../../integers.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Prng } from '../../prng.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import {
  bulk,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  NULL,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { MemberSet } from '../member-set.ts'
import { collector, EMPTY_SET } from './members.ts'

const notPositive = fail('ERR value is out of range, must be positive')
const tooMany = fail('ERR value is out of range')
/** Above this share of a set, 1 in so many, the first release shuffled all of it. */
const DRAWN_SHARE = 3

/** `count` null: one member, returned without an array. */
type PickArgs = { readonly key: string; readonly count: number | null }

function parseSpop(argv: Argv): PickArgs | ErrorReply {
  if (argv.count > 3) return syntaxError
  const key = argv.key(1)
  if (argv.count === 2) return { key, count: null }
  const count = parseCount(argv, 2, 0, notPositive)
  return typeof count === 'number' ? { key, count } : count
}

function popOne(state: Keyspace, key: string, set: MemberSet, at: ApplyContext): Reply {
  let reply: Reply = NULL
  const isTaken = set.pop(at.prng, (bytes, from, to) => {
    if (!at.taking.word(to - from)) return false
    if (at.asked) reply = bulk(Buffer.from(bytes.subarray(from, to)))
    return true
  })
  if (!isTaken) return replyTooLarge
  noteTaken(state, EVENT.SET, 'spop', key, set.size)
  return reply
}

/** As the first release did. */
function popOneByOne(set: MemberSet, count: number, prng: Prng, take: VisitMember): void {
  for (let left = count; left > 0; left -= 1)
    set.pop(prng, (bytes, from, to) => {
      take(bytes, from, to, bytes, 0, 0)
      return true
    })
}

function popMany(
  state: Keyspace,
  key: string,
  set: MemberSet,
  count: number,
  at: ApplyContext,
): Reply {
  const args = at.asked ? BulksBuilder.for(set, Math.min(count, set.size)) : null
  const take: VisitMember = (bytes, from, to) => {
    if (at.taking.word(to - from)) args?.addBytes(bytes, from, to)
  }
  const isAll = count >= set.size
  if (isAll) set.each(take)
  else if (at.level === FIRST_RELEASE_LEVEL) popOneByOne(set, count, at.prng, take)
  else {
    const chosen = set.choose(count, at.prng, take)
    if (!at.taking.isSpent) set.removeAll(chosen)
  }
  if (at.taking.isSpent) return replyTooLarge
  noteTaken(state, EVENT.SET, 'spop', key, isAll ? 0 : set.size)
  return args === null ? EMPTY_SET : args.reply('set')
}

/** As the first release did. In a producer's transaction, the later commands depend on how many numbers this draws. */
function drawOneByOne(set: MemberSet, count: number, prng: Prng, take: VisitMember): void {
  const drawn = new Set<string>()
  if (count * DRAWN_SHARE <= set.size) {
    while (drawn.size < count)
      set.random(prng, (bytes, from, to) => drawn.add(bytes.latin1Slice(from, to)))
  } else {
    const members: string[] = []
    set.each((bytes, from, to) => members.push(bytes.latin1Slice(from, to)))
    for (let i = 0; i < count; i += 1) {
      const k = i + prng.below(members.length - i)
      drawn.add(members[k] as string)
      members[k] = members[i] as string
    }
  }
  for (const member of drawn) {
    const bytes = Buffer.from(member, 'latin1')
    take(bytes, 0, bytes.length, bytes, 0, 0)
  }
}

function parseSrandmember(argv: Argv): PickArgs | ErrorReply {
  if (argv.count > 3) return syntaxError
  if (argv.count === 2) return { key: argv.latin1(1), count: null }
  const count = parseSigned(argv, 2)
  if (typeof count !== 'number') return count
  // A negative count may return members repeatedly, so the size of the set does not limit the reply.
  if (count < -limits.argsMax) return tooMany
  return { key: argv.latin1(1), count }
}

export const memberPickCommands: readonly CommandSpec[] = [
  command('spop', {
    parse: parseSpop,
    apply(state, { key, count }, at) {
      const set = state.set(key)
      if (!(set instanceof MemberSet)) return set ?? (count === null ? NULL : EMPTY_SET)
      if (count === 0) return EMPTY_SET
      return count === null ? popOne(state, key, set, at) : popMany(state, key, set, count, at)
    },
  }),
  command('srandmember', {
    parse: parseSrandmember,
    query(state, { key, count }, at) {
      const set = state.set(key)
      if (!(set instanceof MemberSet)) return set ?? (count === null ? NULL : EMPTY_ARRAY)
      const wanted = count ?? -1
      const most = wanted < 0 ? -wanted : Math.min(wanted, set.size)
      if (!at.room.mayHave(most)) return replyTooLarge
      const args = BulksBuilder.for(set, most)
      const take = collector(args, at.room)
      if (wanted >= set.size) set.each(take)
      else if (wanted > 0 && at.level === FIRST_RELEASE_LEVEL)
        drawOneByOne(set, wanted, at.prng, take)
      else if (wanted > 0) set.choose(wanted, at.prng, take)
      else {
        const draw = set.drawer(-wanted, at.prng, take)
        for (let left = -wanted; left > 0 && !at.room.isSpent; left -= 1) draw()
      }
      if (count !== null || at.room.isSpent) return args.reply()
      return bulk(args.bytes.subarray(args.bounds[0], args.bounds[1]))
    },
  }),
]
