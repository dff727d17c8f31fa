// StreamService as commands.

import type { Retention } from '../../../gen/slotcast/v1/delivery.ts'
import { ReferencePolicy } from '../../../gen/slotcast/v1/stream.ts'
import type * as message from '../../../gen/slotcast/v1/stream_service.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import type { Mappings } from '../unary.ts'
import { append, appendMany } from './append.ts'
import { browse } from './browse.ts'
import { entryLife } from './entry-life.ts'
import { groupOf } from './group.ts'
import * as read from './reading.ts'
import {
  type CommandPart,
  countedIds,
  each,
  flag,
  key,
  nonzero,
  option,
  present,
  reading,
  references,
  required,
  seconds,
  some,
  streams,
  trim,
  value,
  waits,
  within,
  word,
} from './writing.ts'

/** `-1` takes a limit away. */
const RETENTION: readonly CommandPart<Retention>[] = [
  'MAXLEN',
  value('maxLength', -1),
  'MAXAGE',
  value('maxAge', -1),
  'MAXBYTES',
  value('maxBytes', -1),
  // XCFGSET would keep the policy that the stream has.
  word(({ references }) =>
    references === ReferencePolicy.REFERENCE_POLICY_UNSPECIFIED ? 'KEEPREF' : '',
  ),
  references,
]

const POLICIES: Readonly<Record<string, ReferencePolicy>> = {
  KEEPREF: ReferencePolicy.REFERENCE_POLICY_KEEP,
  DELREF: ReferencePolicy.REFERENCE_POLICY_DELETE,
  ACKED: ReferencePolicy.REFERENCE_POLICY_ACKED,
}

export const streamMappings: Mappings<message.StreamServiceService> = {
  append,
  appendMany,
  browse,
  range: {
    command: ['XRANGE', key, nonzero('start', '-'), nonzero('end', '+'), option('COUNT', 'count')],
    answer: reply => ({ entries: read.entries(reply) }),
  },
  reverseRange: {
    command: [
      'XREVRANGE',
      key,
      nonzero('end', '+'),
      nonzero('start', '-'),
      option('COUNT', 'count'),
    ],
    answer: reply => ({ entries: read.entries(reply) }),
  },
  read: {
    command: ['XREAD', ...reading, streams('$')],
    answer: reply => ({ streams: read.streams(reply) }),
    alone: waits,
  },
  length: { command: ['XLEN', key], answer: reply => ({ length: read.count(reply) }) },
  delete: {
    command: ['XDEL', key, some('ids'), each('ids')],
    answer: reply => ({ deleted: read.count(reply) }),
  },
  deleteEx: {
    command: ['XDELEX', key, references, ...countedIds],
    answer: reply => ({ outcomes: read.outcomes(reply) }),
  },
  trim: {
    command: [required('policy'), 'XTRIM', key, trim('policy')],
    answer: reply => ({ removed: read.count(reply) }),
  },
  setId: {
    command: [
      required('lastId'),
      'XSETID',
      key,
      value('lastId'),
      present('ENTRIESADDED', 'entriesAdded'),
      option('MAXDELETEDID', 'maxDeletedId'),
    ],
    answer: read.nothing,
  },
  configure: {
    command: [
      'XCFGSET',
      key,
      seconds('IDMP-DURATION', 'idempotenceDuration'),
      present('IDMP-MAXSIZE', 'idempotenceMaxSize'),
      within('retention', RETENTION),
      present('DEADLETTER', 'deadLetterKey'),
    ],
    answer: read.nothing,
  },
  describe: {
    command: ['XINFO', 'SETTINGS', key],
    answer(reply) {
      const found = read.named(reply)
      return {
        retention: {
          maxLength: limitOf(found.get('maxlen')),
          maxAge: read.durationIfAny(found.get('maxage')),
          maxBytes: limitOf(found.get('maxbytes')),
          references:
            POLICIES[read.text(found.get('references'))] ??
            ReferencePolicy.REFERENCE_POLICY_UNSPECIFIED,
        },
        deadLetterKey: read.bytes(found.get('deadletter')),
        ends: read.count(found.get('ends')),
        trimmedUnread: read.count(found.get('trimmed-unread')),
      }
    },
  },
  entry: { command: [required('id'), 'XINFO', 'ENTRY', key, value('id')], answer: entryLife },
  info: {
    command: [
      'XINFO',
      'STREAM',
      key,
      flag('full', 'FULL'),
      (request, args) => (request.full ? option('COUNT', 'count')(request, args) : null),
    ],
    answer(reply) {
      const found = read.named(reply)
      const groups = found.get('groups')
      const full = groups !== undefined && groups.kind !== 'integer'
      return {
        length: read.count(found.get('length')),
        lastGeneratedId: read.text(found.get('last-generated-id')),
        maxDeletedEntryId: read.text(found.get('max-deleted-entry-id')),
        entriesAdded: read.count(found.get('entries-added')),
        recordedFirstEntryId: read.text(found.get('recorded-first-entry-id')),
        groups: full ? BigInt(read.items(groups).length) : read.count(groups),
        firstEntry: read.entryIfAny(found.get('first-entry')),
        lastEntry: read.entryIfAny(found.get('last-entry')),
        entries: read.entries(found.get('entries')),
        groupDetails: full ? read.items(groups).map(groupDetail) : [],
        idempotence: {
          duration: read.secondsOf(found.get('idmp-duration')),
          maxSize: read.count(found.get('idmp-maxsize')),
          producers: read.count(found.get('pids-tracked')),
          tracked: read.count(found.get('iids-tracked')),
          added: read.count(found.get('iids-added')),
          duplicates: read.count(found.get('iids-duplicates')),
        },
      }
    },
  },
}

/** A limit; undefined if it is below zero, which means that there is none. */
function limitOf(reply: Reply | undefined): bigint | undefined {
  const limit = read.integer(reply)
  return limit < 0n ? undefined : limit
}

function groupDetail(reply: Reply): message.GroupDetail {
  const found = read.named(reply)
  const consumers = read.items(found.get('consumers'))
  return {
    group: {
      ...groupOf(found),
      consumers: BigInt(consumers.length),
      pending: read.count(found.get('pel-count')),
    },
    pending: read.items(found.get('pending')).map(row => {
      const [id, consumer, time, times] = read.items(row)
      return pendingEntry(id, read.bytes(consumer), time, times)
    }),
    consumers: consumers.map(consumerDetail),
    nacked: read.count(found.get('nacked-count')),
  }
}

function consumerDetail(reply: Reply): message.ConsumerDetail {
  const found = read.named(reply)
  const name = read.bytes(found.get('name'))
  return {
    name,
    seenTimeMs: read.integer(found.get('seen-time')),
    activeTimeMs: read.integer(found.get('active-time')),
    pendingCount: read.count(found.get('pel-count')),
    pending: read.items(found.get('pending')).map(row => {
      const [id, time, times] = read.items(row)
      return pendingEntry(id, name, time, times)
    }),
  }
}

function pendingEntry(
  id: Reply | undefined,
  consumer: Buffer,
  time: Reply | undefined,
  times: Reply | undefined,
): message.PendingEntry {
  return {
    id: read.text(id),
    consumer,
    deliveryTimeMs: read.integer(time),
    deliveryCount: read.count(times),
  }
}
