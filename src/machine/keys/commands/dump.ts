// DUMP and RESTORE: a value as bytes for a client, and back.

import type { Argv } from '../../../base/argv.ts'
import { SCRIPTING_LEVEL, TABLE_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { ApplyContext, CommandFunctions, CommandSpec } from '../../command.ts'
import { command, firstKey, redis8LevelCommand } from '../../commands/command-info.ts'
import { dump, isDump, undump } from '../../encoding/dump.ts'
import { isPayload } from '../../encoding/rdb/payload.ts'
import { expandedBytes, foreignTypeOf, valueOfPayload } from '../../encoding/rdb/values.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import {
  bulk,
  type ErrorReply,
  fail,
  NULL,
  notInteger,
  OK,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { isUpgraded } from '../../stream/commands/delivery-options.ts'
import { confineDeadLetters, noCompanion } from '../../stream/delivery/companions.ts'
import { indexRestored } from '../../stream/jobs/table/indexing.ts'
import { Stream } from '../../stream/stream.ts'
import { EVENT } from '../key-events.ts'
import { isDeadAt } from '../key-record.ts'
import type { Keyspace } from '../keyspace.ts'
import { deleteKey } from './deletion.ts'
import { expiryAt, invalidExpireTime } from './lifetime.ts'

const tooLarge = fail(`ERR the value takes more than ${limits.valueBytesMax} bytes as a dump`)

const FREQUENCY_MAX = 255
const MS_PER_SECOND = 1000
const FIRST_OPTION = 4

const negativeIdle = fail('ERR Invalid IDLETIME value, must be >= 0')
const badFrequency = fail('ERR Invalid FREQ value, must be >= 0 and <= 255')
const busyKey = fail('BUSYKEY Target key name already exists.')
const negativeTtl = fail('ERR Invalid TTL value, must be >= 0')
const notADump = fail('ERR DUMP payload version or checksum are wrong')
const badFormat = fail('ERR Bad data format')
const badExpiry = invalidExpireTime('restore')

type RestoreArgs = {
  readonly argv: Argv
  replaces: boolean
  isAbsolute: boolean
  /** Seconds since the last access; null: not given. */
  idle: number | null
  hasFrequency: boolean
}

/** Parses the option at word i, which is IDLETIME or FREQ, and its number. */
function parseUse(argv: Argv, i: number, args: RestoreArgs): ErrorReply | null {
  const value = parseInteger(argv, i + 1)
  if (value === null) return notInteger
  if (argv.is(i, 'IDLETIME')) {
    if (value < 0) return negativeIdle
    args.idle = clampToSafe(value)
    return null
  }
  if (value < 0 || value > FREQUENCY_MAX) return badFrequency
  // Only checked: this server does not count accesses.
  args.hasFrequency = true
  return null
}

function parseRestore(argv: Argv): RestoreArgs | ErrorReply {
  const args: RestoreArgs = {
    argv,
    replaces: false,
    isAbsolute: false,
    idle: null,
    hasFrequency: false,
  }
  for (let i = FIRST_OPTION; i < argv.count; i += 1) {
    const more = i + 1 < argv.count
    if (argv.is(i, 'REPLACE')) {
      args.replaces = true
    } else if (argv.is(i, 'ABSTTL')) {
      args.isAbsolute = true
    } else if (
      more &&
      ((argv.is(i, 'IDLETIME') && !args.hasFrequency) || (argv.is(i, 'FREQ') && args.idle === null))
    ) {
      const error = parseUse(argv, i, args)
      if (error !== null) return error
      i += 1
    } else {
      return syntaxError
    }
  }
  return args
}

/** Checks errors in Redis' order, in which an existing key comes first. */
function applyRestore(state: Keyspace, args: RestoreArgs, at: ApplyContext): Reply {
  const { argv, replaces, isAbsolute, idle } = args
  const key = argv.latin1(1)
  if (!replaces && state.has(key)) return busyKey
  const ttl = parseInteger(argv, 2)
  if (ttl === null) return notInteger
  if (ttl < 0) return negativeTtl
  const bytes = argv.bytes(3)
  const isOwn = isDump(bytes)
  if (!isOwn && !(at.level >= SCRIPTING_LEVEL && isPayload(bytes, at.level))) return notADump
  const value = isOwn ? undump(bytes, at.prng, at.level) : valueOfPayload(bytes, at.prng, at.level)
  if (value === null) {
    const name = isOwn ? null : foreignTypeOf(bytes, at.level)
    return name === null ? badFormat : fail(`${badFormat.text}: Slotcast has no type ${name}`)
  }
  if (value instanceof Stream && !value.isPlain) {
    if (!isUpgraded(at)) return badFormat
    if (!confineDeadLetters(key, value)) return noCompanion
  }
  const expiry = ttl === 0 ? 0 : expiryAt(ttl, isAbsolute ? 'PXAT' : 'PX', at.now)
  if (expiry === null) return badExpiry
  // Expired already: as if the key had been restored and had expired.
  if (isDeadAt({ key, value, expiry, changed: 0 }, state.shared.expiryNow)) {
    deleteKey(state, key)
    return OK
  }
  if (value instanceof Stream && at.level >= TABLE_LEVEL) indexRestored(key, value, at)
  state.place(key, value, expiry)
  state.notify(EVENT.GENERIC, 'restore', key)
  if (idle !== null) state.leaveIdle(key, Math.min(idle * MS_PER_SECOND, Number.MAX_SAFE_INTEGER))
  return OK
}

const restore: CommandFunctions<RestoreArgs> = {
  parse: parseRestore,
  expands: (argv, level) => expandedBytes(argv.bytes(3), level),
  apply: applyRestore,
}

export const dumpCommands: readonly CommandSpec[] = [
  command('dump', {
    parse: firstKey,
    query(state, key, at) {
      const value = state.value(key)
      if (value === null) return NULL
      const level = at.clusterLevel ?? at.level
      const bytes = dump(value, limits.valueBytesMax, state.shared.expiryNow, level)
      return bytes === null ? tooLarge : bulk(bytes)
    },
  }),
  command('restore', restore),
  // MIGRATE sends it from a Redis Cluster. A slot that moves here has no state in which ASKING matters.
  redis8LevelCommand('restore-asking', restore),
]
