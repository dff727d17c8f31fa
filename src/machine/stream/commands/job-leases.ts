// What a node that serves workers needs of XREADGROUP and XCLAIM. A worker has the right to no other reads.

import type { Argv } from '../../../base/argv.ts'
import type { ApplyContext } from '../../command.ts'
import { parseInteger } from '../../integers.ts'
import { array, fail, integer, type Reply } from '../../replies/reply.ts'
import { allowanceOf, readyCountOf } from '../delivery/allowance.ts'
import { mustFinish } from '../delivery/last-attempt.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { parseId } from '../id-text.ts'
import { PROGRESS_BYTES_MAX } from '../jobs/format.ts'
import { noteProgress, noteRenewal } from '../jobs/tracking.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import type { FoundGroup } from './group-lookup.ts'

const FIRST_JOB = 5
const badRenewal = fail(
  `ERR RENEW takes an ID, a delivery count and a progress of at most ${PROGRESS_BYTES_MAX} bytes for each entry`,
)

/** XREADGROUP PEEK: whether a read may find something. */
export function mayDeliver({ stream, group }: FoundGroup, name: string, at: ApplyContext): boolean {
  const consumer = group.consumer(name)
  if (allowanceOf(group, consumer, at.now) === 0) return false
  if (consumer !== null && mustFinish(group, consumer, at)) return false
  const hasNew = stream.length > 0 && compareIds(stream.topId(), group.lastId) > 0
  return hasNew || (group.management !== null && readyCountOf(group, at.now) > 0)
}

/** XREADGROUP WITHLEASE: each entry as its ID, its fields, its deliveries, the lease, and the queue's time limit. */
export function withLeases({ stream, group }: FoundGroup, entries: Reply): Reply {
  if (entries.kind !== 'array') return entries
  const lease = integer(group.management?.settings.lease ?? 0)
  const timeout = integer(stream.queue?.timeout ?? 0)
  const { pending } = group
  return array(
    entries.items.map(entry => {
      const [id, fields] = entry.kind === 'array' ? entry.items : []
      if (id?.kind !== 'id' || fields === undefined) return entry
      const deliveries = pending.seek(id.id) ? pending.wide(PENDING_COUNT) : 0
      return array([id, fields, integer(deliveries), lease, timeout])
    }),
  )
}

export function isRenewal(argv: Argv): boolean {
  return argv.is(4, 'RENEW')
}

/**
 * `XCLAIM key group consumer RENEW id delivery progress ...`. An empty progress changes none.
 *
 * @returns the lease, and for each entry 1: renewed; 0: that delivery is over; -1: renewed, but its job was removed
 */
export function renew(step: DeliveryStep, group: Group, argv: Argv): Reply {
  if ((argv.count - FIRST_JOB) % 3 !== 0) return badRenewal
  for (let i = FIRST_JOB; i < argv.count; i += 3)
    if (
      parseId(argv, i) === null ||
      parseInteger(argv, i + 1) === null ||
      argv.length(i + 2) > PROGRESS_BYTES_MAX
    )
      return badRenewal
  const { now } = step.at
  const { pending } = group
  const consumer = group.consumer(argv.latin1(3))
  const outcomes: Reply[] = []
  for (let i = FIRST_JOB; i < argv.count; i += 3) {
    const id = parseId(argv, i) as StreamId
    const isOwn = consumer !== null && pending.seek(id) && group.ownerHere() === consumer
    if (!isOwn || pending.wide(PENDING_COUNT) !== parseInteger(argv, i + 1)) {
      outcomes.push(integer(0))
      continue
    }
    noteRenewal(step, group, id, now)
    group.claim(id, consumer, now, null)
    consumer.seenTime = now
    consumer.activeTime = now
    if (argv.length(i + 2) > 0) noteProgress(step, group, id, argv.latin1(i + 2))
    outcomes.push(integer(step.stream.queue?.isRemoved(id) && !step.stream.has(id) ? -1 : 1))
  }
  trimAndReschedule(step, group)
  return array([integer(group.management?.settings.lease ?? 0), array(outcomes)])
}
