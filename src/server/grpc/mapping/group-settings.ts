// The settings of a group: as arguments of XGROUP CFGSET, and from the reply of XINFO SETTINGS.

import { limits } from '../../../base/limits.ts'
import type { Duration } from '../../../gen/google/protobuf/duration.ts'
import type {
  Backoff,
  FieldFilter,
  GroupSettings,
  Rate,
} from '../../../gen/slotcast/v1/delivery.ts'
import type { GroupServiceDescribeResponse } from '../../../gen/slotcast/v1/group_service.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import * as read from './reading.ts'
import { type CommandPart, milliseconds, present, value, within, write } from './writing.ts'

/** The largest Duration that protobuf allows. */
const ENDLESS: Duration = { seconds: 315_576_000_000n, nanos: 0 }

const BACKOFF: readonly CommandPart<Backoff>[] = ['BACKOFF', value('min'), value('max')]
const FILTER: readonly CommandPart<FieldFilter>[] = ['FILTER', value('field'), value('pattern')]
const RATE: readonly CommandPart<Rate>[] = ['RATE', value('count'), value('period')]

export const groupSettings: readonly CommandPart<GroupSettings>[] = [
  present('LEASE', 'lease'),
  present('MAXDELIVERIES', 'maxDeliveries'),
  within('backoff', BACKOFF),
  present('DEADLETTER', 'deadLetterKey'),
  present('ORDERBY', 'orderBy'),
  within('filter', FILTER),
  present('MAXINFLIGHT', 'maxInFlight'),
  present('PREFETCH', 'prefetch'),
  within('rate', RATE),
  ({ pause }, args) => {
    if (pause === undefined) return null
    args.text('PAUSE')
    return write(args, 'pause', (milliseconds(pause) ?? 0n) > limits.durationMsMax ? -1 : pause)
  },
  present('CONSUMERTTL', 'consumerTtl'),
  present('HISTORY', 'history'),
]

/** The reply of `XINFO SETTINGS key group`. */
export function describedGroup(reply: Reply): GroupServiceDescribeResponse {
  const found = read.named(reply)
  return {
    settings: settingsOf(found),
    managed: read.flag(found.get('managed')),
    paused: read.flag(found.get('paused')),
    ready: read.count(found.get('ready')),
    waiting: read.count(found.get('waiting')),
    leased: read.count(found.get('leased')),
    held: read.count(found.get('held')),
    dead: read.count(found.get('dead')),
    oldestAge: read.durationIfAny(found.get('oldest-ms')),
    nextChange: read.durationIfAny(found.get('next-ms')),
  }
}

function settingsOf(found: ReadonlyMap<string, Reply>): GroupSettings {
  const [min, max] = read.items(found.get('backoff'))
  const [field, pattern] = read.items(found.get('filter'))
  const [count, period] = read.items(found.get('rate'))
  return {
    lease: read.durationIfAny(found.get('lease')),
    maxDeliveries: uint32(found.get('maxdeliveries')),
    backoff: { min: read.durationIfAny(min), max: read.durationIfAny(max) },
    deadLetterKey: read.bytesIfAny(found.get('deadletter')),
    orderBy: read.bytesIfAny(found.get('orderby')),
    filter: field && { field: read.bytes(field), pattern: read.bytes(pattern) },
    maxInFlight: uint32(found.get('maxinflight')),
    prefetch: uint32(found.get('prefetch')),
    rate: count && { count: uint32(count), period: read.durationIfAny(period) },
    pause: read.durationIfAny(found.get('pause')) ?? ENDLESS,
    consumerTtl: read.durationIfAny(found.get('consumerttl')),
    history: uint32(found.get('history')),
  }
}

function uint32(reply: Reply | undefined): number {
  return Number(read.count(reply))
}
