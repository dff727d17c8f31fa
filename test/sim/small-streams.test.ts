// Many small streams on nodes that are short of memory (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import { Machine } from '../../src/machine/machine.ts'
import { Runs } from '../../src/machine/stream/runs.ts'
import type { Node } from '../../src/node/node.ts'
import { fullTest } from '../support/full.ts'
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

fullTest('small streams of twice the memory are taken, and survive a power cut', () => {
  const story = new Backlogs('in turn', {
    shards: 3,
    memories: [1, 2, 3].map(() => memory(2 * MiB)),
  })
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

test('the jobs of tenants stay in memory while it is plentiful', () => {
  const own = memory(256 * MiB, 0)
  const story = new Backlogs('tenants', { memories: [own, own, own] })
  const flood = (key, ...more) => {
    for (let i = 0; i < 120; i += 1) {
      const tenant = key === 'fair' ? ['@tenant', 'a'] : []
      story.say(key, 'XADD', key, ...more, '*', 'v', '.'.repeat(100 * KiB), ...tenant)
      story.pass(500)
    }
    return story.files()
  }
  assert.equal(flood('fair', 'TENANTS'), 0)
  const ofPlain = flood('plain')
  assert.ok(ofPlain > 0)
  own.otherBytes = 245 * MiB
  story.pass(25_000)
  assert.ok(residentBytes(story.node(1)) < 8 * MiB)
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

/** Appends of 10 KiB, as fast as the node takes them, with eight under way. @returns their replies, as they come */
function flood(story: Backlogs, count: number, ordered: boolean, inMulti: boolean): string[] {
  const { process } = story.cluster.machine(story.leader())
  const { broker } = story.node(story.leader())
  const replies: string[] = []
  const commands = Array.from({ length: count }, (_, i) => {
    const add = ['XADD', `user${i % 20}`, `${i + 1}-1`, 'v', '.'.repeat(10 * KiB)]
    return inMulti ? [['MULTI'], add, ['EXEC']] : [add]
  }).flat()
  let open = 0
  const send = (): void => {
    while (open < 8 && !session.paused && commands.length > 0) {
      open += 1
      broker.execute(session, Argv.of(...(commands.shift() as string[])), 0, null)
    }
  }
  const session = broker.connect(
    {
      answer(_tag, reply) {
        open -= 1
        replies.push(reply.kind === 'error' ? reply.text : 'ok')
        process?.soon(send)
      },
      resume: () => process?.soon(send),
      close() {},
    },
    { server: ordered ? 'resp' : 'grpc', ordered, address: 'a:1', localAddress: 'b:1' },
  )
  process?.run(send)
  return replies
}

for (const [name, ordered, inMulti] of [
  ['a session without order', false, false],
  ['transactions', true, true],
] as const)
  test(`a writer that outruns the disk is slowed down while trims go on: ${name}`, () => {
    const storage = { ...PLAIN_KNOBS.storage, extentBytes: 64 * KiB }
    const story = new Backlogs(name, { nodes: 1, replicas: 1, storage, memories: [memory(MiB)] })
    const { process, metrics } = story.cluster.machine(1)
    const store = story.node(1).storage.extents
    const writeAll = store.writeAll.bind(store)
    store.writeAll = (files, done) => process?.after(40 * files.length, () => writeAll(files, done))
    story.cluster.machine(1).disk.faults.latency = () => 2
    const replies = flood(story, 250, ordered, inMulti)
    while (replies.length < (inMulti ? 750 : 250)) {
      const since = story.scheduler.now
      assert.equal(story.say('user0', 'XTRIM', 'user0', 'MINID', '0'), '0')
      assert.ok(story.scheduler.now - since < 30_000)
      story.pass(100)
    }
    assert.deepEqual(new Set(replies), new Set(['ok']))
    assert.ok((metrics.counters.get('writes_paced_total')?.value ?? 0) > 0)
  })

test('at the limit of files a write is refused at once, and a drain frees them all', () => {
  const story = new Backlogs('limit', { nodes: 1, replicas: 1, memories: [memory(400 * KiB)] })
  assert.match(story.fill(keys(10), 100) ?? '', /OOM/)
  story.pass(3_000)
  assert.ok(story.files() >= 100 && story.files() <= 110, `${story.files()} files`)
  const since = story.scheduler.now
  assert.match(story.fill(keys(1), 1) ?? '', /OOM.*limit of 100 small files/)
  assert.ok(story.scheduler.now - since < 1_000)
  story.expectAll()
  for (const key of keys(10)) story.say(key, 'XTRIM', key, 'MAXLEN', '0')
  story.until('the files are gone', () => story.files() === 0, 5_000)
  story.pass(1_000)
  assert.equal(story.fill(keys(10), 8), null)
})

test('a node that is full shortly before the limit of files names it too', () => {
  const own = memory(400 * KiB)
  const story = new Backlogs('near', { nodes: 1, replicas: 1, memories: [own] })
  while (story.files() < 70) assert.equal(story.fill(keys(10), 1), null)
  own.otherBytes = 500 * KiB
  story.pass(5_000)
  assert.match(story.fill(keys(1), 1) ?? '', /OOM.*near its limit of 100 small files/)
})

test('past the limit of streams the refusal names it, and a drain ends it', () => {
  const story = new Backlogs('streams', { nodes: 1, replicas: 1, memories: [memory(MiB)] })
  assert.match(
    story.fill(keys(200), 2) ?? '',
    /OOM.*\d+ streams with a backlog are past its limit of 16,/,
  )
  story.expectAll()
  for (const key of keys(200)) story.say(key, 'XTRIM', key, 'MAXLEN', '0')
  story.pass(3_000)
  assert.equal(story.fill(keys(10), 1), null)
})

test('a disk that runs out of inodes counts as full until a drain', () => {
  const story = new Backlogs('inodes', { nodes: 1, replicas: 1, memories: [memory(400 * KiB)] })
  story.cluster.machine(1).disk.faults.quotaFiles = 60
  assert.match(story.fill(keys(10), 100) ?? '', /MISCONF/)
  assert.equal(story.node(1).extents.writer.failure, null)
  for (const key of keys(10)) story.say(key, 'DEL', key)
  story.pass(5_000)
  assert.equal(story.fill(keys(10), 2), null)
})

test('an idle node goes through no streams or files', t => {
  const story = new Backlogs('idle', { nodes: 1, replicas: 1, memories: [memory(400 * KiB)] })
  story.fill(keys(10), 6)
  story.pass(30_000)
  assert.ok(story.files() > 0)
  const walks = t.mock.method(Runs.prototype, 'stored')
  story.pass(30_000)
  assert.equal(walks.mock.callCount(), 0)
})

test('a follower without room for two states frees the old one before it loads a snapshot', t => {
  const { mock } = t.mock.method(Machine.prototype, 'dropKeys')
  const third = memory(MiB)
  const story = new Backlogs('two states', {
    storage: { ...PLAIN_KNOBS.storage, segmentBytes: 256 * KiB, logTailBytes: 64 * KiB },
    memories: [memory(MiB), memory(MiB), third],
  })
  assert.equal(story.fill(keys(10), 4), null)
  story.cluster.crash(3, 'power')
  story.pass(5_000)
  for (let round = 0; round < 3; round += 1) {
    story.say('list', 'RPUSH', 'list', 'x'.repeat(10 * KiB))
    assert.equal(story.fill(keys(10, `later${round}`), 1, KiB), null)
    assert.equal(story.fill(keys(10), 6), null)
    story.say('', 'SAVE')
    story.pass(2_000)
  }
  third.otherBytes = 2 * MiB
  story.cluster.start(3)
  story.pass(15_000)
  assert.equal(mock.callCount(), 1)
  const [first, loaded] = [1, 3].map(id =>
    [...story.node(id).replicas()]
      .map(({ machine }) => machine)
      .find(each => each instanceof Machine),
  )
  assert.equal(loaded?.checksum(), first?.checksum())
  assert.ok(story.files(3) > 10)
  assert.ok(loaded?.namedExtents().every(extent => loaded.extents.file(extent).length > 0))
})
