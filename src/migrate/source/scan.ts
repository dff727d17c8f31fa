// Lists the keys of one server of the source.

import { itemsOf } from './reply-parser.ts'
import type { RespClient } from './resp-client.ts'

const SCAN_COUNT = 500

/** Numbers of keys by database, for those that have keys. They include expired keys that are not removed yet. */
export async function keyCounts(client: Pick<RespClient, 'info'>): Promise<Map<number, number>> {
  const counts = new Map<number, number>()
  for (const [name, value] of await client.info('keyspace'))
    if (/^db\d+$/.test(name))
      counts.set(Number(name.slice(2)), Number(/keys=(\d+)/.exec(value)?.[1]))
  return counts
}

/** The keys of the client's database, in batches. A key may come twice while Redis resizes its table. */
export async function* scanKeys(
  client: Pick<RespClient, 'send'>,
  type?: string,
): AsyncGenerator<readonly Buffer[]> {
  const filter = type === undefined ? [] : ['TYPE', type]
  let cursor = '0'
  do {
    const [next, keys] = itemsOf(
      await client.send(['SCAN', cursor, 'COUNT', SCAN_COUNT, ...filter]),
    )
    cursor = `${next ?? 0}`
    yield itemsOf(keys) as readonly Buffer[]
  } while (cursor !== '0')
}
