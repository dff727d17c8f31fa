// Sets: SADD, SREM, SMOVE and the reads. Commands on random members are in members-picked.ts.

import type { Argv } from '../../../base/argv.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { asIs, command, firstKey } from '../../commands/facts.ts'
import { Matcher, parseMemberScan, SCANNED_NONE } from '../../commands/scan-options.ts'
import type { VisitMember } from '../../encoding/member-page.ts'
import { FIRST_RELEASE_LEVEL } from '../../first-release.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import { array, integer, ONE, type Reply, text, ZERO } from '../../replies/reply.ts'
import { type ReplyRoom, replyTooLarge } from '../../replies/reply-room.ts'
import { MemberSet } from '../member-set.ts'

export const EMPTY_SET: Reply = { kind: 'set', items: [] }

/** Adds each visited member to `args`, as long as there is room. */
export function collector(args: BulksBuilder, room: ReplyRoom) {
  return (bytes: Buffer, from: number, to: number): void => {
    if (room.word(to - from)) args.addBytes(bytes, from, to)
  }
}

/** Creates an empty set at `key`. Its hash key is random, so that clients cannot provoke collisions. */
function create(state: Keyspace, key: string, at: ApplyContext): MemberSet {
  const set = new MemberSet(at.prng.next(), at.prng.next())
  state.put(key, set)
  return set
}

function applySmove(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const from = argv.latin1(1)
  const to = argv.latin1(2)
  const source = state.set(from)
  // The first release removed an expired target even then.
  if (isError(source) && at.level === FIRST_RELEASE_LEVEL) state.set(to)
  if (!(source instanceof MemberSet)) return source ?? ZERO
  const target = state.set(to)
  if (isError(target)) return target
  const { buffer } = argv
  if (source === target) return source.has(buffer, argv.from(3), argv.to(3)) ? ONE : ZERO
  if (!source.remove(buffer, argv.from(3), argv.to(3))) return ZERO
  noteTaken(state, EVENT.SET, 'srem', from, source.size)
  const set = target ?? create(state, to, at)
  if (set.add(buffer, argv.from(3), argv.to(3))) {
    state.noteChange(to)
    state.notify(EVENT.SET, 'sadd', to)
  }
  return ONE
}

export const memberCommands: readonly CommandSpec[] = [
  command('sadd', {
    parse: asIs,
    apply(state, argv, at) {
      const key = argv.key(1)
      const set = state.set(key) ?? create(state, key, at)
      if (!(set instanceof MemberSet)) return set
      let added = 0
      for (let i = 2; i < argv.count; i += 1)
        if (set.add(argv.buffer, argv.from(i), argv.to(i))) added += 1
      if (added > 0) {
        state.noteChange(key)
        state.notify(EVENT.SET, 'sadd', key)
      }
      return integer(added)
    },
  }),
  command('scard', {
    parse: firstKey,
    query(state, key) {
      const set = state.set(key)
      return set instanceof MemberSet ? integer(set.size) : (set ?? ZERO)
    },
  }),
  command('sismember', {
    parse: argv => ({ key: argv.latin1(1), member: Buffer.from(argv.bytes(2)) }),
    query(state, { key, member }) {
      const set = state.set(key)
      if (isError(set)) return set
      return set?.has(member) === true ? ONE : ZERO
    },
  }),
  command('smembers', {
    parse: firstKey,
    query(state, key, at) {
      const set = state.set(key)
      if (!(set instanceof MemberSet)) return set ?? EMPTY_SET
      if (!at.room.mayHave(set.size)) return replyTooLarge
      const args = BulksBuilder.for(set, set.size)
      set.each(collector(args, at.room))
      return args.reply('set')
    },
  }),
  command('smismember', {
    // One copy of all members: a buffer for each would take longer than finding them.
    parse: argv => argv.copy(),
    query(state, argv) {
      const set = state.set(argv.key(1))
      if (isError(set)) return set
      const replies: Reply[] = []
      for (let i = 2; i < argv.count; i += 1)
        replies.push(set?.has(argv.buffer, argv.from(i), argv.to(i)) === true ? ONE : ZERO)
      return array(replies)
    },
  }),
  command('smove', { parse: asIs, apply: applySmove }),
  command('srem', {
    parse: asIs,
    apply(state, argv) {
      const key = argv.key(1)
      const set = state.set(key)
      if (!(set instanceof MemberSet)) return set ?? ZERO
      let removed = 0
      for (let i = 2; i < argv.count; i += 1)
        if (set.remove(argv.buffer, argv.from(i), argv.to(i))) removed += 1
      if (removed > 0) noteTaken(state, EVENT.SET, 'srem', key, set.size)
      return integer(removed)
    },
  }),
  command('sscan', {
    parse: argv => parseMemberScan(argv, null),
    query(state, { key, cursor, options }, at) {
      const set = state.set(key)
      if (!(set instanceof MemberSet)) return set ?? SCANNED_NONE
      if (isError(options)) return options
      const { count, pattern } = options
      const args = BulksBuilder.for(set, Math.min(count, set.size))
      const take = collector(args, at.room)
      const matcher = new Matcher(state, pattern, at)
      const visit: VisitMember = (bytes, from, to) => {
        if (matcher.fitsMember(bytes, from, to)) take(bytes, from, to)
      }
      let next = 0
      if (set.isSmall) set.each(visit)
      else next = set.scan(cursor, count, visit)
      return matcher.checked(array([text(String(next)), args.reply()]))
    },
  }),
]
