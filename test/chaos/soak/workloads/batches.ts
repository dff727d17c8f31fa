// Appends in batches: by XADDMANY, and by calls that are not awaited, which the library gathers. Each entry must be
// stored once, under the ID of its reply, and in the order of the calls.

import assert from 'node:assert/strict'
import type { Client } from '../../../../src/client/index.ts'
import type { Prng } from '../../../sim/prng.ts'
import { entriesOf, fieldOf, type Plain } from '../../connection.ts'
import { askFor } from '../../long-stream.ts'
import { type Stage, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

/** More than a round adds. */
const KEPT = 1_000
/** The last count is more than one batch of the library. */
const COUNTS = [2, 20, 20, 100, 600]

async function appendByCommand(client: Client, key: string, values: string[]): Promise<string[]> {
  const entries = values.flatMap(value => [1, 'v', value])
  const head = ['MAXLEN', '~', KEPT, '*']
  const reply = await client.command('XADDMANY', key, values.length, ...head, ...entries)
  const [length, first] = reply as [number, string]
  assert.equal(length, values.length)
  const [time, sequence] = first.split('-')
  return values.map((_, i) => `${time}-${Number(sequence) + i}`)
}

function appendByCalls(client: Client, key: string, values: string[]): Promise<string[]> {
  return Promise.all(values.map(v => client.streams.append(key, { v }, { maxLength: KEPT })))
}

function startStream(stage: Stage, client: Client, key: string, random: Prng) {
  let [added, cursor] = [0, '0-0']
  stage.repeat(`batches for ${key}`, { restMs: 400, limitMs: WRITE_MS }, async () => {
    const values = Array.from({ length: random.pick(COUNTS) }, (_, i) => `${added + i}`)
    const ids = await random.pick([appendByCommand, appendByCalls])(client, key, values)
    const stored = entriesOf((await client.command('XRANGE', key, `(${cursor}`, '+')) as Plain)
    assert.deepEqual(
      stored.map(({ id, value }) => `${id} ${value}`),
      values.map((value, i) => `${ids[i]} ${value}`),
    )
    added += values.length
    cursor = ids.at(-1) as string
  })
  return async (): Promise<string> => {
    const info = await askFor(stage.cluster, key, 'XINFO', 'STREAM', key)
    assert.equal(fieldOf(info, 'entries-added'), added, `${key} stored other than ${added} entries`)
    return `${added} entries in ${key}`
  }
}

export const batches: Workload = async (stage, { fixed, moving }, random) => {
  const client = await stage.connect()
  const checks = [random.pick(fixed), moving].map(tag =>
    startStream(stage, client, `${tag}batches`, random.fork(tag)),
  )
  return async () => (await Promise.all(checks.map(check => check()))).join('; ')
}
