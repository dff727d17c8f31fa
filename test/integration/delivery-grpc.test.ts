// A managed group on real nodes: a consumer that follows its leader, and `slotcast ctl` at a node that does not lead.

import assert from 'node:assert/strict'
import { NackMode } from '../../src/gen/slotcast/v1/consume.ts'
import { LocalCluster, PATIENT } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { slotcast } from '../chaos/operator.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import { Consumer } from './consumer.ts'

const WAIT_MS = 20_000
const KEY = 'orders'
const key = Buffer.from(KEY)
const HOSTILE = '\x1b]0;owned\x07\x9b2J'

fullTest(
  'entries survive a new leader uncounted, and ctl shows and redrives their dead letters',
  {
    timeout: 180_000,
  },
  async () => {
    await LocalCluster.run({ settings: PATIENT }, async cluster => {
      await cluster.awaitHome()
      const old = await cluster.leaderOf(KEY)
      const resp = await Connection.open(cluster.respPort(old))
      const ask = (words: string) =>
        resp.ask(Buffer.from(words).toString('latin1').split(' '), WAIT_MS)
      // The other group shares the dead-letter stream.
      for (const group of ['g', 'other']) {
        await ask(`XGROUP CREATE ${KEY} ${group} 0 MKSTREAM`)
        const settings = `LEASE 90000 MAXDELIVERIES 2 BACKOFF 20 20 DEADLETTER {${KEY}}:failed`
        assert.equal(await ask(`XGROUP CFGSET ${KEY} ${group} ${settings}`), 'OK')
      }
      const ids = ['1-0', '2-0', '3-0']
      for (const id of ids) await ask(`XADD ${KEY} ${id} item ${HOSTILE}`)
      await ask(`XREADGROUP GROUP other x COUNT 1 STREAMS ${KEY} >`)
      await ask(`XNACK ${KEY} other FATAL IDS 1 1-0`)
      resp.close()

      const consume = (node: number, resumeToken: Buffer) =>
        new Consumer(cluster.grpcAddress(node), {
          open: { group: Buffer.from('g'), consumer: Buffer.from('w1') },
          add: [{ key, resumeToken }],
          credit: { entries: 100n },
        })
      const first = consume(old, Buffer.alloc(0))
      await until(() => first.ids(KEY).length === 3, 'the entries', WAIT_MS)
      await cluster.node(old).kill()
      first.close()
      const leader = await cluster.leaderOf(KEY)
      const second = consume(leader, first.token(KEY))
      try {
        await until(() => second.ids(KEY).length === 3, 'the replay', WAIT_MS)
        second.send({ nacks: [{ key, ids, reason: 'HTTP 500' }] })
        await until(() => second.ids(KEY).length === 6, 'the retries', WAIT_MS)
        const entries = second.frames.flatMap(f => f.entries).flatMap(batch => batch.entries)
        const counts = entries.map(
          ({ deliveriesBefore, lease }) => `${deliveriesBefore}/${lease?.seconds}`,
        )
        assert.equal(counts.join(' '), '0/90 0/90 0/90 1/90 1/90 1/90')

        const follower = cluster.nodes.find(({ number }) => number !== old && number !== leader)
        const ctl = ctlAt(cluster.grpcAddress(follower?.number ?? 0))
        const leased =
          /^group g: leased, consumer w1, deliveries 2, since 20.*\n {2}20\S+ w1: "HTTP 500"$/m
        await ctl(`entry ${KEY} 2-0`, leased)
        second.send({ nacks: [{ key, ids, mode: NackMode.NACK_MODE_FAIL, reason: HOSTILE }] })
        await until(() => second.settled.length === 2, 'the nacks', WAIT_MS)
        await operate(ctl)
        await until(() => second.ids(KEY).length === 9, 'the redriven entries', WAIT_MS)
      } finally {
        second.close()
      }
    })
  },
)

function ctlAt(address: string) {
  return async (words: string, says = /./, code = 0): Promise<string> => {
    const ended = await slotcast('ctl', ...words.split(' '), '--address', address)
    assert.match(ended.text, says)
    assert.match(ended.text, /^[\n -~]+$/)
    assert.equal(ended.code, code, ended.text)
    return ended.text
  }
}

async function operate(ctl: ReturnType<typeof ctlAt>): Promise<void> {
  await ctl(
    `group ${KEY} g`,
    /lease +1m 30s\n +max deliveries +2\n.*20ms to 20ms\n[^$]*dead letters +4\n/,
  )
  const listed = JSON.parse(await ctl(`dead-letters ${KEY} g --count 2 --json`))
  const [{ originalId, deliveries, reason, fields, history }, { id }] = listed.deadLetters
  assert.deepEqual([originalId, deliveries, reason, listed.after], ['1-0', 2, HOSTILE, id])
  assert.deepEqual(fields, [{ name: 'item', value: HOSTILE }])
  assert.deepEqual([history.length, history[0].consumer, history[0].reason], [2, 'w1', 'HTTP 500'])
  await ctl(
    `dead-letters ${KEY} g --after ${id}`,
    /^\S+: was 3-0, deliveries 2, reason "\\u001b.*(\n {2}.*){3}\n$/,
  )
  await ctl(`redrive ${KEY} g --count 1 --json`, /"redriven": 1,\s+"left": 3/)
  await ctl(`redrive ${KEY} g`, /^Redriven: 2\. Left in the dead-letter stream: 1\./)
  await ctl(`redrive ${KEY} nobody`, /^slotcast: .*NOGROUP/, 1)
}
