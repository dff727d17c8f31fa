// A node whose memory is full: the leaders of what it follows refuse to add, and queues can be drained.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client } from '../chaos/client.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { show } from '../chaos/verdict.ts'

const SOON_MS = 10_000

/** Waits until `look` answers with what matches. */
async function until(look: () => Promise<string>, expected: RegExp): Promise<void> {
  const deadline = performance.now() + SOON_MS
  let seen = ''
  while (performance.now() < deadline) {
    seen = await look()
    if (expected.test(seen)) return
    await new Promise(resolve => setTimeout(resolve, 50))
  }
  assert.match(seen, expected)
}

test('a full follower is spared by every leader', { timeout: 120_000 }, async () => {
  await LocalCluster.run({}, async cluster => {
    const keys = await cluster.keyOfEach('queue')
    const client = new Client(cluster)
    const ask = async (key: string, ...args: string[]): Promise<string> =>
      show((await client.perform({ args, key, expects: ['OOM'] })).reply)
    const pushAll = async (): Promise<string> => {
      const replies = await Promise.all(keys.map(key => ask(key, 'RPUSH', key, 'a', 'b')))
      return replies.map(reply => (/OOM/.test(reply) ? 'OOM' : 'ok')).join(' ')
    }
    assert.equal(await pushAll(), 'ok ok ok')
    const second = await Connection.open(cluster.respPort(2))
    const [, derived] = (await second.ask(['CONFIG', 'GET', 'maxmemory'])) as string[]
    assert.ok(Number(derived) > 0, 'there is a bound by default')
    await second.ask(['CONFIG', 'SET', 'maxmemory', '1'])
    await until(pushAll, /^OOM OOM OOM$/)
    const cause = /'maxmemory'\..* The memory of n2 is full: it has reached its data limit/
    const script = "return redis.call('RPUSH', KEYS[1], 'a')"
    for (const key of keys)
      for (const args of [
        ['RPUSH', key, 'a'],
        ['EVAL', script, '1', key],
      ]) {
        const { reply } = await client.perform({ args, key, expects: ['OOM'] })
        assert.match(JSON.stringify(reply), cause)
      }
    assert.match(String(await second.ask(['INFO', 'memory'])), /oom_refusing:1\s+oom_limit:data/)
    assert.match(
      JSON.stringify(await second.ask(['SLOTCAST', 'HEALTH'])),
      /n2: it has reached its data limit/,
    )
    for (const key of keys) assert.equal(await ask(key, 'LPOP', key), show('a'))
    await second.ask(['CONFIG', 'SET', 'maxmemory', String(derived)])
    await until(pushAll, /^ok ok ok$/)
    second.close()
    client.close()
  })
})
