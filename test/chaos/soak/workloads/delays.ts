// Delayed entries that wait on disk beside a schedule. Each must arrive once and unchanged, unless it is cancelled.

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { entriesOf, type Plain } from '../../connection.ts'
import { awaitExtents } from '../../long-stream.ts'
import { KiB, PATIENCE_MS, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const YEAR_MS = 365 * 24 * 3_600_000
/** More than a stream keeps in memory while that is plentiful. */
const BALLAST = { count: 66, bytes: 128 * KiB }

const textFor = (number: number): string => `${number} `.padEnd(12 * KiB, hash('sha1', `${number}`))

export const delays: Workload = async (stage, { moving }, random) => {
  const client = await stage.connect()
  const key = `${moving}delays`
  const later = `${key}:later`
  const add = async (ms: number, value: string): Promise<string> =>
    String(await client.command('XADD', key, 'DELAY', ms, '*', 'v', value))
  const ballast: string[] = []
  while (ballast.length < BALLAST.count) ballast.push(await add(YEAR_MS, '.'.repeat(BALLAST.bytes)))
  await awaitExtents(stage.cluster, later, 1)
  // A stream with one extent goes on closing.
  await client.command('XDEL', later, ...ballast.slice(1))
  const schedule = String(
    await client.command('XADD', key, 'EVERY', 'tick', 1_000, '*', 'v', 'tick'),
  )
  const open = new Map<number, string>()
  let added = 0
  stage.repeat(`XADD ${key}`, { restMs: 100, limitMs: WRITE_MS }, async () => {
    added += 1
    const number = added
    open.set(number, '')
    const id = await add(random.between(2_000, 8_000), textFor(number))
    if (open.has(number)) open.set(number, id)
    const cancelled = number % 10 === 0 ? open.get(number - 25) : undefined
    if (cancelled && (await client.command('XDEL', later, cancelled)) === 1)
      assert.ok(open.delete(number - 25), `${number - 25} was cancelled, and has arrived`)
  })
  const read = async (): Promise<boolean> => {
    const entries = entriesOf((await client.command('XRANGE', key, '-', '+', 'COUNT', 50)) as Plain)
    for (const { value } of entries.filter(each => each.value !== 'tick')) {
      const number = Number.parseInt(value, 10)
      assert.ok(open.delete(number) && value === textFor(number), `${number} is wrong or repeated`)
    }
    if (entries.length > 0) await client.command('XDEL', key, ...entries.map(({ id }) => id))
    return open.size === 0
  }
  stage.repeat(`reading ${key}`, { restMs: 500, limitMs: PATIENCE_MS }, async () => {
    await read()
  })
  return async () => {
    await client.command('XDEL', later, schedule)
    await stage.until(read, `all entries of ${key} have arrived`)
    assert.equal(await client.command('XLEN', later), 1)
    return `${added} delayed entries in ${key}`
  }
}
