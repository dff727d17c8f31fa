// Random and damaged PUTs: no replica throws, and one that is restored from snapshots stays equal to one that is not.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Wait } from '../../src/base/wait.ts'
import type { FrameWriter } from '../../src/load/frame-writer.ts'
import type { ValueType } from '../../src/machine/keys/value.ts'
import { IF_EXISTS, KEY_KINDS, typeOfParts } from '../../src/machine/load/frames.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { Prng } from '../sim/prng.ts'
import { repeats } from '../support/full.ts'
import { sample } from '../support/sample.ts'
import { framesOf, LoadingShard, storedKey, storedOf } from '../unit/machine/load/loading-shard.ts'
import { samples } from '../unit/machine/load/samples.ts'
import { recordsOf, restored, snapshotBytes } from '../unit/machine/run.ts'
import { assertSound } from '../unit/machine/soundness.ts'
import { filled, KEYS, writes } from './arguments.ts'

const { SLOTCAST_LOAD_LOGS = repeats(5), SLOTCAST_SEED = '1' } = process.env
const STEPS = 400

/** The leader gets replies. Its follower does not, and is restored now and then. */
class Pair extends LoadingShard {
  follower = restored(snapshotBytes(this.machine))

  protected override applyPayload(payload: Buffer): (Reply | Wait)[] {
    this.follower.apply(payload, this.index, null)
    return super.applyPayload(payload)
  }
}

const SAMPLES = [...samples().values()]

/** The parts of a value that the shard has, or of a sample. */
function partsOf(shard: Pair, type: ValueType, random: Prng): readonly Buffer[] {
  const own = recordsOf(shard.machine.keyspace).find(({ value }) => value.type === type)
  if (own !== undefined && random.chance(0.7)) return storedOf(own.value, 64).parts
  return random.pick(SAMPLES.filter(sample => sample.type === type)).parts
}

/** Frames of one key, which may go into different PUTs. */
function keyFrames(shard: Pair, random: Prng): ((frames: FrameWriter) => void)[] {
  const kind = random.pick(KEY_KINDS)
  const [key, ifExists] = [
    Buffer.from(random.pick(KEYS)),
    random.pick([...IF_EXISTS, 'replace'] as const),
  ]
  const [database, expiry] = [random.pick([0, 0, 0, 1]), random.pick([0, 0, 1, shard.now + 50])]
  const words = Array.from({ length: kind === 'string' ? 1 : random.pick([6, 6, 600]) }, (_, i) =>
    Buffer.from(`${i * 7}`),
  )
  const type = typeOfParts(kind)
  const middle =
    type !== undefined
      ? partsOf(shard, type, random).map(part => (frames: FrameWriter) => frames.part(part))
      : [words.slice(0, 3), words.slice(3)].map(some => (frames: FrameWriter) => {
          for (const word of some) frames.word(word)
        })
  return [
    frames => frames.key(database, key, kind, expiry, ifExists),
    ...middle,
    frames => frames.endKey(),
  ]
}

function damaged(bytes: Buffer, random: Prng): Buffer {
  for (let left = random.pick([1, 1, 3]); left > 0 && bytes.length > 0; left -= 1)
    bytes[random.below(bytes.length)] = random.pick([0, 1, 255, random.below(256)])
  return random.chance(0.1) ? bytes.subarray(0, random.below(bytes.length + 1)) : bytes
}

/** @returns how many PUTs were applied, and how many were flawed */
function check(log: number): readonly [number, number] {
  const random = new Prng(`${SLOTCAST_SEED}/${log}`)
  const commands = sample(writes, { seed: random.below(2 ** 31), numRuns: STEPS })
  const shard = new Pair()
  const isExclusive = log % 4 === 0
  let queue: ReturnType<typeof keyFrames> = []
  let flaws = 0
  shard.begin({ isExclusive })
  for (const command of commands) {
    shard.now += random.below(20)
    const { id, flaw } = shard.machine.load.state
    if (flaw !== '') {
      flaws += 1
      queue = []
      shard.take({ kind: isExclusive ? 'abort' : 'end', load: id })
      shard.begin({ load: id + 1, isExclusive })
    }
    if (queue.length === 0 && random.chance(0.2)) queue = keyFrames(shard, random)
    const words = filled(shard.machine, command, shard.now).map(word =>
      typeof word === 'number' ? `${word}` : word,
    )
    const bytes = framesOf(frames => {
      for (const add of queue.splice(0, 1 + random.below(3))) add(frames)
      if (random.chance(0.1))
        frames.offset(random.pick(KEYS), { replid: 'r', offset: shard.now, database: 0 })
      if (random.chance(0.01)) frames.clear({ ranges: [{ first: 0, last: 9000 }], database: null })
      if (random.chance(0.02)) frames.script('a'.repeat(40), Buffer.from('return 1'))
      if (random.chance(0.1)) frames.serve(random.chance(0.8))
      if (random.chance(queue.length > 0 ? 0.2 : 0.8)) frames.write(0, words)
    })
    shard.put(random.chance(0.25) ? damaged(bytes, random) : bytes)
    if (!random.chance(0.1)) continue
    const snapshot = snapshotBytes(shard.follower)
    assert.ok(snapshot.equals(snapshotBytes(shard.machine)), `log ${log}: the replicas differ`)
    shard.follower = restored(snapshot)
    for (const { value } of recordsOf(shard.machine.keyspace)) assertSound(value)
  }
  assert.equal(shard.follower.checksum(), shard.machine.checksum(), `log ${log}`)
  return [STEPS - flaws, flaws]
}

test('random and damaged PUTs leave the replicas sound and equal', () => {
  for (let log = 0; log < Number(SLOTCAST_LOAD_LOGS); log += 1) {
    const [applied, flawed] = check(log)
    assert.ok(applied > STEPS / 5 && flawed > STEPS / 10, `${applied} applied, ${flawed} flawed`)
  }
})

test('a stored value with a damaged part is a flaw, or is sound and in snapshots', () => {
  const random = new Prng(`${SLOTCAST_SEED}/stored`)
  const shard = new LoadingShard()
  let loaded = 0
  for (let load = 1; load <= Number(SLOTCAST_LOAD_LOGS) * 100; load += 1) {
    const { type, parts } = random.pick(SAMPLES)
    const at = random.below(parts.length)
    const stored = {
      type,
      parts: parts.with(at, damaged(Buffer.from(parts[at] as Buffer), random)),
    }
    shard.begin({ load, isExclusive: false })
    // The last entry of the sample is the live one's first.
    if (type === 'stream') shard.lines('XADD k 1000-1 f v')
    shard.put(storedKey('k', stored, 'merge'))
    loaded += shard.machine.load.state.loaded
    for (const { value } of recordsOf(shard.machine.keyspace)) assertSound(value)
    if (shard.machine.load.state.flaw === '') assert.ok(shard.machine.reload(), `load ${load}`)
    shard.take({ kind: 'end', load })
    shard.lines('DEL k')
  }
  assert.ok(loaded > 0)
})
