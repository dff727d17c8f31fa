// XINFO: facts about streams, groups and consumers.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext, CommandSpec } from '../../command.ts'
import { command, keyOfSub } from '../../commands/command-info.ts'
import { container } from '../../commands/containers.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  integer,
  mapOf,
  NULL,
  noSuchKey,
  notInteger,
  type Reply,
} from '../../replies/reply.ts'
import type { ReplyRoom } from '../../replies/reply-room.ts'
import { type Lag, lagCounter } from '../delivery/figures.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { DURATION_DEFAULT, MAXSIZE_DEFAULT } from '../idempotence.ts'
import { entryReply, Stream } from '../stream.ts'
import { type Half, MAX_ID, MIN_ID, type StreamId } from '../stream-id.ts'
import { badSubcommand, nameReply, noSuchGroup } from './group-lookup.ts'
import { deliveryInfoCommands } from './xinfo-delivery.ts'
import { storageInfo } from './xinfo-storage.ts'

/** Approximate size in a reply of a group or consumer, and of one pending entry. */
const FIELDS_BYTES = 1024
const ROW_BYTES = 256
/** Entries and pending entries in FULL, unless COUNT is given. */
const FULL_COUNT_DEFAULT = 10

function idReply(id: StreamId): Reply {
  return { kind: 'id', id }
}

function orNull(value: Half | null): Reply {
  return value === null ? NULL : integer(value)
}

function entries(stream: Stream, count: number, reverse: boolean, room: ReplyRoom): Reply[] {
  const items: Reply[] = []
  stream.foresee({ from: MIN_ID, to: MAX_ID, count, bytesMax: room.left, isReverse: reverse })
  stream.range(MIN_ID, MAX_ID, count, reverse, (id, bytes, bounds) => {
    if (!room.entry(bounds)) return false
    items.push(entryReply(id, bytes, bounds))
    return true
  })
  return items
}

// --- XINFO STREAM

type StreamArgs = {
  readonly key: string
  /** null: without FULL. Infinity: all entries. An error is returned only if the key exists. */
  readonly full: number | null | ErrorReply
}

function parseFull(argv: Argv): StreamArgs['full'] {
  if (argv.count === 3) return null
  const isFull = argv.is(3, 'FULL') && (argv.count === 4 || argv.count === 6)
  if (!isFull || (argv.count === 6 && !argv.is(4, 'COUNT')))
    return badSubcommand('XINFO', argv.latin1(1))
  if (argv.count === 4) return FULL_COUNT_DEFAULT
  const count = parseInteger(argv, 5)
  if (count === null) return notInteger
  if (count < 0) return FULL_COUNT_DEFAULT
  return count === 0 ? Number.POSITIVE_INFINITY : clampToSafe(count)
}

/** The first fields of both forms. Redis' radix tree nodes are blocks here. */
function streamFields(stream: Stream, now: Ms): Record<string, Reply> {
  const { idempotence } = stream
  const tracked = idempotence?.tracked(now)
  return {
    length: integer(stream.length),
    'radix-tree-keys': integer(stream.blockCount),
    'radix-tree-nodes': integer(Math.max(1, stream.blockCount)),
    'last-generated-id': idReply(stream.lastId),
    'max-deleted-entry-id': idReply(stream.maxDeletedId),
    'entries-added': integer(stream.entriesAdded),
    'recorded-first-entry-id': idReply(stream.firstId()),
    'idmp-duration': integer(idempotence?.duration ?? DURATION_DEFAULT),
    'idmp-maxsize': integer(idempotence?.maxSize ?? MAXSIZE_DEFAULT),
    'pids-tracked': integer(tracked?.producers ?? 0),
    'iids-tracked': integer(tracked?.iids ?? 0),
    'iids-added': integer(idempotence?.added ?? 0),
    'iids-duplicates': integer(idempotence?.duplicates ?? 0),
  }
}

function pendingRows(group: Group, consumer: Consumer, count: number, room: ReplyRoom): Reply[] {
  const rows: Reply[] = []
  // The group may have to build an index first.
  if (consumer.pendingCount === 0 || room.isSpent) return rows
  const ids = group.idsOf(consumer)
  const { pending } = group
  for (ids.first(); ids.valid && rows.length < count && room.item(ROW_BYTES); ids.next()) {
    const id = ids.id()
    pending.seek(id)
    rows.push(array([idReply(id), integer(group.timeHere()), integer(pending.wide(PENDING_COUNT))]))
  }
  return rows
}

function seenTimeOf(consumer: Consumer, { kept }: ApplyContext): number {
  return kept ? consumer.seenTime : consumer.heardAt
}

function consumerFull(group: Group, consumer: Consumer, count: number, at: ApplyContext): Reply {
  const { room } = at
  room.item(FIELDS_BYTES)
  return mapOf({
    name: nameReply(consumer.name),
    'seen-time': integer(seenTimeOf(consumer, at)),
    'active-time': integer(consumer.activeTime),
    'pel-count': integer(consumer.pendingCount),
    pending: array(pendingRows(group, consumer, count, room)),
  })
}

function groupFull(lagOf: Lag, name: string, group: Group, count: number, at: ApplyContext): Reply {
  const { room } = at
  room.item(FIELDS_BYTES)
  const { pending } = group
  const rows: Reply[] = []
  for (
    pending.first();
    pending.valid && rows.length < count && room.item(ROW_BYTES);
    pending.next()
  )
    rows.push(
      array([
        idReply(pending.id()),
        nameReply(group.ownerHere()?.name ?? ''),
        integer(group.timeHere()),
        integer(pending.wide(PENDING_COUNT)),
      ]),
    )
  return mapOf({
    name: nameReply(name),
    'last-delivered-id': idReply(group.lastId),
    'entries-read': orNull(group.entriesRead),
    lag: integer(lagOf(name, group)),
    'pel-count': integer(pending.size),
    'nacked-count': integer(group.releasedCount),
    pending: array(rows),
    consumers: array(
      group.consumersByName().map(consumer => consumerFull(group, consumer, count, at)),
    ),
  })
}

function queryStream(state: Keyspace, args: StreamArgs, at: ApplyContext): Reply {
  const stream = state.stream(args.key)
  if (!(stream instanceof Stream)) return stream ?? noSuchKey
  const { full } = args
  if (full !== null && typeof full !== 'number') return full
  if (full === null)
    return mapOf({
      ...streamFields(stream, at.now),
      groups: integer(stream.groups.size),
      'first-entry': entries(stream, 1, false, at.room)[0] ?? NULL,
      'last-entry': entries(stream, 1, true, at.room)[0] ?? NULL,
    })
  const lagOf = lagCounter(stream)
  return mapOf({
    ...streamFields(stream, at.now),
    entries: array(entries(stream, full, false, at.room)),
    groups: array(
      [...stream.groups].map(([name, group]) => groupFull(lagOf, name, group, full, at)),
    ),
  })
}

// --- XINFO GROUPS and XINFO CONSUMERS

function queryGroups(state: Keyspace, key: string, { room }: ApplyContext): Reply {
  const stream = state.stream(key)
  if (!(stream instanceof Stream)) return stream ?? noSuchKey
  const items: Reply[] = []
  const lagOf = lagCounter(stream)
  for (const [name, group] of stream.groups) {
    if (!room.item(FIELDS_BYTES)) break
    items.push(
      mapOf({
        name: nameReply(name),
        consumers: integer(group.consumerCount),
        pending: integer(group.pending.size),
        'last-delivered-id': idReply(group.lastId),
        'entries-read': orNull(group.entriesRead),
        lag: integer(lagOf(name, group)),
      }),
    )
  }
  return array(items)
}

type ConsumersArgs = { readonly key: string; readonly group: string }

function queryConsumers(state: Keyspace, args: ConsumersArgs, at: ApplyContext): Reply {
  const stream = state.stream(args.key)
  if (!(stream instanceof Stream)) return stream ?? noSuchKey
  const group = stream.groups.get(args.group)
  if (group === undefined) return noSuchGroup(args.key, args.group)
  if (!at.room.item(group.consumerCount * FIELDS_BYTES)) return NULL
  const items = group.consumersByName().map(consumer =>
    mapOf({
      name: nameReply(consumer.name),
      pending: integer(consumer.pendingCount),
      idle: integer(Math.max(0, at.now - seenTimeOf(consumer, at))),
      inactive: integer(consumer.activeTime < 0 ? -1 : Math.max(0, at.now - consumer.activeTime)),
    }),
  )
  return array(items)
}

export const xinfoCommands: readonly CommandSpec[] = [
  container(
    'xinfo',
    [
      command('xinfo|consumers', {
        parse: argv => ({ key: argv.latin1(2), group: argv.latin1(3) }),
        query: queryConsumers,
      }),
      ...deliveryInfoCommands,
      storageInfo,
      command('xinfo|groups', { parse: keyOfSub, query: queryGroups }),
      command('xinfo|stream', {
        parse: argv => ({ key: argv.latin1(2), full: parseFull(argv) }),
        query: queryStream,
      }),
    ],
    [
      'CONSUMERS <key> <groupname>',
      '    Show consumers of <groupname>.',
      'GROUPS <key>',
      '    Show the stream consumer groups.',
      'STREAM <key> [FULL [COUNT <count>]',
      '    Show information about the stream.',
    ],
  ),
]
