// Commands that read a hash.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand as command, firstKey } from '../../commands/command-info.ts'
import { Matcher, parseMemberScan, SCANNED_NONE } from '../../commands/scan-options.ts'
import { copyBytes, found, foundBytes, type VisitMember } from '../../encoding/member-page.ts'
import { parseSigned } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import {
  array,
  bulk,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  integer,
  NULL,
  ONE,
  type Reply,
  syntaxError,
  text,
  ZERO,
} from '../../replies/reply.ts'
import { type ReplyRoom, replyTooLarge } from '../../replies/reply-room.ts'
import type { HashView } from '../hash.ts'
import { hashToRead } from './hash-access.ts'

/** A script's work for a byte of a buffer that is not filled. */
const RESERVED_BYTE = 0.03
/** A script's work for an expired field that a read passes. */
const HIDDEN_FIELD = 300
const EMPTY_MAP: Reply = { kind: 'map', items: [] }
const tooMany = fail('ERR value is out of range')

/** What a reply has of each field. */
type Part = 'field' | 'value' | 'both'

/** Adds `part` of each visited field to `words`, as long as there is room. */
function collector(words: BulksBuilder, part: Part, room: ReplyRoom): VisitMember {
  return (bytes, from, to, value, valueFrom, valueTo) => {
    if (part !== 'value' && room.word(to - from)) words.addBytes(bytes, from, to)
    if (part !== 'field' && room.word(valueTo - valueFrom))
      words.addBytes(value, valueFrom, valueTo)
  }
}

/** A builder for `part` of `count` fields; null: so many words cannot fit. */
function wordsFor(hash: HashView, count: number, part: Part, room: ReplyRoom): BulksBuilder | null {
  const words = part === 'both' ? count * 2 : count
  return room.mayHave(words)
    ? BulksBuilder.for({ bytesOf: () => hash.bytesOf(count) }, words)
    : null
}

/** The reply does not show expired fields, so a script pays for them here. @returns false: it is stopped */
function mayPass(state: Keyspace, hidden: number): boolean {
  return hidden === 0 || state.shared.spend(hidden * HIDDEN_FIELD)
}

function listing(name: string, part: Part): CommandSpec {
  return command(name, {
    parse: firstKey,
    query(state, key, { room }) {
      const hash = hashToRead(state, key)
      if (hash === null || isError(hash)) return hash ?? (part === 'both' ? EMPTY_MAP : EMPTY_ARRAY)
      if (!mayPass(state, hash.hidden)) return EMPTY_ARRAY
      // Its buffer has room for the values too.
      if (part === 'field') state.shared.spend(hash.bytesOf(hash.size) * RESERVED_BYTE)
      const words = wordsFor(hash, hash.size, part, room)
      if (words === null) return replyTooLarge
      hash.each(collector(words, part, room))
      return part === 'both' ? words.reply('map') : words.reply()
    },
  })
}

/** A command on one field. @param answer runs while `found` is the field's value */
function lookup(name: string, missing: Reply, answer: () => Reply): CommandSpec {
  return command(name, {
    parse(argv) {
      const field = Buffer.allocUnsafe(argv.length(2))
      copyBytes(field, 0, argv.buffer, argv.from(2), argv.to(2))
      return { key: argv.key(1), field }
    },
    query(state, { key, field }) {
      const hash = hashToRead(state, key)
      if (hash === null || isError(hash)) return hash ?? missing
      return hash.get(field) ? answer() : missing
    },
  })
}

/** Field i is in `bytes` from bounds[2i] to bounds[2i + 1]. */
type ManyFields = { readonly key: string; readonly bytes: Buffer; readonly bounds: number[] }

/** The key, and the fields from word `firstWord` on, in memory of their own. */
export function copyFields(argv: Argv, firstWord: number): ManyFields {
  const first = argv.from(firstWord)
  const bytes = Buffer.allocUnsafe(argv.to(argv.count - 1) - first)
  copyBytes(bytes, 0, argv.buffer, first, first + bytes.length)
  const bounds: number[] = []
  for (let i = firstWord; i < argv.count; i += 1)
    bounds.push(argv.from(i) - first, argv.to(i) - first)
  return { key: argv.key(1), bytes, bounds }
}

function queryHmget(state: Keyspace, { key, bytes, bounds }: ManyFields, at: ApplyContext): Reply {
  const hash = hashToRead(state, key)
  if (isError(hash)) return hash
  const fields = hash?.fieldsFor(bounds.length / 2, at.prng)
  const replies: Reply[] = []
  for (let i = 0; i < bounds.length; i += 2) {
    const exists = fields?.get(bytes, bounds[i] as number, bounds[i + 1] as number) === true
    if (exists && !at.room.item(found.to - found.from)) return replyTooLarge
    replies.push(exists ? bulk(foundBytes()) : NULL)
  }
  return array(replies)
}

/** `count` null: one field, returned without an array. */
type PickArgs = { readonly key: string; readonly count: number | null; readonly part: Part }

function parseHrandfield(argv: Argv): PickArgs | ErrorReply {
  const key = argv.latin1(1)
  if (argv.count === 2) return { key, count: null, part: 'field' }
  const count = parseSigned(argv, 2)
  if (typeof count !== 'number') return count
  const hasValues = argv.count === 4 && argv.is(3, 'WITHVALUES')
  if (argv.count > 3 && !hasValues) return syntaxError
  // A negative count may return fields repeatedly, so the size of the hash does not limit the reply.
  if (count < -limits.argsMax) return tooMany
  return { key, count, part: hasValues ? 'both' : 'field' }
}

function queryHrandfield(state: Keyspace, args: PickArgs, { room, prng }: ApplyContext): Reply {
  const { key, count, part } = args
  const hash = hashToRead(state, key)
  if (hash === null || isError(hash)) return hash ?? (count === null ? NULL : EMPTY_ARRAY)
  if (!mayPass(state, hash.hidden)) return EMPTY_ARRAY
  const wanted = count ?? -1
  const words = wordsFor(hash, wanted < 0 ? -wanted : Math.min(wanted, hash.size), part, room)
  if (words === null) return replyTooLarge
  const take = collector(words, part, room)
  if (wanted >= hash.size) {
    hash.each(take)
  } else if (wanted > 0) {
    hash.choose(wanted, prng, take)
  } else {
    const draw = hash.drawer(-wanted, prng, take)
    for (let left = -wanted; left > 0 && !room.isSpent; left -= 1) draw()
  }
  if (part === 'both') return words.reply('pairs')
  if (count !== null || room.isSpent) return words.reply()
  return bulk(words.bytes.subarray(words.bounds[0], words.bounds[1]))
}

export const hashReadCommands: readonly CommandSpec[] = [
  lookup('hexists', ZERO, () => ONE),
  lookup('hget', NULL, () => bulk(foundBytes())),
  lookup('hstrlen', ZERO, () => integer(found.to - found.from)),
  listing('hgetall', 'both'),
  listing('hkeys', 'field'),
  listing('hvals', 'value'),
  command('hlen', {
    parse: firstKey,
    query(state, key) {
      const hash = hashToRead(state, key)
      return hash === null || isError(hash) ? (hash ?? ZERO) : integer(hash.size)
    },
  }),
  command('hmget', { parse: argv => copyFields(argv, 2), query: queryHmget }),
  command('hrandfield', { parse: parseHrandfield, query: queryHrandfield }),
  command('hscan', {
    parse: argv => parseMemberScan(argv, 'NOVALUES'),
    query(state, { key, cursor, options }, at) {
      const hash = hashToRead(state, key)
      if (hash === null || isError(hash)) return hash ?? SCANNED_NONE
      if (isError(options)) return options
      const { count, pattern, isBare } = options
      if (!mayPass(state, Math.min(count, hash.hidden))) return SCANNED_NONE
      const words = BulksBuilder.for(hash, Math.min(count, hash.size))
      const take = collector(words, isBare ? 'field' : 'both', at.room)
      const matcher = new Matcher(state, pattern, at)
      const next = hash.scan(cursor, count, (bytes, from, to, value, valueFrom, valueTo) => {
        if (matcher.fitsMember(bytes, from, to)) take(bytes, from, to, value, valueFrom, valueTo)
      })
      return matcher.checked(array([text(String(next)), words.reply()]))
    },
  }),
]
