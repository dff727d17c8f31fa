// The reader of streams without a group, with commands that the test answers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { DeadlineError } from '../../../src/client/errors.ts'
import type { Executor } from '../../../src/client/executor.ts'
import { tail } from '../../../src/client/tail.ts'

const IDS = Array.from({ length: 1_000 }, (_, n) => `${n + 1}-0`)

/** Every stream has the entries `IDS`, and a slot of its own. */
const streamsWithIds: Executor = {
  async execute(args) {
    const [count, key, after] = [Number(args[2]), String(args.at(-2)), String(args.at(-1))]
    const ids = IDS.slice(IDS.indexOf(after) + 1).slice(0, count)
    if (ids.length === 0) await new Promise(() => {})
    return [[Buffer.from(key), ids.map(id => [Buffer.from(id), []])]]
  },
}

test('a slow loop gets all entries of all slots', async () => {
  const found = { orders: [], refunds: [] }
  const reader = tail(streamsWithIds, null, { streams: Object.keys(found), from: '0' })
  for await (const { stream, entry } of reader) {
    found[stream].push(entry.id)
    if (found.orders.length + found.refunds.length === 2 * IDS.length) break
    await nextTurn()
  }
  assert.deepEqual(found, { orders: IDS, refunds: IDS })
})

test('the position is asked for at the call, and again while the cluster is away', async () => {
  let questions = 0
  const executor: Executor = {
    async execute(args) {
      if (args[0] === 'XREAD') return await streamsWithIds.execute(args)
      if (++questions === 1) throw new DeadlineError('the deadline passed')
      return [['7-0', []]]
    },
  }
  const reader = tail(executor, null, { streams: ['orders'] })
  assert.equal(questions, 1)
  await reader.ready
  assert.equal((await reader.next()).value?.entry.id, '8-0')
  await reader.return()
})
