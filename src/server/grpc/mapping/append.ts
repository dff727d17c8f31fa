// StreamService.Append as XADD, and AppendMany as XADDMANY.

import type { PendingReference, Recurrence } from '../../../gen/slotcast/v1/delivery.ts'
import type * as message from '../../../gen/slotcast/v1/stream_service.ts'
import { isError } from '../../../machine/command.ts'
import { unfoldRuns } from '../../../machine/stream/commands/reply-runs.ts'
import { laterKeyOf } from '../../../machine/stream/delivery/companions.ts'
import type { Mapping } from '../unary.ts'
import * as read from './reading.ts'
import {
  type ArgsWriter,
  type CommandPart,
  flag,
  key,
  name,
  nonzero,
  option,
  present,
  required,
  some,
  trim,
  value,
  within,
  word,
  write,
  writeCommand,
} from './writing.ts'

type Request = message.StreamServiceAppendRequest

const EMPTY = Buffer.alloc(0)

/** `IDMP producer-id idempotent-id` or `IDMPAUTO producer-id` */
const IDEMPOTENCE: readonly CommandPart<message.Idempotence>[] = [
  ({ producerId }) => (producerId.length === 0 ? 'idempotence.producer_id is required' : null),
  word(({ idempotentId }) => (idempotentId.length === 0 ? 'IDMPAUTO' : 'IDMP')),
  value('producerId'),
  option('', 'idempotentId'),
]

const EVERY: readonly CommandPart<Recurrence>[] = [
  'EVERY',
  name('name'),
  ({ rule }, args) =>
    rule === undefined ? 'interval or cron is required' : write(args, rule.$case, rule.value),
]

const ACK: readonly CommandPart<PendingReference>[] = [
  'ACK',
  key,
  name('group'),
  required('id'),
  value('id'),
]

/** `DELAY ms`, `AT unix-ms` or `EVERY name rule` */
const schedule: ArgsWriter<Pick<Request, 'schedule'>> = ({ schedule }, args) => {
  if (schedule === undefined) return null
  if (schedule.$case === 'every') {
    const fault = writeCommand(EVERY, schedule.value, args)
    return fault && `every: ${fault}`
  }
  args.text(schedule.$case === 'delay' ? 'DELAY' : 'AT')
  return write(args, schedule.$case, schedule.value)
}

const acks: ArgsWriter<Request> = ({ acks }, args) => {
  for (const ack of acks) {
    const fault = writeCommand(ACK, ack, args)
    if (fault !== null) return `acks: ${fault}`
  }
  return null
}

const fields: ArgsWriter<message.NewEntry> = ({ fields }, args) => {
  for (const { name, value } of fields) {
    args.bytes(name)
    args.bytes(value)
  }
  return null
}

export const append: Mapping<Request, message.StreamServiceAppendResponse> = {
  command: [
    'XADD',
    key,
    some('fields'),
    flag('noCreate', 'NOMKSTREAM'),
    trim('trim'),
    within('idempotence', IDEMPOTENCE),
    present('TTL', 'ttl'),
    schedule,
    acks,
    nonzero('id', '*'),
    fields,
  ],
  answer(reply, request) {
    const isAppended = !read.isNull(reply)
    return {
      id: read.text(reply),
      waitingKey: isAppended && request.schedule !== undefined ? laterKey(request.key) : EMPTY,
      notPending: !isAppended && request.acks.length > 0,
    }
  },
}

export const appendMany: Mapping<
  message.StreamServiceAppendManyRequest,
  message.StreamServiceAppendManyResponse
> = {
  command: [
    'XADDMANY',
    key,
    some('entries'),
    ({ entries }, args) => write(args, 'entries', entries.length),
    option('AFTER', 'after'),
    flag('noCreate', 'NOMKSTREAM'),
    trim('trim'),
    present('TTL', 'ttl'),
    schedule,
    '*',
    ({ entries }, args) => {
      for (const entry of entries) {
        write(args, 'fields', entry.fields.length)
        fields(entry, args)
      }
      return null
    },
  ],
  answer(reply, { entries, key, schedule }) {
    if (read.isNull(reply)) return { ids: [], waitingKey: EMPTY }
    const ids = unfoldRuns(reply, entries.length).map(id => (isError(id) ? '' : read.text(id)))
    return { ids, waitingKey: schedule === undefined ? EMPTY : laterKey(key) }
  },
}

function laterKey(key: Buffer): Buffer {
  return Buffer.from(laterKeyOf(key.toString('latin1')) ?? '', 'latin1')
}
