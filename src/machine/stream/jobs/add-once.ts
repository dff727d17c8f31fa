// Adds a job unless its `id` is taken. The id becomes two strings, unless the command asks for the table.

import { SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { type ApplyContext, isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { array, fail, ONE, type Reply, text, ZERO } from '../../replies/reply.ts'
import { Text } from '../../string/text.ts'
import { journalsOf } from '../journal/journal.ts'
import type { JobLocation } from './job-record.ts'
import { locationReply, locationText } from './location-text.ts'
import { noteStringAdd } from './namesake-events.ts'
import { locationIn, type NewJob, periodsOf } from './new-job.ts'
import { setText } from './queue-keys.ts'
import { decodeRecord, idKeyOf, recordKeyOf } from './record.ts'
import { presenceOf } from './record-expiry.ts'
import { forgetInTable, hasJournal, isTakenIn } from './records.ts'
import { TableAdd } from './table/adding.ts'
import { JobTable } from './table/job-table.ts'
import { tableKeyOf } from './table/table-key.ts'
import { moveJob } from './transitions.ts'

const needsId = fail('ERR JOB needs a field id that is not empty')
/** Producer sessions store replies, so earlier levels keep this one. */
const noRecordKey = fail('ERR the id is too long, or the key has no companions')
const takesNoIds = fail(
  'ERR jobs of this queue cannot have an id, because its name is empty, too long, or has a } without a hash tag',
)

/**
 * Runs XADD JOB.
 *
 * @param append adds the entry
 * @returns the location of the first job with this `id`, and 1 for a duplicate, or 2 if it has replaced a job
 */
export function addOnce(
  state: Keyspace,
  job: NewJob,
  at: ApplyContext,
  append: () => Reply,
): Reply {
  const { key, id } = job
  if (id === '') return needsId
  if (recordKeyOf(key, id) === null)
    return at.level < SHARED_QUEUES_LEVEL ? noRecordKey : unfitId(key, id)
  const begun = job.options === null ? begunWithString(state, key, id) : null
  if (begun !== null) return array([locationReply(begun), ONE])
  if (job.usesTable || job.options !== null)
    return tableKeyOf(key) === null ? takesNoIds : new TableAdd(state, job, at).run(append)
  const idKey = idKeyOf(key, id) as string
  const first = state.text(idKey)
  if (first !== null) return isError(first) ? first : array([locationIn(first), ONE])
  const table = JobTable.of(state, key)
  const former = table?.find(id) ?? null
  if (former !== null && isTakenIn(state, key, former))
    return array([locationReply(former.first), ONE])
  const added = append()
  if (added.kind !== 'id') return added
  noteStringAdd({ state, key, at }, id, former, added.id)
  // The former job must not be found again once the strings have expired.
  if (table !== null && former !== null) forgetInTable(table, table.find(id), at.now)
  const location: JobLocation = { location: job.location, entryId: added.id }
  const name = locationText(location)
  const { rememberMs, readyAt, takenUntil } = periodsOf(job, at)
  setText(state, idKey, new Text(name), takenUntil)
  moveJob({ state, key, at }, { kind: 'add', id, to: location, rememberMs, readyAt })
  return array([text(name), ZERO])
}

/** The job with this `id`, if it has a journal and its record is a string. Its id key may have expired. */
function begunWithString(state: Keyspace, key: string, id: string): JobLocation | null {
  if (!journalsOf(state, key)?.size) return null
  const record = decodeRecord(key, state.peek(recordKeyOf(key, id) as string))
  return record && hasJournal(state, key, record) && presenceOf(state, { queue: key, id, record })
    ? record
    : null
}

function unfitId(queue: string, id: string): Reply {
  const room = limits.keyBytesMax - (recordKeyOf(queue, '')?.length ?? limits.keyBytesMax)
  if (room === 0) return takesNoIds
  return fail(`ERR the id is too long: it has ${id.length} bytes, and this queue allows ${room}`)
}
