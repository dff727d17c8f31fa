// Two replicas, one of which is often restored from a snapshot, return the same and stay equal.
//
// `replay.test.ts` does so with commands of the whole table. Here each log repeats a few commands on few keys and
// IDs, so that data which a replica keeps besides its state meets entries and groups that are gone or that
// come again. Half of the logs are transactions of a producer with a read after each write. Their replies are
// state, so they must not depend on a replica's history either.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { Argv } from '../../src/base/argv.ts'
import { LEVELS } from '../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../src/base/payload.ts'
import { writeTransaction } from '../../src/base/transaction.ts'
import type { Wait } from '../../src/base/wait.ts'
import type { Machine } from '../../src/machine/machine.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { blockEntriesWords } from '../../src/machine/stream/commands/block-entries.ts'
import { Prng } from '../sim/prng.ts'
import { IS_FULL } from '../support/full.ts'
import { CALL, runOf, withScripts } from '../support/scripts.ts'
import { markOf, plain, restored, snapshotBytes } from '../unit/machine/run.ts'
import { Draw, FAMILIES, type Make } from './families.ts'

const { SLOTCAST_REPLICA_LOGS = IS_FULL ? '25' : '3', SLOTCAST_SEED = '1' } = process.env
const STEPS = 1000
/** Number of commands that a failure prints. */
const SHOWN = 80

function commandOf(line: string): Buffer {
  return Argv.from(line.split(' ')).buffer
}

/** A command as a script calls it. Those that only a leader proposes stay as they are. */
function scriptOf(line: string): Buffer {
  return line.startsWith('slotcast.')
    ? commandOf(line)
    : runOf(CALL, ['0', ...line.split(' ')]).buffer
}

function entryOf(now: number, command: Buffer): Buffer {
  const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), command])
  writePayloadHeader(payload, now, 1, 0, LEVELS.max)
  return payload
}

function apply(machine: Machine, payload: Buffer, index: number): unknown {
  const outcomes: (Reply | Wait)[] = []
  machine.apply(payload, index, outcomes)
  return plain(outcomes[0] as Reply | Wait)
}

function check(log: number): void {
  const random = new Prng(`${SLOTCAST_SEED}/${log}`)
  const draw = new Draw(random)
  const { basics, others, reads } = draw.of(FAMILIES)
  const deck = [
    ...basics.flatMap(make => Array<Make>(draw.of([1, 4, 8])).fill(make)),
    ...others.flatMap(make => Array<Make>(draw.of([0, 0, 0, 1, 8])).fill(make)),
  ]
  const isOfProducer = random.chance(0.5)
  const restoredEvery = draw.of([4, 20, 100])
  const isInScripts = random.fork('scripts').chance(0.2)
  const here = withScripts()
  let there = withScripts()
  const said = [blockEntriesWords(draw.of([2, 3, 100])).join(' ')]
  const scenario = () => `log ${log}:\n${said.slice(-SHOWN).join('\n')}`
  for (const machine of [here, there]) apply(machine, entryOf(1, commandOf(said[0] as string)), 1)
  for (let index = 2; index < STEPS; index += 1) {
    if (random.chance(0.1)) draw.now += 1
    const lines = isOfProducer ? [draw.of(deck)(draw), draw.of(reads)(draw)] : [draw.of(deck)(draw)]
    said.push(`${draw.now} ${lines.join(', ')}`)
    let command = Buffer.concat(lines.map(isInScripts ? scriptOf : commandOf))
    if (isOfProducer) {
      const mark = markOf({ id: 'p', epoch: index, sequence: 1 })
      command = Buffer.concat([mark, writeTransaction([], lines.length, command)])
    }
    const payload = entryOf(draw.now, command)
    const expected = apply(here, payload, index)
    const actual = apply(there, payload, index)
    if (!isDeepStrictEqual(actual, expected)) assert.deepEqual(actual, expected, scenario())
    if (random.below(restoredEvery) > 0 && index < STEPS - 1) continue
    const bytes = snapshotBytes(there, 1)
    assert.ok(bytes.equals(snapshotBytes(here, 1)), scenario())
    there = withScripts(restored(bytes))
    said.push('restored')
  }
}

test(`a replica that is restored from snapshots equals the others, ${SLOTCAST_REPLICA_LOGS} times`, () => {
  for (let log = 0; log < Number(SLOTCAST_REPLICA_LOGS); log += 1) check(log)
})
