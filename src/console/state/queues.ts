// A page of streams and lists. In a large cluster only its first reading searches all keys.

import { addressOf, segmentOf } from '../../api/address.ts'
import type { Query } from '../../api/operations.ts'
import type { QueuePage } from '../../api/schemas/queues.ts'
import { overview } from './live.ts'
import { call } from './request.ts'
import { type Resource, useResource } from './resource.ts'

/** Up to so many streams and lists, each refresh searches again, so that new keys appear. */
const SEARCHED_MAX = 2_000
/** Nodes and proxies refuse long addresses. */
const ADDRESS_CHARACTERS_MAX = 7_000

export function useQueues(query: Query<'listQueues'>): Resource<QueuePage> {
  const load = async (shown: QueuePage | null, signal: AbortSignal): Promise<QueuePage> => {
    const { totals, missing: silent } = overview.value.data ?? {}
    const isSmall = totals && totals.streams + totals.lists <= SEARCHED_MAX
    const wasPartial = shown !== null && shown.missing.length > 0
    if (shown === null || isSmall || (wasPartial && silent?.length === 0))
      return call('listQueues', {}, { query, signal })
    const keys = shown.queues.map(({ key }) => key)
    const only = {
      key: keys,
      count: keys.length,
      ...(query.type === 'jobs' && { type: query.type }),
    }
    if (only.count === 0 || addressOf('listQueues', {}, only).length > ADDRESS_CHARACTERS_MAX)
      return shown
    const { queues, missing } = await call('listQueues', {}, { query: only, signal })
    const fresh = new Map(queues.map(queue => [segmentOf(queue.key), queue]))
    // A key without an answer is deleted, unless its node has not answered.
    const rows = shown.queues.flatMap(
      old => fresh.get(segmentOf(old.key)) ?? (missing.length > 0 ? old : []),
    )
    return { ...shown, queues: rows, missing: wasPartial ? shown.missing : missing }
  }
  return useResource('listQueues', {}, { query, load })
}
