// Streams and lists as a whole: the search, one of them, and its deletion.

import * as z from 'zod'
import { Parts, partsOf, sumOf } from '../../../api/parts.ts'
import { GroupSummary, type Queue, QueuePage } from '../../../api/schemas/queues.ts'
import type { List, StreamSettings } from '../../../api/schemas/streams.ts'
import { type Arg, bufferOf, fieldsOf, listOf, numberOf, textOf } from '../../../api/value.ts'
import { canHavePartitions, PARTITIONS_MAX } from '../../../base/partitions.ts'
import { wrongType } from '../../../machine/replies/reply.ts'
import { FETCHED_BYTES_MAX, inBatches, VALUE_BYTES_SHOWN } from './batches.ts'
import type { Commands } from './commands.ts'
import { CommandFault, HttpFault } from './faults.ts'
import type { Handlers } from './handler.ts'
import { deleteQueue } from './jobs.ts'
import { reachable, withParts } from './partitions.ts'
import { argOf, bytesOf, bytesOrNull, cut, decode, numberOrNull, option } from './replies.ts'
import { mayUnder } from './rights.ts'

export const Groups = z.object({ groups: z.array(GroupSummary) })

const NO_LIST = 'look for it among the streams, where it is shown and deleted as a whole'

/** Rejects if the key is missing or of another type. */
async function queueOf(commands: Commands, key: Arg, type: Queue['type']): Promise<Queue> {
  const { queues, missing } = decode(QueuePage, await commands.report(['QUEUES', 'KEYS', '1', key]))
  const [queue] = queues
  if (queue?.type === type) return queue
  new Parts(key, queue?.partitions ?? 0).requirePlain(NO_LIST)
  if (queue !== undefined) throw new CommandFault(wrongType)
  if (missing.length > 0) throw new HttpFault(503, `${missing.join(', ')} did not answer`)
  throw new HttpFault(404, `there is no such ${type}`)
}

async function settingsOf(commands: Commands, key: Arg): Promise<StreamSettings | null> {
  const args = ['XINFO', 'SETTINGS', key]
  if (!commands.allows(args)) return null
  const fields = fieldsOf(await commands.read(args))
  return {
    maxLength: numberOrNull(fields.get('maxlen')),
    maxAgeMs: numberOrNull(fields.get('maxage')),
    maxBytes: numberOrNull(fields.get('maxbytes')),
    references: textOf(fields.get('references')) as StreamSettings['references'],
    deadLetterKey: bytesOrNull(fields.get('deadletter')),
    trimmedUnread: numberOf(fields.get('trimmed-unread')),
  }
}

async function itemsOf(
  commands: Commands,
  key: Arg,
  start: number,
  count: number,
): Promise<List['items']> {
  type Item = { readonly index: number; readonly value: Buffer; readonly bytes: number }
  const all = inBatches<Item>(count, async (size, last) => {
    const first = last === undefined ? start : last.index + 1
    const reply = await commands.read(['LRANGE', key, String(first), String(first + size - 1)])
    return listOf(reply)
      .map(bufferOf)
      .map((value, i) => ({ index: first + i, value, bytes: value.length }))
  })
  const items: List['items'] = []
  let fetched = 0
  for await (const { index, value, bytes } of all) {
    const shown = cut(value, VALUE_BYTES_SHOWN)
    items.push({ index, value: bytesOf(shown), bytes, truncated: shown.length < bytes })
    fetched += bytes
    if (items.length === count || fetched >= FETCHED_BYTES_MAX) break
  }
  return items
}

async function remove(commands: Commands, key: Arg): Promise<{ deleted: number }> {
  return { deleted: numberOf(await commands.change(['DEL', key])) }
}

/** Rejects unless the key is missing or an ordinary list. Without its list, nobody would find the jobs of a queue. */
async function requireList(commands: Commands, key: Arg): Promise<void> {
  const length = numberOf(await commands.read(['LLEN', key]))
  const mayBeQueue =
    length > 0 && length <= PARTITIONS_MAX && canHavePartitions(bufferOf(key).toString('latin1'))
  if (!mayBeQueue || !commands.hasPartitions) return
  if (commands.allows(['XJOB', 'PARTITIONS', key]))
    return (await partsOf(args => commands.read(args), key)).requirePlain(NO_LIST)
  // Lists need no right on jobs, and LLEN too tells that a stream has the key of a partition.
  const supposed = new Parts(key, length)
  const probe = ['LLEN', supposed.all[0]?.key ?? '']
  if (!commands.allows(probe)) return
  await commands.read(probe).catch((error: Error) => {
    if (error.message === wrongType.text) supposed.requirePlain(NO_LIST)
    throw error
  })
}

export const queueHandlers = {
  async listQueues({ commands, query: { match, type, sort, count, after, key, job } }) {
    const args = [
      ...option('MATCH', match),
      ...option('TYPE', type),
      ...option('SORT', sort),
      ...option('COUNT', count),
      ...option('AFTER', after),
      ...option('JOB', job),
      ...(key === undefined ? [] : ['KEYS', String(key.length), ...key.map(argOf)]),
    ]
    return decode(QueuePage, await commands.report(['QUEUES', ...args]))
  },

  async getStream({ commands, params }) {
    const key = argOf(params.key)
    const queue = await queueOf(commands, key, 'stream')
    const [{ found, missing }, groups] = await Promise.all([
      reachable(new Parts(key, queue.partitions ?? 0), part =>
        settingsOf(commands, part.key),
      ).catch((error: Error) => {
        // An interrupted deletion may have left only the list.
        if (!queue.partitions || !error.message.startsWith('ERR no such key')) throw error
        return { found: [], missing: [] }
      }),
      commands.report(['GROUPS', key]),
    ])
    const [first = null] = found
    return {
      ...queue,
      settings: first && {
        ...first,
        trimmedUnread: sumOf(found.map(each => each?.trimmedUnread ?? 0)),
      },
      missing,
      groups: decode(Groups, groups).groups,
      may: mayUnder(commands, '/v1/streams/', key),
    }
  },

  deleteStream: ({ commands, params }) =>
    withParts(commands, params.key, async ({ name, count }) => {
      if (count > 0) return deleteQueue(commands, params.key)
      // It refuses a key of another type.
      await commands.read(['XLEN', name])
      return remove(commands, name)
    }),

  async trimStream({ commands, params, body }) {
    const bound = 'minId' in body ? ['MINID', body.minId] : ['MAXLEN', String(body.maxLength)]
    return withParts(commands, params.key, async parts => {
      parts.requirePlain('set retentionMs or keepFinished with PATCH /v1/streams/{key}/queue')
      return { deleted: numberOf(await commands.change(['XTRIM', parts.name, ...bound])) }
    })
  },

  async getList({ commands, params, query: { start, count } }) {
    const key = argOf(params.key)
    const items = await itemsOf(commands, key, start, count)
    const queue = await queueOf(commands, key, 'list')
    const end = start + items.length
    const next = items.length > 0 && end < queue.length ? end : null
    return { ...queue, items, next, may: mayUnder(commands, '/v1/lists/', key) }
  },

  async deleteList({ commands, params }) {
    await requireList(commands, argOf(params.key))
    return remove(commands, argOf(params.key))
  },
} satisfies Partial<Handlers>
