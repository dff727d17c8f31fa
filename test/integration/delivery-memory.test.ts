// No sequence of delivery commands takes a node far beyond `maxmemory`, and what does not fit is refused or waits.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, listOf, type Plain, Refused, textOf } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'

const MiB = 1024 * 1024
const LIMIT = 200 * MiB
const MOST = 260 * MiB
const LARGE = 'v'.repeat(8 * MiB)
const TIMES = 80
const WAIT_MS = 60_000

function isOom(reply: Plain): boolean {
  return reply instanceof Refused && reply.text.startsWith('OOM')
}

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i))
}

fullTest('delivery stays near maxmemory', { timeout: 240_000 }, async t => {
  await LocalCluster.run({ nodes: 1, noSlots: true }, async cluster => {
    const node = await Connection.open(cluster.respPort(1))
    const ask = (line: string, ...more: string[]) =>
      node.ask([...line.split(' '), ...more], WAIT_MS)
    /** Runs the commands in one pipeline, and checks the memory right after them. */
    const send = async (lines: readonly string[]): Promise<Plain[]> => {
      const replies = Promise.all(lines.map(line => ask(line)))
      const used = Number(/used_memory:(\d+)/.exec(textOf(await ask('INFO memory')))?.[1])
      assert.ok(used <= MOST, `${Math.round(used / MiB)} MiB after ${lines[0]?.slice(0, 60)}`)
      return replies
    }
    const anew = async (): Promise<void> => {
      await ask('FLUSHALL')
      // A new limit has the garbage collected.
      for (const bytes of [1, LIMIT]) await ask(`CONFIG SET maxmemory ${bytes}`)
      while (isOom(await ask('XGROUP CREATE s g 0 MKSTREAM'))) await sleep(50)
    }

    await t.test('XNACK is refused when its dead letter does not fit', async () => {
      await anew()
      await ask('XADD s 1-0 f', LARGE)
      await ask('XGROUP CFGSET s g LEASE 60000')
      const nack = 'XNACK s g FATAL IDS 1 1-0 FORCE'
      const replies = await send(times(TIMES, () => nack))
      for (let i = 0; i < TIMES; i += 1) replies.push(...(await send([nack])))
      const made = replies.filter(reply => reply === 1).length
      assert.ok(made >= 10, `${made} dead letters`)
      assert.equal(replies.filter(isOom).length, 2 * TIMES - made)
      assert.equal(await ask('XLEN {s}:dead:g'), made)
    })

    await t.test('the dead letters of ended leases wait until they fit', async () => {
      await anew()
      await ask('XADD s 1-0 f', LARGE)
      const groups = 30
      for (let i = 0; i < groups; i += 1)
        await send([
          `XGROUP CREATE s g${i} 0`,
          `XGROUP CFGSET s g${i} MAXDELIVERIES 1 DEADLETTER dead`,
          `XCLAIM s g${i} c 0 1-0 FORCE JUSTID`,
        ])
      await send(times(groups, i => `XGROUP CFGSET s g${i} LEASE 1`))
      while (!/moves_refused_total [1-9]/.test(await cluster.metrics(1))) await send(['PING'])
      const pending = await send(times(groups, i => `XPENDING s g${i}`))
      assert.ok(pending.some(reply => listOf(reply)[0] === 1))
      for (let dead = 0; dead < groups; await sleep(50))
        dead += Number((await send(['XTRIM dead MAXLEN 0']))[0])
    })

    await t.test('large entries from many clients stay within the limit on their way', async () => {
      await anew()
      const clients = await Promise.all(times(12, () => Connection.open(cluster.respPort(1))))
      const add = (i: number) => ['XADD', 's', ...(i % 2 ? ['DELAY', 1] : []), '*', 'f', LARGE]
      let replies: Plain[] | null = null
      const pipelines = clients.flatMap((client, i) => times(2, () => client.ask(add(i), WAIT_MS)))
      const all = Promise.all(pipelines).then(given => {
        replies = given
        return given
      })
      for (; replies === null; await sleep(5)) await send(['PING'])
      const added = (await all).filter(reply => !isOom(reply))
      assert.ok(added.length >= 10, `${added.length} entries`)
      assert.deepEqual(
        added.filter(reply => reply instanceof Refused),
        [],
      )
      // Clients that have fallen silent keep no buffers.
      assert.match(await cluster.metrics(1), /clients_received_bytes 0\n/)
      for (const client of clients) client.close()
    })
    node.close()
  })
})
