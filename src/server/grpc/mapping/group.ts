// GroupService as commands.

import { NackMode } from '../../../gen/slotcast/v1/consume.ts'
import type { GroupServiceService } from '../../../gen/slotcast/v1/group_service.ts'
import type { Group } from '../../../gen/slotcast/v1/stream.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import type { Mappings } from '../unary.ts'
import { describedGroup, groupSettings } from './group-settings.ts'
import * as read from './reading.ts'
import {
  choice,
  countedIds,
  each,
  flag,
  key,
  name,
  nonzero,
  oneof,
  option,
  present,
  reading,
  references,
  some,
  streams,
  value,
  waits,
  within,
} from './writing.ts'

/** What a page of pending entries holds if the request does not say. */
const PENDING_PAGE = 100n
/** `XGROUP CFGSET key group` */
const CFGSET_WORDS = 4

const group = name('group')
const consumer = name('consumer')

export const groupMappings: Mappings<GroupServiceService> = {
  create: {
    command: [
      'XGROUP',
      'CREATE',
      key,
      group,
      nonzero('startId', '$'),
      flag('createStream', 'MKSTREAM'),
      present('ENTRIESREAD', 'entriesRead'),
    ],
    answer: read.nothing,
  },
  setId: {
    command: [
      'XGROUP',
      'SETID',
      key,
      group,
      nonzero('id', '$'),
      present('ENTRIESREAD', 'entriesRead'),
    ],
    answer: read.nothing,
  },
  destroy: {
    command: ['XGROUP', 'DESTROY', key, group],
    answer: reply => ({ destroyed: read.count(reply) > 0n }),
  },
  configure: {
    command: [
      'XGROUP',
      'CFGSET',
      key,
      group,
      flag('reset', 'RESET'),
      within('settings', groupSettings),
      (_, args) => (args.count > CFGSET_WORDS ? null : 'settings or reset is required'),
    ],
    answer: read.nothing,
  },
  describe: { command: ['XINFO', 'SETTINGS', key, group], answer: describedGroup },
  redrive: {
    command: ['XGROUP', 'REDRIVE', key, group, option('COUNT', 'count')],
    answer: reply => ({ redriven: read.count(reply) }),
  },
  createConsumer: {
    command: ['XGROUP', 'CREATECONSUMER', key, group, consumer],
    answer: reply => ({ created: read.count(reply) > 0n }),
  },
  deleteConsumer: {
    command: ['XGROUP', 'DELCONSUMER', key, group, consumer],
    answer: reply => ({ pendingDropped: read.count(reply) }),
  },
  read: {
    command: [
      'XREADGROUP',
      'GROUP',
      group,
      consumer,
      ...reading,
      present('CLAIM', 'claimMinIdle'),
      flag('noAck', 'NOACK'),
      streams('>'),
    ],
    answer: reply => ({ streams: read.streams(reply) }),
    alone: waits,
  },
  ack: {
    command: ['XACK', key, group, some('ids'), each('ids')],
    answer: reply => ({ acknowledged: read.count(reply) }),
  },
  ackDelete: {
    command: ['XACKDEL', key, group, references, ...countedIds],
    answer: reply => ({ outcomes: read.outcomes(reply) }),
  },
  nack: {
    command: [
      'XNACK',
      key,
      group,
      choice('mode', {
        [NackMode.NACK_MODE_UNSPECIFIED]: 'FAIL',
        [NackMode.NACK_MODE_SILENT]: 'SILENT',
        [NackMode.NACK_MODE_FAIL]: 'FAIL',
        [NackMode.NACK_MODE_FATAL]: 'FATAL',
      }),
      ...countedIds,
      present('RETRYCOUNT', 'retryCount'),
      flag('force', 'FORCE'),
      present('DELAY', 'delay'),
      option('REASON', 'reason'),
      option('OWNER', 'owner'),
    ],
    answer: reply => ({ released: read.count(reply) }),
  },
  pending: {
    command: ['XPENDING', key, group],
    answer(reply) {
      const [total, lowest, highest, consumers] = read.items(reply)
      return {
        total: read.count(total),
        lowestId: read.text(lowest),
        highestId: read.text(highest),
        consumers: read.items(consumers).map(row => {
          const [consumer, count] = read.items(row)
          return { consumer: read.bytes(consumer), pending: read.count(count) }
        }),
      }
    },
  },
  pendingEntries: {
    command: [
      'XPENDING',
      key,
      group,
      present('IDLE', 'minIdle'),
      nonzero('start', '-'),
      nonzero('end', '+'),
      nonzero('count', PENDING_PAGE),
      option('', 'consumer'),
    ],
    answer: reply => ({
      entries: read.items(reply).map(row => {
        const [id, consumer, idleMs, times] = read.items(row)
        return {
          id: read.text(id),
          consumer: read.bytes(consumer),
          // Unset of an entry that was released, and is nobody's.
          idle: read.durationIfAny(idleMs),
          deliveryCount: read.count(times),
        }
      }),
    }),
  },
  claim: {
    command: [
      'XCLAIM',
      key,
      group,
      consumer,
      some('ids'),
      value('minIdle'),
      each('ids'),
      oneof('delivered', { idle: 'IDLE', deliveryTime: 'TIME' }),
      present('RETRYCOUNT', 'retryCount'),
      flag('force', 'FORCE'),
      flag('justId', 'JUSTID'),
      flag('owned', 'OWNED'),
      option('LASTID', 'lastId'),
    ],
    answer: reply => ({ entries: read.entriesOrIds(reply) }),
  },
  autoClaim: {
    command: [
      'XAUTOCLAIM',
      key,
      group,
      consumer,
      value('minIdle'),
      nonzero('start', '-'),
      option('COUNT', 'count'),
      flag('justId', 'JUSTID'),
    ],
    answer(reply) {
      const [next, claimed, deleted] = read.items(reply)
      return {
        nextStart: read.text(next),
        entries: read.entriesOrIds(claimed),
        deletedIds: read.items(deleted).map(read.text),
      }
    },
  },
  listGroups: {
    command: ['XINFO', 'GROUPS', key],
    answer: reply => ({
      groups: read.items(reply).map(row => {
        const found = read.named(row)
        return {
          ...groupOf(found),
          consumers: read.count(found.get('consumers')),
          pending: read.count(found.get('pending')),
        }
      }),
    }),
  },
  listConsumers: {
    command: ['XINFO', 'CONSUMERS', key, group],
    answer: reply => ({
      consumers: read.items(reply).map(row => {
        const found = read.named(row)
        return {
          name: read.bytes(found.get('name')),
          pending: read.count(found.get('pending')),
          idle: read.durationOf(read.integer(found.get('idle'))),
          inactive: read.durationIfAny(found.get('inactive')),
        }
      }),
    }),
  },
}

/** What XINFO GROUPS and XINFO STREAM FULL name alike. */
export function groupOf(found: ReadonlyMap<string, Reply>): Omit<Group, 'consumers' | 'pending'> {
  return {
    name: read.bytes(found.get('name')),
    lastDeliveredId: read.text(found.get('last-delivered-id')),
    entriesRead: read.countIfKnown(found.get('entries-read')),
    lag: read.countIfKnown(found.get('lag')),
  }
}
