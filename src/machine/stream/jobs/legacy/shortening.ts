// XJOB EXPIRE: shortens the time of ids that are strings.
//
// The command names its ids. It cannot scan for them, because a slot that moves gets other numbers for its keys.

import type { Argv } from '../../../../base/argv.ts'
import { TABLE_LEVEL } from '../../../../base/level.ts'
import { limits } from '../../../../base/limits.ts'
import type { Ms } from '../../../../base/types.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import { EVENT } from '../../../keys/key-events.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { type ErrorReply, fail, OK, type Reply } from '../../../replies/reply.ts'
import type { Text } from '../../../string/text.ts'
import { notUpgraded, parseBetween } from '../../commands/delivery-options.ts'
import { Ownership } from '../ownership.ts'
import { decodeRecord, encodeRecord, idKeyOf, RENEWAL_MS_MIN, recordKeyOf } from '../record.ts'

/** As many as a page of XJOB KEYS can have. */
const IDS_MAX = 1_000
const FIRST_ID = 4

const tooMany = fail(`ERR XJOB EXPIRE takes at most ${IDS_MAX} ids`)

type Shortening = { readonly key: string; readonly ms: Ms; readonly ids: readonly string[] }

function parse(argv: Argv): Shortening | ErrorReply {
  const ms = parseBetween(argv, 3, 'the time to remember in ms', 1, limits.durationMsMax)
  if (isError(ms)) return ms
  const length = argv.count - FIRST_ID
  if (length > IDS_MAX) return tooMany
  const ids = Array.from({ length }, (_, i) => argv.latin1(FIRST_ID + i))
  return { key: argv.latin1(2), ms, ids }
}

function expireBy(state: Keyspace, key: string, time: Ms): void {
  const expiry = state.expiry(key)
  if (expiry !== 0 && expiry <= time) return
  state.setExpiry(key, time)
  // The lookup removes a key whose time has passed, so that a full node has room at once.
  if (state.has(key)) state.notify(EVENT.GENERIC, 'expire', key)
}

/** Clients of 0.3 write no record. The location in their key begins with a time. */
function timeIn(state: Keyspace, idKey: string, now: Ms): Ms {
  const location = (state.peek(idKey) as Text).view().latin1Slice()
  return Math.min(now, Number.parseInt(location.replace('later:', ''), 10))
}

function apply(state: Keyspace, { key, ms, ids }: Shortening, { level, now }: ApplyContext): Reply {
  if (level < TABLE_LEVEL) return notUpgraded
  const ownership = new Ownership(state, key)
  for (const id of ids) {
    const [idKey, recordKey] = [idKeyOf(key, id), recordKeyOf(key, id)]
    if (idKey === null || recordKey === null) continue
    const record = decodeRecord(key, state.peek(recordKey))
    if (state.has(idKey) && ownership.ownerOf(idKey, `id:${id}`) === 'queue')
      expireBy(state, idKey, (record?.addedAt || timeIn(state, idKey, now)) + ms)
    if (record === null) continue
    if (record.location === 'done') {
      expireBy(state, recordKey, record.endedAt + ms)
      continue
    }
    if (record.rememberMs > ms)
      state.replace(recordKey, encodeRecord(key, { ...record, rememberMs: ms }))
    // At its expiry this record is renewed, unless its job was trimmed away (record-expiry.ts).
    expireBy(state, recordKey, now + Math.max(ms, RENEWAL_MS_MIN))
  }
  return OK
}

export const expireCommand: CommandSpec = command('xjob|expire', {
  parse,
  level: () => TABLE_LEVEL,
  apply,
})
