// Random SORT commands and commands on parts of strings, answered by the state machine and by Redis 7.0.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../src/base/argv.ts'
import { limits } from '../../../src/base/limits.ts'
import { Wait } from '../../../src/base/wait.ts'
import { repeats } from '../../support/full.ts'
import { MachineTarget } from './machine-target.ts'
import { onHyperLogLogs, onSorts, onStringParts } from './random-sorts.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import { toWire } from './wire.ts'

suite('replies are those of Redis 7.0', { skip: RedisServer.missing }, () => {
  let server: RedisServer
  let redis: ServerTarget

  before(async () => {
    server = await RedisServer.start()
    redis = new ServerTarget('127.0.0.1', server.port, 3)
    await redis.ask(['CONFIG', 'SET', 'proto-max-bulk-len', String(limits.valueBytesMax)])
  })
  after(async () => {
    await redis.close()
    await server.stop()
  })

  async function compare(asked: readonly (readonly string[])[]): Promise<void> {
    const [, ...theirs] = await redis.askAll([['FLUSHALL'], ...asked])
    const target = new MachineTarget(3)
    // Replies are read at the end, so that a later change of their bytes shows.
    const ours = asked.map(args => target.run(Argv.from(args)))
    for (const [i, outcome] of ours.entries()) {
      assert.ok(!(outcome instanceof Wait), 'no command of these waits')
      assert.deepEqual(toWire(outcome, 3), theirs[i], asked[i]?.join(' '))
    }
  }

  test('of SORT', () =>
    fc.assert(fc.asyncProperty(onSorts, compare), { seed: 1, numRuns: repeats(300) }))

  test('of HyperLogLogs, with their bytes', () =>
    fc.assert(fc.asyncProperty(onHyperLogLogs, compare), { seed: 3, numRuns: repeats(40) }))

  test('of parts of strings', () =>
    fc.assert(fc.asyncProperty(onStringParts, compare), { seed: 2, numRuns: repeats(150) }))
})
