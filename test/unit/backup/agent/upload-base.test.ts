import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { Nodes, type OpenBase } from '../../../../src/backup/agent/nodes.ts'
import { uploadBase } from '../../../../src/backup/agent/upload-base.ts'
import type { Catalog } from '../../../../src/backup/store/catalog.ts'
import { OBJECT_BYTES } from '../../../../src/backup/store/format.ts'
import { systemRandom } from '../../../../src/system/ports.ts'
import { skippingClock } from '../../../support/skipping-clock.ts'

const OPEN = { address: 'n1', index: 7, term: 1, time: 1, bytes: OBJECT_BYTES + 1 } as OpenBase
const failure = (reason: string) => ({ reason, text: reason, isFinal: false })

test('the wait for a busy node has an end', async () => {
  const clock = skippingClock()
  const ask = async () => failure('TRYAGAIN busy')
  const nodes = new Nodes({ ask, clock, idle: clock.sleep, seeds: [] })
  await assert.rejects(nodes.state(1, OPEN, 0), /shard 1 cannot be read: TRYAGAIN busy/)
  assert.equal(clock.time, 600_000)
})

test('a snapshot stays open while the store takes 90 s for a part, and no longer', async t => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] })
  let readAt = 0
  const ask = async () => {
    if (Date.now() - readAt > 60_000) return failure('ERR snapshot 1/7 is not open')
    readAt = Date.now()
    return Buffer.alloc(2 ** 20)
  }
  const idle = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))
  const wait = async () => {
    for (let second = 0; second < 90; second += 1, await turn()) t.mock.timers.tick(1_000)
  }
  const nodes = new Nodes({ ask, idle, clock: skippingClock(), seeds: [] })
  const catalog = { create: wait, remove: wait } as unknown as Catalog
  await uploadBase({ catalog, nodes, random: systemRandom }, 1, OPEN, null)
  const last = readAt
  await wait()
  assert.equal(readAt, last)
})
