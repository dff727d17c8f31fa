// DUMP and RESTORE between the state machine and real servers, in both directions.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../src/base/level.ts'
import { Connection, listOf } from '../../chaos/connection.ts'
import { REDIS_7, REDIS_8, type ServerProgram, VALKEY } from '../../support/redis-servers.ts'
import { Runner, recordsOf } from '../../unit/machine/run.ts'
import { assertSound } from '../../unit/machine/soundness.ts'
import { RedisServer } from '../conformance/server-target.ts'
import {
  type Ask,
  askingAt,
  askingOf,
  assertEqualKeys,
  copy,
  DISPUTED,
  keysOf,
  play,
  samplesFor,
} from './every-type.ts'

async function withServer(
  program: ServerProgram,
  work: (theirs: Ask, ours: Ask, runner: Runner) => Promise<void>,
): Promise<void> {
  // With this a server checks every byte of a pack.
  const server = await RedisServer.start(['--sanitize-dump-payload', 'yes'], program)
  const connection = await Connection.open(server.port)
  const runner = new Runner(LEVELS.max)
  try {
    await work(askingAt(connection), askingOf(runner), runner)
  } finally {
    connection.close()
    await server.stop()
  }
}

/** Valkey has a format of its own for hashes whose fields expire. */
function restorable(program: ServerProgram, keys: readonly string[]): string[] {
  return keys.filter(key => program !== VALKEY || !key.startsWith('expiring:'))
}

for (const program of [REDIS_7, REDIS_8, VALKEY]) {
  const options = { skip: program.missing }

  test(`every value of ${program.name} comes here, and goes back`, options, () =>
    withServer(program, async (theirs, ours, runner) => {
      await play(theirs, samplesFor(program))
      const keys = await keysOf(theirs)
      await copy(theirs, ours, keys)
      await assertEqualKeys(ours, theirs, keys, program)
      for (const { value } of recordsOf(runner.machine.keyspace)) assertSound(value)
      await copy(ours, theirs, restorable(program, keys))
      await assertEqualKeys(theirs, ours, keys, program)
    }),
  )

  test(`no word in a listpack is misread by ${program.name}, or from it`, options, () =>
    withServer(program, async (theirs, ours) => {
      await theirs('CONFIG', 'SET', 'hash-max-listpack-value', 20_000)
      await theirs('HSET', 'h', 'a', DISPUTED, 'b', 1)
      await theirs('XADD', 's', '1-1', 'a', DISPUTED, 'b', 'w'.repeat(2_097_146))
      await copy(theirs, ours, ['h', 's'])
      await assertEqualKeys(ours, theirs, ['h', 's'], program)
      if (program !== REDIS_8) return assert.rejects(copy(ours, theirs, ['s']), /payload version/)
      await copy(ours, theirs, ['s'])
      await assertEqualKeys(ours, theirs, ['s'], program)
    }),
  )

  test(`every value that was made here goes to ${program.name}`, options, () =>
    withServer(program, async (theirs, ours, runner) => {
      // With a clock that stands, each consumer was active when it was seen last, as Redis 7.0 assumes.
      runner.now = Date.now()
      for (const words of samplesFor(program))
        runner.run(...words.map(word => Buffer.from(String(word), 'latin1')))
      const keys = restorable(program, await keysOf(ours))
      await copy(ours, theirs, keys)
      await assertEqualKeys(theirs, ours, keys, program)
      // The server appends to our nodes, and deletes from them.
      for (const ask of [theirs, ours]) {
        await ask('XADD', 'stream:jobs', '2000-0', 'job', 'more')
        await ask('XDEL', 'stream:jobs', '1050-200')
        await ask('XTRIM', 'stream:jobs', 'MAXLEN', 555)
      }
      await assertEqualKeys(theirs, ours, ['stream:jobs'], program)
    }),
  )
}

test('released entries keep their order, and iids their entries', { skip: REDIS_8.missing }, () =>
  withServer(REDIS_8, async (theirs, ours) => {
    await play(theirs, samplesFor(REDIS_8))
    const keys = ['stream:released', 'stream:idmp']
    await copy(theirs, ours, keys)
    const id = await theirs('XADD', 'stream:idmp', 'IDMP', 'p1', 'i7', '*', 'a', 7)
    await copy(ours, theirs, keys)
    for (const ask of [theirs, ours]) {
      assert.equal(await ask('XADD', 'stream:idmp', 'IDMP', 'p1', 'i7', '*', 'a', 7), id)
      const claim = ['GROUP', 'g', 'd', 'CLAIM', 1e9, 'STREAMS', 'stream:released', '>']
      const entries = listOf(listOf(listOf(await ask('XREADGROUP', ...claim))[0])[1])
      assert.deepEqual(
        entries.map(entry => listOf(entry)[0]),
        ['3-0', '1-0', '2-0'],
      )
    }
  }),
)

test('a type that Slotcast lacks is refused by its name', { skip: REDIS_8.missing }, () =>
  withServer(REDIS_8, async (theirs, ours) => {
    await theirs('ARSET', 'array', 0, 'x', 5, 2.5)
    await theirs('VADD', 'vectors', 'VALUES', 2, 1, 1, 'e')
    await assert.rejects(copy(theirs, ours, ['array']), /Slotcast has no type array$/)
    await assert.rejects(copy(theirs, ours, ['vectors']), /Slotcast has no type vectorset$/)
  }),
)
