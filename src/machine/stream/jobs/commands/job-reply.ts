// A job in the replies of XJOB.

import { FAILURES_LEVEL, TENANTS_LEVEL } from '../../../../base/level.ts'
import type { ApplyContext } from '../../../command.ts'
import { array, integer, mapOf, NULL, ONE, type Reply, text } from '../../../replies/reply.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import { type Story, storyBytes } from '../../delivery/story.ts'
import { splitId, tenantOf } from '../../tenants/names.ts'
import { WORKERS } from '../format.ts'
import type { FoundJob } from '../job-queue.ts'
import { locationReply } from '../location-text.ts'

/** Approximate size of a job in a reply, beside its texts and fields. */
const JOB_BYTES = 2048

export function jobReply(
  job: FoundJob | null,
  at: ApplyContext,
  more: Record<string, Reply> = {},
): Reply {
  if (job === null) return NULL
  const { fields, notes } = job
  const { room } = at
  room.item(
    JOB_BYTES +
      (job.group === WORKERS ? 0 : job.group.length) +
      job.id.length +
      job.result.length +
      job.error.length,
  )
  if (fields !== null) room.entry(fields.bounds)
  const named = splitId(job.id)
  const tenant = named.tenant || (fields === null ? '' : tenantOf(fields))
  const showsTenant = tenant !== '' && (at.clusterLevel ?? at.level) >= TENANTS_LEVEL
  return mapOf({
    id: nameReply(showsTenant || named.id === '' ? named.id : job.id),
    entry: locationReply(job),
    state: text(job.state),
    deliveries: integer(job.deliveries),
    worker: nameReply(job.worker),
    progress: nameReply(job.progress),
    result: nameReply(job.result),
    error: nameReply(job.error),
    'added-at': integer(job.addedAt),
    'due-at': integer(job.dueAt),
    'started-at': integer(job.startedAt),
    'ended-at': integer(job.endedAt),
    schedule: nameReply(notes?.get('@name') ?? ''),
    rule: nameReply(notes?.get('@rule') ?? ''),
    fields: fields === null ? NULL : { kind: 'bulks', bytes: fields.bytes, bounds: fields.bounds },
    ...(job.group === WORKERS ? null : { group: nameReply(job.group) }),
    ...(showsTenant && { tenant: nameReply(tenant) }),
    ...(job.discardsResult && { 'discards-result': ONE }),
    ...storyReply(job.story, at),
    ...more,
  })
}

/** A job that has not failed has neither part. */
function storyReply(story: Story, at: ApplyContext): Record<string, Reply> | null {
  const bytes = storyBytes(story)
  if (bytes === 0 || (at.clusterLevel ?? at.level) < FAILURES_LEVEL) return null
  at.room.item(bytes)
  const attempts = story.attempts.map(attempt =>
    mapOf({
      worker: nameReply(attempt.consumer),
      'started-at': integer(attempt.startedAt),
      'ended-at': integer(attempt.at),
      reason: nameReply(attempt.reason),
    }),
  )
  return {
    attempts: array(attempts),
    failure: story.failure === '' ? NULL : nameReply(story.failure),
  }
}
