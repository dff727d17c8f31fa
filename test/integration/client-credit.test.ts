// The credit of the TypeScript consumer on real nodes that are killed, and that take their shards back.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'

const CREDIT = 10
const ENTRIES = 200
const WAIT_MS = 60_000

test(
  'a consumer holds no more than its credit through three failovers',
  { timeout: 240_000, skip: ONLY_FULL },
  () =>
    LocalCluster.run({}, async cluster => {
      await cluster.awaitHome()
      const client = await connect({
        seeds: cluster.nodes.map(each => cluster.grpcAddress(each.number)),
      })
      try {
        const keys = await cluster.keyOfEachShard('credit')
        const [key] = keys
        await Promise.all(
          Array.from({ length: ENTRIES }, (_, n) => client.streams.append(key, { n })),
        )
        await client.groups.create(key, 'managed')
        await client.groups.configure(key, 'managed', { leaseMs: 600_000 })
        // The last consumer also has idle streams at the other nodes, whose unspent credit moves with them.
        const readers = Object.entries({ plain: [key], managed: [key], spread: keys }).map(
          ([group, streams]) => {
            const reader = { group, held: [], most: 0 }
            const options = { group, consumer: 'c', streams, credit: CREDIT, stopMs: 0 }
            void Array.fromAsync(client.consume(options), delivery => {
              reader.most = Math.max(reader.most, reader.held.push(delivery))
            })
            return reader
          },
        )
        /** Each consumer finishes entries, and gets another, which shows that its present call has credit. */
        const exchange = () =>
          Promise.all(
            readers.map(async ({ group, held }) => {
              await until(() => held.length > 0, `${group} has an entry`, WAIT_MS)
              const last = held.at(-1)
              // A stream that shared a call with the idle ones may hold more than its present share.
              const finished = held.splice(0, group === 'spread' ? CREDIT : 1)
              await Promise.all(finished.map(delivery => delivery.ack()))
              await until(
                () => held.length > 0 && held.at(-1) !== last,
                `${group} gets another`,
                WAIT_MS,
              )
            }),
          )
        await exchange()
        for (let kills = 0; kills < 3; kills += 1) {
          const node = cluster.node(await cluster.leaderOf(key))
          await node.kill()
          await exchange()
          node.start()
          await cluster.awaitReady()
        }
        await cluster.awaitHome()
        await exchange()
        const [plain, managed, spread] = readers.map(({ most }) => most)
        assert.deepEqual([plain, managed, spread <= CREDIT], [CREDIT, CREDIT, true], `${spread}`)
        for (const stream of keys.slice(1)) await client.streams.append(stream, { n: 0 })
        const { held } = readers[2]
        const isServed = async () => {
          // The busy stream may hold more than its third, from a time when it shared its call with an idle one.
          const excess = held.filter(each => each.stream === key).slice(Math.ceil(CREDIT / 3))
          for (const delivery of excess) await held.splice(held.indexOf(delivery), 1)[0].ack()
          return keys.every(stream => held.some(each => each.stream === stream))
        }
        await until(isServed, 'no stream is left without credit', WAIT_MS)
      } finally {
        await client.close()
      }
    }),
)
