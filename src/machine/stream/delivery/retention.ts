// Checks a change of a stream's retention.

import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { Stream } from '../stream.ts'
import { equalIds, MIN_ID } from '../stream-id.ts'
import { ownDeadLetter } from './companions.ts'
import { NO_LIMIT, NO_RETENTION, type Retention } from './stream-delivery.ts'

const deletesAll = fail('ERR MAXLEN 0 needs ACKED, or it would delete every entry at once')
const noTimes = fail('ERR the IDs of this stream are no times')

const DAY_MS: Ms = 24 * 60 * 60 * 1000

/** The stream's retention with the changes, or why it cannot have it. */
export function retentionWith(
  stream: Stream,
  key: string,
  given: Partial<Retention>,
  now: Ms,
): Retention | ErrorReply {
  const retention = { ...(stream.delivery?.retention ?? NO_RETENTION), ...given }
  if (retention.maxLength === 0 && retention.policy !== 'acked') return deletesAll
  if (key !== '' && given.deadLetter === key) return ownDeadLetter
  const { lastId } = stream
  const hasTimes = equalIds(lastId, MIN_ID) || (lastId.ms >= now / 2 && lastId.ms <= now + DAY_MS)
  return (given.maxAge ?? NO_LIMIT) === NO_LIMIT || hasTimes ? retention : noTimes
}
