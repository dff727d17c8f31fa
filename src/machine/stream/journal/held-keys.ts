// The ordering keys that a job and its ancestors hold while they wait for their children.
//
// A child with one of these keys could never start. A tree has one tenant, so a key is named by a digest of its queue
// and its text. The link of a child has the digests of its ancestors (parent-link.ts).

import { OWN_KEYS_LEVEL } from '../../../base/level.ts'
import { partitionOfKey } from '../../../base/partitions.ts'
import { furtherBits, halfSipOfText } from '../../encoding/half-sip.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type EntryFields, findValue, wordAt } from '../delivery/notes.ts'
import { JOB_FIELDS } from '../jobs/format.ts'
import { latin1Of } from '../jobs/queue-settings.ts'
import { DIGEST_LENGTH, linkOf } from './parent-link.ts'

/**
 * A link has the keys of so many ancestors, the nearest ones. That decides replies, so it changes only with a level.
 */
const KEYS_MAX = 64

/** Both texts are latin1. */
function digestOf(queue: string, order: string): string {
  const words = [halfSipOfText(0, 0, `${queue.length} ${queue}${order}`), furtherBits]
  return words.map(word => (word >>> 0).toString(16).padStart(DIGEST_LENGTH / 2, '0')).join('')
}

/** The digests of the keys that `job` and its ancestors hold. @param key of its queue or partition */
export function keysHeldBy({ shared }: Keyspace, key: string, job: EntryFields | null): string {
  const level = shared.applies ? shared.level : shared.readLevel
  if (job === null || level < OWN_KEYS_LEVEL) return ''
  const at = findValue(job, JOB_FIELDS.order)
  const own = at < 0 ? '' : digestOf(partitionOfKey(key)?.queue ?? key, wordAt(job, at))
  return ((linkOf(job)?.heldKeys ?? '') + own).slice(-KEYS_MAX * DIGEST_LENGTH)
}

/** Whether one of the new `children` in `queue` has a key among `heldKeys`. */
export function hasHeldKey(
  heldKeys: string,
  queue: string,
  children: readonly { readonly order?: string | undefined }[],
): boolean {
  if (heldKeys === '') return false
  const name = latin1Of(queue)
  return children.some(({ order }) => order && heldKeys.includes(digestOf(name, latin1Of(order))))
}
