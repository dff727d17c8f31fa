// Everything that reads can tell of a key, in a form that does not depend on the server.

import { bytesOf, listOf, type Plain, recordOf } from '../../../src/migrate/verify/sides.ts'

export type Read = (...args: (string | Buffer)[]) => Promise<Plain>

/** Fields of XINFO STREAM FULL that tell of the server's memory or of its own counting. */
const PRIVATE = /^(radix-tree-|iids-added|iids-duplicates)/

function pairs(reply: Plain): Plain[][] {
  const items = listOf(reply).flatMap(item => item)
  return items.flatMap((item, i) => (i % 2 === 0 ? [[item, items[i + 1] ?? null]] : []))
}

function streamInfo(reply: Plain): object {
  const fields = [...recordOf(reply)].filter(([name]) => !PRIVATE.test(name))
  const nested = (name: string, value: Plain) =>
    name === 'groups' || name === 'consumers' ? listOf(value).map(streamInfo) : value
  return Object.fromEntries(fields.map(([name, value]) => [name, nested(name, value)]))
}

async function contentOf(read: Read, key: Buffer, type: Plain): Promise<unknown> {
  if (type === 'string') return read('GET', key)
  if (type === 'list') return read('LRANGE', key, '0', '-1')
  if (type === 'set') return listOf(await read('SMEMBERS', key)).toSorted()
  if (type === 'stream') return streamInfo(await read('XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'))
  if (type === 'zset')
    return pairs(await read('ZRANGE', key, '0', '-1', 'WITHSCORES')).map(([member, score]) => [
      member,
      `${Number(`${score}`.replace(/inf$/, 'Infinity'))}`,
    ])
  if (type !== 'hash') return null
  const fields = pairs(await read('HGETALL', key)).sort()
  const names = fields.map(([name]) => bytesOf(name))
  const times = await read('HPEXPIRETIME', key, 'FIELDS', `${names.length}`, ...names).catch(
    () => null,
  )
  return fields.map((field, i) => [...field, listOf(times)[i] ?? '-1'])
}

export async function fullRead(read: Read, key: Buffer): Promise<object> {
  const type = await read('TYPE', key)
  // Redis 6.2 tells only the time that is left. The sample's times are whole days.
  const expiry = await read('PEXPIRETIME', key).catch(async () => {
    const left = Number(await read('PTTL', key))
    return `${left < 0 ? left : Math.round((Date.now() + left) / 86_400_000) * 86_400_000}`
  })
  return { type, expiry, value: await contentOf(read, key, type) }
}

/** `actual` without the fields that `expected` lacks, because its server was older. */
export function narrowed(actual: unknown, expected: unknown): unknown {
  if (
    typeof actual !== 'object' ||
    actual === null ||
    typeof expected !== 'object' ||
    expected === null
  )
    return actual
  const of = (value: object, name: string | number) => (value as Record<string, unknown>)[name]
  if (Array.isArray(actual)) return actual.map((item, i) => narrowed(item, of(expected, i)))
  // After a deletion Redis does not know a group's lag, and Slotcast does.
  const field = (name: string, value: unknown) =>
    name === 'lag' && value === null ? null : narrowed(of(actual, name), value)
  return Object.fromEntries(
    Object.entries(expected).map(([name, value]) => [name, field(name, value)]),
  )
}
