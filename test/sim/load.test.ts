// A load on whole nodes, through crashes and snapshots (docs/internals/load.md). The invariants compare the replicas.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { META_SHARD } from '../../src/base/types.ts'
import { addKey, type Fill, framesOf, LoadingShard } from '../unit/machine/load/loading-shard.ts'
import { entriesOf } from './actor.ts'
import { slotsOf } from './elastic-scenario.ts'
import { TINY_EXTENTS } from './extent-scenario.ts'
import { expectSwept } from './extent-steps.ts'
import { MOVING, MoveScenario, SOURCE, TARGET } from './move-scenario.ts'
import { formatPlain, type Plain, Refused } from './plain.ts'
import { PLAIN_KNOBS } from './scenario.ts'

class LoadScenario extends MoveScenario {
  #number = 0

  /** At the leader of the shard that takes the keys. */
  tell(...words: (string | Uint8Array)[]): Plain {
    const line = this.line(this.leaderOf(SOURCE))
    line.send(...words)
    this.until(`${words[0]} is answered`, () => line.replies.length > 0)
    line.hangUp()
    return line.replies[0] as Plain
  }

  /** Repeats the next PUT until it is applied. @param fault comes while its first sending is in flight */
  put(fill: Fill, fault?: () => void): void {
    this.#number += 1
    const numbers = ['1', '1', `${SOURCE}`, `${this.#number}`]
    const words = ['SLOTCAST', 'LOAD', 'PUT', ...numbers, framesOf(fill)]
    if (fault !== undefined) {
      this.line(this.leaderOf(SOURCE)).send(...words)
      this.pass(this.#number % 4)
      fault()
    }
    for (let left = 100; ; left -= 1) {
      const reply = this.tell(...words)
      if (!(reply instanceof Refused)) return void assert.equal((reply as Plain[])[0], this.#number)
      assert.ok(left > 0 && reply.word !== 'ERR', reply.text)
      this.pass(100)
    }
  }

  awaitLoad(state: string): void {
    this.until(`the load is ${state}`, () => this.map.load?.state === state)
    this.settle()
  }
}

test('a load applies each PUT once through crashes and snapshots, and nothing expires before its end', () => {
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 16 * 1024, logTailBytes: 0 }
  const story = new LoadScenario('load', { storage })
  const { cluster } = story
  const [lock, list, count] = ['lock', 'list', 'n'].map(name => MOVING + name) as [
    string,
    string,
    string,
  ]
  const more: Fill = frames => {
    for (let i = 0; i < 100; i += 1) frames.word(Buffer.alloc(200, 'x'))
    frames.write(0, ['INCR', count])
  }
  story.tell('SLOTCAST', 'LOAD', 'BEGIN', 'story')
  story.put(frames => {
    addKey(frames, lock, 'string', ['mine'], 1)
    frames.key(0, Buffer.from(list), 'list', 0, 'fail')
  })
  assert.match(formatPlain(story.tell('GET', lock)), /LOADING/)
  const request = story.tryMeta({ kind: 'REQUEST', ranges: slotsOf(MOVING), to: TARGET })
  assert.deepEqual(request, { kind: 'refused', reason: 'no slots move until load 1 has ended' })

  // n1 misses so much that it gets a snapshot, in the middle of the list.
  cluster.crash(1, 'kill')
  for (let i = 0; i < 8; i += 1) story.put(more, () => story.pass(50))
  cluster.start(1)
  story.settle()
  assert.ok((story.replica(1, SOURCE)?.installed ?? 0) > 0, 'n1 has installed a snapshot')
  story.lead(SOURCE, 1)
  for (let i = 0; i < 4; i += 1) {
    const leader = story.leaderOf(SOURCE)
    story.put(more, () => cluster.crash(leader, 'power'))
    cluster.start(leader)
    story.settle()
  }
  story.put(more, () => {
    for (const id of story.running) cluster.crash(id, 'power')
    for (const id of cluster.members) cluster.start(id)
    story.settle()
  })
  story.put(frames => {
    frames.endKey()
    frames.serve(true)
  })
  story.pass(2_000)
  assert.deepEqual(
    [story.tell('GET', lock), story.tell('GET', count), story.tell('LLEN', list)],
    ['mine', '13', 1300],
  )
  assert.match(formatPlain(story.tell('DEL', lock)), /READONLY/)

  // The end is decided while the shard has no leader, and the next one carries it out.
  story.lead(SOURCE, SOURCE)
  story.lead(META_SHARD, 1)
  cluster.crash(SOURCE, 'kill')
  story.meta({ kind: 'END-LOAD', load: 1, isAborted: false })
  assert.equal(story.tryMeta({ kind: 'END-LOAD', load: 1, isAborted: true }).kind, 'refused')
  cluster.start(SOURCE)
  story.awaitLoad('ended')
  assert.deepEqual([story.tell('GET', lock), story.tell('INCR', count)], [null, 14])
  story.moveSlots(slotsOf(MOVING), TARGET)
  story.finish([])
})

test('the blocks of an open key are closed while more arrive, through a snapshot and a power cut', () => {
  const origin = new LoadingShard()
  const ids = Array.from({ length: 1_200 }, (_, i) => `${i + 1}-1`)
  origin.lines(...ids.map(id => `XADD s ${id} v ${id}`))
  const { parts } = origin.stored('s')
  const story = new LoadScenario('stored load', { storage: TINY_EXTENTS })
  const { cluster } = story
  const putParts = (from: number, to: number): void => {
    for (const part of parts.slice(from, to)) story.put(frames => frames.part(part))
    story.pass(100)
  }
  story.tell('SLOTCAST', 'LOAD', 'BEGIN', 'story')
  story.put(frames => frames.key(0, Buffer.from(MOVING), 'stream', 0, 'fail'))
  cluster.crash(1, 'kill')
  putParts(0, parts.length >> 1)
  assert.ok(story.node(SOURCE).storage.extents.bytes > 0, 'the open key has extents')
  for (const id of story.running) story.say(story.line(id), 'SAVE')
  cluster.start(1)
  story.settle()
  assert.ok((story.replica(1, SOURCE)?.installed ?? 0) > 0, 'n1 has installed a snapshot')
  for (const id of story.running) cluster.crash(id, 'power')
  for (const id of cluster.members) cluster.start(id)
  story.settle()
  story.lead(SOURCE, 1)
  putParts(parts.length >> 1, parts.length)
  story.put(frames => frames.endKey())
  story.meta({ kind: 'END-LOAD', load: 1, isAborted: false })
  story.awaitLoad('ended')
  assert.deepEqual(
    entriesOf(story.tell('XRANGE', MOVING, '-', '+')),
    ids.map(id => ({ id, value: id })),
  )
  cluster.invariants.compareStates(story.running)
  expectSwept(cluster, story.running)
})

test('a load of small streams that outruns the disk is slowed down, and never refused', () => {
  const origin = new LoadingShard()
  origin.lines(...new Array(20).fill(`XADD s * v ${'.'.repeat(10_000)}`))
  const { parts } = origin.stored('s')
  const memory = { bytesMax: 2 ** 21, otherBytes: 2 ** 19, countsEntries: true }
  const storage = { ...PLAIN_KNOBS.storage, extentBytes: 2 ** 16 }
  const story = new LoadScenario('paced load', { storage, memories: [memory, memory, memory] })
  const { process } = story.cluster.machine(story.leaderOf(SOURCE))
  const store = story.node(story.leaderOf(SOURCE)).storage.extents
  const writeAll = store.writeAll.bind(store)
  store.writeAll = (files, done) => process?.after(40 * files.length, () => writeAll(files, done))
  story.tell('SLOTCAST', 'LOAD', 'BEGIN', 'story')
  story.pass(1_000)
  for (let number = 1; number <= 20; number += 1) {
    const frames = framesOf(each => {
      each.key(0, Buffer.from(MOVING + number), 'stream', 0, 'fail')
      for (const part of parts) each.part(part)
      each.endKey()
    })
    const reply = story.tell('SLOTCAST', 'LOAD', 'PUT', '1', '1', `${SOURCE}`, `${number}`, frames)
    assert.deepEqual(reply, [number, 0])
    story.pass(20)
  }
})

test('no load begins during a move, and one for a cluster with keys aborts itself and removes none', () => {
  const story = new LoadScenario('refused load')
  story.pad(2)
  story.begin()
  story.reach('arrived')
  assert.match(formatPlain(story.tell('SLOTCAST', 'LOAD', 'BEGIN', 'early')), /slots are moving/)
  story.finishMove()
  story.meta({ kind: 'BEGIN-LOAD', name: 'late', isExclusive: true })
  story.awaitLoad('aborted')
  assert.match(story.map.load?.flaw ?? '', /^shard \d: it is not empty: it has \d keys?$/)
  assert.equal(story.ask(story.client(), ['STRLEN', `${MOVING}pad0`]).reply, 132_000)
})
