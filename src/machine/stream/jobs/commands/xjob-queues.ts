// The subcommands of XJOB that make and delete whole queues (docs/reference/partitions.md).

import type { Argv } from '../../../../base/argv.ts'
import { type Level, PARTITIONS_LEVEL, SHARED_QUEUES_LEVEL } from '../../../../base/level.ts'
import {
  canHavePartitions,
  PARTITIONS_MAX,
  partitionKeyOf,
  partitionOfKey,
  settingsKeyOf,
} from '../../../../base/partitions.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import { EVENT } from '../../../keys/key-events.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import type { Value } from '../../../keys/value.ts'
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
} from '../../../replies/reply.ts'
import { notUpgraded, parseBetween } from '../../commands/delivery-options.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import { companionOf, laterKeyOf, noCompanion } from '../../delivery/companions.ts'
import { conversionFault, lastingSettingsOf, removePlainQueue } from '../conversion.ts'
import { expireCommand } from '../legacy/shortening.ts'
import { Ownership } from '../ownership.ts'
import {
  badPartitionedName,
  beingDeleted,
  DELETING,
  hasEntries,
  hasUnlistedPartitions,
  otherCount,
  partitionCountOf,
  SETTINGS_BYTES_MAX,
  settingsIn,
  storeSettings,
  unlistedCountOf,
  writeList,
} from '../partition-list.ts'
import {
  latin1Of,
  merged,
  type QueueSettings,
  settingsFault,
  storedSettingsIn,
  utf8Of,
} from '../queue-settings.ts'
import { cellsKeyOf, tableKeyOf } from '../table/table-key.ts'

const KEYS_SCANNED_MAX = 20_000
const PAGE_KEYS_MAX = 1_000
const PAGE_BYTES_MAX = 256 * 1024

export const badSettings = fail(
  `ERR the settings of a queue have at most ${SETTINGS_BYTES_MAX} bytes`,
)

type Creation = { readonly key: string; readonly count: number; readonly settings: string }

/** The number of partitions at word i, for the queue that word 2 names. */
export function parseCount(argv: Argv, i: number): number | ErrorReply {
  const count = parseBetween(argv, i, 'the number of partitions', 1, PARTITIONS_MAX)
  return isError(count) || canHavePartitions(argv.latin1(2)) ? count : badPartitionedName
}

function parseCreation(argv: Argv): Creation | ErrorReply {
  const count = parseCount(argv, 3)
  if (isError(count)) return count
  if (argv.length(4) > SETTINGS_BYTES_MAX) return badSettings
  if (argv.latin1(4) === DELETING) return syntaxError
  return { key: argv.latin1(2), count, settings: argv.latin1(4) }
}

/** The count and the settings. From SHARED_QUEUES_LEVEL on, a third item tells whether the list exists. */
function layoutOf(state: Keyspace, key: string, level: Level): Reply {
  const value = state.peek(key)
  const listed = partitionCountOf(key, value)
  const knowsUnlisted = level >= SHARED_QUEUES_LEVEL
  const count = listed || (knowsUnlisted ? unlistedCountOf(state, key) : 0)
  if (count > 0) {
    const items = [integer(count), nameReply(settingsIn(state.peek(settingsKeyOf(key))))]
    return array(knowsUnlisted ? [...items, integer(Number(listed > 0))] : items)
  }
  if (value === null) return NULL
  return value.type === 'stream' ? array([ZERO, nameReply('')]) : wrongType
}

function takenBy({ type }: Value): ErrorReply {
  return fail(`WRONGTYPE the name is taken by a ${type}`)
}

/**
 * Writes the list unless it exists, from SHARED_QUEUES_LEVEL on. A plain queue without jobs gives way.
 *
 * @param change is merged into the stored settings; as latin1 text it replaces them; '': they stay
 */
export function storeList(
  state: Keyspace,
  key: string,
  count: number,
  change: QueueSettings | string,
  level: Level,
): Reply {
  const value = state.peek(key)
  const stored = state.text(settingsKeyOf(key))
  if (isError(stored)) return stored
  const listed = partitionCountOf(key, value)
  if (listed === 0 && value !== null && value.type !== 'stream') return takenBy(value)
  const stream = value?.type === 'stream' ? value : null
  const has = listed || unlistedCountOf(state, key)
  const before = settingsIn(stored)
  if (listed > 0 && before === DELETING) return beingDeleted
  const isOwn =
    has === count || (listed === 0 && state.has(partitionKeyOf({ queue: key, index: 0, count })))
  if (has > 0 && !isOwn) return otherCount(has, count)
  const fault = has === 0 ? conversionFault(state, key, stream) : null
  if (fault !== null) return fault
  const former =
    has > 0 ? storedSettingsIn(utf8Of(before), level) : lastingSettingsOf(stream, level)
  const settings = merged(
    former,
    typeof change === 'string' ? storedSettingsIn(utf8Of(change), level) : change,
    level,
  )
  const invalid = settingsFault(settings)
  const takesOver = has === 0 && stream !== null
  const isMerged = takesOver || typeof change !== 'string'
  if (isMerged && invalid !== null) return invalid
  if (listed === 0) {
    removePlainQueue(state, key, stream)
    writeList(state, key, count)
  }
  const text = isMerged ? latin1Of(JSON.stringify(settings)) : (change as string)
  if (text !== '' || before === DELETING) storeSettings(state, key, text)
  return layoutOf(state, key, SHARED_QUEUES_LEVEL)
}

function create(state: Keyspace, { key, count, settings }: Creation, at: ApplyContext): Reply {
  if (at.level < PARTITIONS_LEVEL) return notUpgraded
  if (at.level >= SHARED_QUEUES_LEVEL) return storeList(state, key, count, settings, at.level)
  const value = state.value(key)
  const stored = state.text(settingsKeyOf(key))
  if (isError(stored)) return stored
  if (value === null) {
    // A queue with only delayed jobs has no stream yet.
    if (hasEntries(state, laterKeyOf(key))) return otherCount(0, count)
    writeList(state, key, count)
  } else {
    const has = partitionCountOf(key, value)
    if (has === 0 && value.type !== 'stream') return takenBy(value)
    if (has > 0 && settingsIn(stored) === DELETING) return beingDeleted
    if (has !== count) return otherCount(has, count)
  }
  if (settings !== '' || settingsIn(stored) === DELETING) storeSettings(state, key, settings)
  return layoutOf(state, key, at.level)
}

function drop(
  state: Keyspace,
  { key, ends }: { key: string; ends: boolean },
  at: ApplyContext,
): Reply {
  if (at.level < PARTITIONS_LEVEL) return notUpgraded
  // Without a list, a deletion that is interrupted after partition 0 could not be repeated.
  const unlisted = !ends && at.level >= SHARED_QUEUES_LEVEL ? unlistedCountOf(state, key) : 0
  if (unlisted > 0) {
    state.delete(key)
    writeList(state, key, unlisted)
  }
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
 * The stream comes first, together with its tables and the delayed jobs that would make it again. Streams that the
 * queue shares with another follow in a list of their own, if there are any.
 */
function keysOf(
  state: Keyspace,
  { key, from }: { key: string; from: number },
  at: ApplyContext,
): Reply {
  const [prefix, later] = [companionOf(key, ''), laterKeyOf(key)]
  if (prefix === null || later === null) return noCompanion
  if (isError(state.stream(key)) && partitionOfKey(key) === null) return wrongType
  if (hasUnlistedPartitions(state, key, at)) return wrongType
  const keys = from === 0 && state.peek(key)?.type === 'stream' ? [key] : []
  const shared: string[] = []
  const foremost = [later, tableKeyOf(key) ?? later, cellsKeyOf(key) ?? later]
  const candidates = from === 0 ? [...new Set(foremost)].filter(each => state.has(each)) : []
  let bytes = 0
  let rest = ''
  const visit = (each: string): void => {
    if (rest !== '' || foremost.includes(each) || !each.startsWith(prefix)) return
    bytes += each.length
    if (candidates.length < PAGE_KEYS_MAX && bytes < PAGE_BYTES_MAX) candidates.push(each)
    else rest = each
  }
  let end = from
  for (let scanned = 0; scanned < KEYS_SCANNED_MAX && rest === ''; scanned += PAGE_KEYS_MAX) {
    end = state.scan(end, PAGE_KEYS_MAX, visit)
    if (end === 0) break
  }
  const ownership = new Ownership(state, key)
  for (const each of candidates) {
    const owner = ownership.ownerOf(each, each.slice(prefix.length))
    if (owner === 'queue') keys.push(each)
    else if (owner === 'shared') shared.push(each)
  }
  for (const each of [...keys, ...shared]) at.room.item(each.length)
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
    query: (state, { key }, at) => layoutOf(state, key, at.clusterLevel ?? at.level),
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
  expireCommand,
]
