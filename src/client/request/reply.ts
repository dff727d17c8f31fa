// The two fields that make an entry a request, and the reply to it.

import { type Entry, type Fields, wordsOf } from '../entry.ts'
import { UsageError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'

export const REPLY_TO = 'reply-to'
export const CORRELATION_ID = 'correlation-id'
/** How long a reply waits for its requester. This outlasts a failover. */
const REPLY_TTL_MS = 60_000

/**
 * Appends a reply to the stream that `request` names. It never creates that stream, so a requester that has gone leaves
 * no key behind. A second reply of the same `service` is not appended.
 *
 * @returns false: the requester's stream does not exist any more
 * @throws UsageError if the entry is not a request
 */
export async function sendReply(
  executor: Executor,
  service: string,
  request: Entry,
  fields: Fields,
  options: CallOptions,
): Promise<boolean> {
  const key = request.bytes(REPLY_TO)
  const correlation = request.bytes(CORRELATION_ID)
  if (key === undefined || correlation === undefined)
    throw new UsageError(`entry ${request.id} lacks ${REPLY_TO} or ${CORRELATION_ID}`)
  const args = ['XADD', key, 'NOMKSTREAM', 'IDMP', service, correlation, 'TTL', REPLY_TTL_MS, '*']
  const all = [...args, CORRELATION_ID, correlation, ...wordsOf(fields)]
  return (await executor.execute(all, options)) !== null
}
