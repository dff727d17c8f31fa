// Random transactions of several clients, answered by our broker and by Redis 7.0: every reply must be equal.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { repeats } from '../../support/full.ts'
import { BrokerTarget } from './broker-target.ts'
import { ENDING, type Step, transactionScripts } from './random-transactions.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import type { Protocol, Wire } from './wire.ts'

suite('random transactions are answered as Redis 7.0 answers them', {
  skip: RedisServer.missing,
}, () => {
  let server: RedisServer

  before(async () => {
    server = await RedisServer.start()
  })
  after(() => server.stop())

  async function ours(steps: readonly Step[], protocol: Protocol): Promise<Wire[]> {
    const target = new BrokerTarget(protocol)
    const replies: Wire[] = []
    for (const { connection, args } of steps) {
      await target.send(connection, args)
      replies.push(await target.receive(connection))
    }
    return replies
  }

  async function compare(script: readonly Step[]): Promise<void> {
    const steps = [...script, ...ENDING]
    const redis = new ServerTarget('127.0.0.1', server.port, 2)
    try {
      await redis.askOn(3, ['FLUSHALL'])
      const mine = await ours(steps, 2)
      for (const [i, { connection, args }] of steps.entries()) {
        const theirs = await redis.askOn(connection, args)
        assert.deepEqual(mine[i], theirs, `${i}: @${connection} ${args.join(' ')}`)
      }
    } finally {
      await redis.close()
    }
  }

  test('with watches, changes by others, mistakes and ends of all sorts', () =>
    fc.assert(fc.asyncProperty(transactionScripts, compare), { seed: 3, numRuns: repeats(400) }))
})
