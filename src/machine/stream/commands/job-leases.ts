// What a node that serves workers needs of XREADGROUP and XCLAIM. A worker has the right to no other reads.

import type { Argv } from '../../../base/argv.ts'
import { idIn } from '../../../base/id-series.ts'
import { PARTITIONS_LEVEL } from '../../../base/level.ts'
import type { ApplyContext } from '../../command.ts'
import { parseInteger } from '../../integers.ts'
import { array, fail, integer, ONE, type Reply } from '../../replies/reply.ts'
import type { BlockSlice } from '../block.ts'
import { allowanceOf, readyCountOf } from '../delivery/allowance.ts'
import { mustFinish, runsAlone } from '../delivery/last-attempt.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { parseId } from '../id-text.ts'
import { PROGRESS_BYTES_MAX, WORKERS } from '../jobs/format.ts'
import { moveJob } from '../jobs/transitions.ts'
import { inQueue } from '../journal/journals.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import type { FoundGroup } from './group-lookup.ts'
import { partsOf, replyOfParts } from './sliced-reply.ts'

const FIRST_JOB = 5
const badRenewal = fail(
  `ERR RENEW takes an ID, a delivery count and a progress of at most ${PROGRESS_BYTES_MAX} bytes for each entry`,
)

/** An estimate that reads no block, so that all replicas agree on it. It is 0 only if there is none. */
export function unreadCountOf({ stream, group }: FoundGroup): number {
  if (stream.length === 0 || compareIds(stream.topId(), group.lastId) <= 0) return 0
  const lag = Number(stream.entriesAdded) - Number(group.entriesRead ?? 0)
  return Math.max(1, Math.min(lag, stream.length))
}

/** XREADGROUP PEEK: about how many entries a read may find. @param consumer null: any */
export function deliverableOf(
  found: FoundGroup,
  consumer: Consumer | null,
  at: ApplyContext,
): number {
  const { group } = found
  if (consumer !== null && mustFinish(found, consumer, at)) return 0
  const ready = group.management === null ? 0 : readyCountOf(group, at.now)
  return Math.min(allowanceOf(group, consumer, at.now), unreadCountOf(found) + ready)
}

/**
 * XREADGROUP WITHLEASE: each entry as its ID, its fields, its deliveries, the lease, and the group's time limit. The
 * last one also has what PEEK would count, 1 if it must run alone, and the group's CONSUMERTTL. So has a job with a
 * journal, and then a 1, or a 2 if that has caught errors.
 */
export function withLeases(
  found: FoundGroup,
  name: string,
  entries: Reply,
  at: ApplyContext,
): Reply {
  if (entries.kind !== 'array') return entries
  const { stream, group } = found
  const lease = integer(group.management?.settings.lease ?? 0)
  const timeout = integer(stream.queue?.timeoutOf(name) ?? 0)
  const { pending } = group
  const sliced = partsOf(entries)
  const journals = name === WORKERS ? stream.queue?.journals : null
  const areLeased = sliced.every(
    part =>
      part.kind !== 'slice' || (isFirstLease(group, part.slice) && !journals?.hasAnyOf(part.slice)),
  )
  const parts = areLeased ? sliced : entries.items
  const last = at.level < PARTITIONS_LEVEL ? -1 : parts.length - 1
  const deliverable = integer(last < 0 ? 0 : deliverableOf(found, null, at))
  const ending = (id: StreamId): Reply[] => [
    deliverable,
    integer(Number(runsAlone(found, id, at))),
    integer(group.management?.settings.consumerTtl ?? 0),
  ]
  return replyOfParts(
    parts.map((part, i) => {
      if (part.kind === 'slice') {
        const { slice } = part
        const numbers = [ONE, lease, timeout]
        const lastNumbers =
          i === last ? [...numbers, ...ending(idIn(slice, slice.count - 1))] : numbers
        return { kind: 'slice', slice, numbers, lastNumbers }
      }
      const [id, fields] = part.kind === 'array' ? part.items : []
      if (id?.kind !== 'id' || fields === undefined) return part
      const deliveries = pending.seek(id.id) ? pending.wide(PENDING_COUNT) : 0
      const items = [id, fields, integer(deliveries), lease, timeout]
      const row = journals?.at(inQueue(id.id))
      if (row) return array([...items, ...ending(id.id), integer(row.hasErrors ? 2 : 1)])
      return array(i === last ? items.concat(ending(id.id)) : items)
    }),
  )
}

/** False after NOACK, or if a trim with DELREF has followed the delivery. */
function isFirstLease({ pending }: Group, slice: BlockSlice): boolean {
  const isFirst = pending.seek(idIn(slice, 0)) && pending.wide(PENDING_COUNT) === 1
  return isFirst && pending.countAlike(slice.count) === slice.count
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
    moveJob(step, { kind: 'renewal', group, entryId: id, time: now })
    group.claim(id, consumer, now, null)
    consumer.seenTime = now
    consumer.activeTime = now
    if (argv.length(i + 2) > 0)
      moveJob(step, { kind: 'progress', group, entryId: id, progress: argv.latin1(i + 2) })
    outcomes.push(integer(step.stream.queue?.isRemoved(id) && !step.stream.has(id) ? -1 : 1))
  }
  trimAndReschedule(step, group)
  return array([integer(group.management?.settings.lease ?? 0), array(outcomes)])
}
