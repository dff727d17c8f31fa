// The subcommands of XJOB that make and delete whole queues (docs/reference/partitions.md).

import type { Argv } from '../../../base/argv.ts'
import { PARTITIONS_LEVEL } from '../../../base/level.ts'
import {
  canHavePartitions,
  PARTITIONS_MAX,
  partitionOfKey,
  settingsKeyOf,
} from '../../../base/partitions.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  NULL,
  type Reply,
  syntaxError,
  text,
  wrongType,
  ZERO,
} from '../../replies/reply.ts'
import { companionOf, laterKeyOf, noCompanion } from '../delivery/companions.ts'
import { Ownership } from '../jobs/ownership.ts'
import {
  badPartitionedName,
  beingDeleted,
  DELETING,
  otherCount,
  partitionCountOf,
  SETTINGS_BYTES_MAX,
  settingsIn,
  storeSettings,
  writeList,
} from '../jobs/partition-list.ts'
import { notUpgraded, parseBetween } from './delivery-options.ts'
import { nameReply } from './group-lookup.ts'

const KEYS_SCANNED_MAX = 20_000
const PAGE_KEYS_MAX = 1_000
const PAGE_BYTES_MAX = 256 * 1024

const badSettings = fail(`ERR the settings of a queue have at most ${SETTINGS_BYTES_MAX} bytes`)

type Creation = { readonly key: string; readonly count: number; readonly settings: string }

function parseCreation(argv: Argv): Creation | ErrorReply {
  const key = argv.latin1(2)
  const count = parseBetween(argv, 3, 'the number of partitions', 1, PARTITIONS_MAX)
  if (isError(count)) return count
  if (argv.length(4) > SETTINGS_BYTES_MAX) return badSettings
  if (argv.latin1(4) === DELETING) return syntaxError
  return canHavePartitions(key) ? { key, count, settings: argv.latin1(4) } : badPartitionedName
}

function layoutOf(state: Keyspace, key: string): Reply {
  const value = state.peek(key)
  const count = partitionCountOf(key, value)
  if (count > 0)
    return array([integer(count), nameReply(settingsIn(state.peek(settingsKeyOf(key))))])
  if (value === null) return NULL
  return value.type === 'stream' ? array([ZERO, nameReply('')]) : wrongType
}

function create(state: Keyspace, { key, count, settings }: Creation, at: ApplyContext): Reply {
  if (at.level < PARTITIONS_LEVEL) return notUpgraded
  const value = state.value(key)
  const stored = state.text(settingsKeyOf(key))
  if (isError(stored)) return stored
  if (value === null) {
    // A queue with only delayed jobs has no stream yet.
    const later = state.peek(laterKeyOf(key) as string)
    if (later?.type === 'stream' && later.length > 0) return otherCount(0, count)
    writeList(state, key, count)
  } else {
    const has = partitionCountOf(key, value)
    if (has === 0 && value.type !== 'stream')
      return fail(`WRONGTYPE the name is taken by a ${value.type}`)
    if (has > 0 && settingsIn(stored) === DELETING) return beingDeleted
    if (has !== count) return otherCount(has, count)
  }
  if (settings !== '' || settingsIn(stored) === DELETING) storeSettings(state, key, settings)
  return layoutOf(state, key)
}

function drop(
  state: Keyspace,
  { key, ends }: { key: string; ends: boolean },
  at: ApplyContext,
): Reply {
  if (at.level < PARTITIONS_LEVEL) return notUpgraded
  const count = partitionCountOf(key, state.value(key))
  if (count === 0) return ZERO
  if (!ends) storeSettings(state, key, DELETING)
  // Another deletion has ended first, and this is a new queue.
  else if (settingsIn(state.value(settingsKeyOf(key))) !== DELETING) return ZERO
  else
    for (const own of [key, settingsKeyOf(key)])
      if (state.delete(own)) state.notify(EVENT.GENERIC, 'del', own)
  return integer(count)
}

/**
 * The stream comes first, together with the delayed jobs that would make it again. Streams that the queue shares with
 * another follow in a list of their own, if there are any.
 */
function keysOf(
  state: Keyspace,
  { key, from }: { key: string; from: number },
  { room }: ApplyContext,
): Reply {
  const [prefix, later] = [companionOf(key, ''), laterKeyOf(key)]
  if (prefix === null || later === null) return noCompanion
  if (isError(state.stream(key)) && partitionOfKey(key) === null) return wrongType
  const keys = from === 0 && state.peek(key)?.type === 'stream' ? [key] : []
  const shared: string[] = []
  const candidates = from === 0 && state.has(later) ? [later] : []
  let bytes = 0
  let rest = ''
  const end = state.scan(from, KEYS_SCANNED_MAX, each => {
    if (rest !== '' || each === later || !each.startsWith(prefix)) return
    bytes += each.length
    if (candidates.length < PAGE_KEYS_MAX && bytes < PAGE_BYTES_MAX) candidates.push(each)
    else rest = each
  })
  const ownership = new Ownership(state, key)
  for (const each of candidates) {
    const owner = ownership.ownerOf(each, each.slice(prefix.length))
    if (owner === 'queue') keys.push(each)
    else if (owner === 'shared') shared.push(each)
  }
  for (const each of [...keys, ...shared]) room.item(each.length)
  const next = rest === '' ? end : state.recordOf(rest)?.number
  const lists = shared.length === 0 ? [keys] : [keys, shared]
  return array([text(String(next)), ...lists.map(list => array(list.map(each => nameReply(each))))])
}

const level = (): number => PARTITIONS_LEVEL

export const queueCommands: readonly CommandSpec[] = [
  command('xjob|create', { parse: parseCreation, level, apply: create }),
  command('xjob|partitions', {
    parse: argv => ({ key: argv.latin1(2) }),
    level,
    query: (state, { key }) => layoutOf(state, key),
  }),
  command('xjob|drop', {
    parse(argv) {
      const ends = argv.is(3, 'END')
      return ends || argv.is(3, 'BEGIN') ? { key: argv.latin1(2), ends } : syntaxError
    },
    level,
    apply: drop,
  }),
  command('xjob|keys', {
    parse(argv) {
      const from = parseBetween(argv, 3, 'the cursor', 0, Number.MAX_SAFE_INTEGER)
      return isError(from) ? from : { key: argv.latin1(2), from }
    },
    level,
    query: keysOf,
  }),
]
