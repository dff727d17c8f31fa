// The reply of XINFO ENTRY: what has happened to one entry in each group.

import { type EntryInGroup, EntryState } from '../../../gen/slotcast/v1/delivery.ts'
import type { StreamServiceEntryResponse } from '../../../gen/slotcast/v1/stream_service.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import * as read from './reading.ts'

const STATES: Readonly<Record<string, EntryState>> = {
  new: EntryState.ENTRY_STATE_NEW,
  held: EntryState.ENTRY_STATE_HELD,
  ready: EntryState.ENTRY_STATE_READY,
  waiting: EntryState.ENTRY_STATE_WAITING,
  leased: EntryState.ENTRY_STATE_LEASED,
  done: EntryState.ENTRY_STATE_DONE,
}

export function entryLife(reply: Reply): StreamServiceEntryResponse {
  const found = read.named(reply)
  return {
    id: read.text(found.get('id')),
    present: read.flag(found.get('present')),
    endsAt: read.timestampIfAny(found.get('ends-at')),
    groups: read.items(found.get('groups')).map(entryInGroup),
  }
}

function entryInGroup(reply: Reply): EntryInGroup {
  const found = read.named(reply)
  return {
    group: read.bytes(found.get('name')),
    state: STATES[read.text(found.get('state'))] ?? EntryState.ENTRY_STATE_UNSPECIFIED,
    consumer: read.bytes(found.get('consumer')),
    deliveries: read.count(found.get('deliveries')),
    since: read.timestampIfAny(found.get('since')),
    until: read.timestampIfAny(found.get('until')),
    history: read.items(found.get('history')).map(row => {
      const [consumer, time, reason] = read.items(row)
      return {
        consumer: read.bytes(consumer),
        time: read.timestampIfAny(time),
        reason: read.text(reason),
      }
    }),
  }
}
