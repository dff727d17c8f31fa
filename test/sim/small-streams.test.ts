// Many small streams on nodes that are short of memory (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import type { Node } from '../../src/node/node.ts'
import { DirectSession } from './direct-session.ts'
import { EXTENTS_DIR } from './extent-invariants.ts'
import { residentBytes } from './fake-memory.ts'
import type { Knobs } from './knobs.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'

const KiB = 1024
const MiB = 1024 * KiB

function memory(bytesMax: number, otherBytes = bytesMax / 4) {
  return { bytesMax, otherBytes, countsEntries: true }
}

function keys(count: number, prefix = 'user'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`)
}

class Backlogs extends Scenario {
  readonly #sessions = new Map<NodeId, DirectSession>()
  readonly #values = new Map<string, string[]>()

  constructor(name: string, knobs: Partial<Knobs>) {
    super(name, { storage: { ...PLAIN_KNOBS.storage, segmentBytes: 256 * KiB }, ...knobs })
    this.pass(3_000)
  }

  node(id: NodeId): Node {
    return this.cluster.machine(id).node as Node
  }

  say(key: string, ...args: readonly string[]): string {
    const leader = this.leader(key)
    const session = this.#sessions.get(leader) ?? new DirectSession(this, leader)
    this.#sessions.set(leader, session)
    session.send(...args)
    return session.hear()
  }

  /** Appends to the streams in turn. @returns the first error, or null */
  fill(streams: readonly string[], rounds: number, bytes = 10 * KiB): string | null {
    for (let round = 0; round < rounds; round += 1)
      for (const key of streams) {
        const values = this.#values.get(key) ?? []
        const value = `<${key} ${values.length}>`
        const reply = this.say(key, 'XADD', key, '*', 'v', value.padEnd(bytes, '.'))
        if (!/^"\d+-\d+"$/.test(reply)) return reply
        this.#values.set(key, [...values, value])
        this.pass(bytes / KiB)
      }
    return null
  }

  files(id: NodeId = 1): number {
    const paths = this.cluster.machine(id).disk.paths()
    return paths.filter(path => path.startsWith(EXTENTS_DIR)).length
  }

  restart(): void {
    for (const id of this.cluster.nodes) this.cluster.crash(id, 'power')
    for (const id of this.cluster.nodes) this.cluster.start(id)
    this.#sessions.clear()
    this.pass(5_000)
  }

  expectAll(): void {
    for (const [key, values] of this.#values)
      assert.deepEqual(this.say(key, 'XRANGE', key, '-', '+').match(/<.*?>/g), values)
  }
}

test('small streams of twice the memory are taken, and survive a power cut', () => {
  const story = new Backlogs('in turn', { shards: 3, memories: [1, 2, 3].map(() => memory(2 * MiB)) })
  assert.equal(story.fill(keys(40), 10), null)
  assert.ok(story.files() > 40 && story.files() < 130, `${story.files()} files`)
  story.restart()
  story.expectAll()
})

test('tails stay in memory while it is plentiful, and then the largest go, though nobody writes', () => {
  const own = memory(4 * MiB, 0)
  const story = new Backlogs('largest', { noSlots: 'forward', memories: [own, own, own] })
  story.say('', 'SELECT', '5')
  story.fill(keys(8), 3)
  story.fill(keys(4, 'large'), 20)
  story.pass(1_000)
  assert.equal(story.files(), 0)
  own.otherBytes = 2.8 * MiB
  story.pass(25_000)
  assert.equal(story.files(), 4)
  assert.ok(residentBytes(story.node(1)) < 300 * KiB)
  story.expectAll()
})

test('a leader closes tails before a smaller follower is full', () => {
  const story = new Backlogs('follower', { memories: [undefined, undefined, memory(MiB)] })
  assert.notEqual(story.leader(), 3)
  for (let round = 0; round < 10; round += 1) {
    assert.equal(story.fill(keys(10), 5, 3 * KiB), null)
    assert.ok(residentBytes(story.node(3)) < 0.6 * MiB)
  }
  story.expectAll()
})
