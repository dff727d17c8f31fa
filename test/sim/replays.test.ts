// Reads of history give way to other clients (docs/internals/extents.md#replays).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { WAIT_MS_MAX } from '../../src/broker/replays/replay-pacer.ts'
import { variants } from '../support/full.ts'
import { plain } from '../unit/machine/run.ts'
import { ExtentScenario, FOLLOWER, idOf, LEADER, OTHER, STREAM } from './extent-scenario.ts'

/** A read of two entries counts a little over 9,000 bytes, so about ten of them fit into a second. */
const PACE = 92_000
const LENGTH = 240
const NEIGHBOUR = ['INCR', `${STREAM}count`]
const ofGroup = (count = 2) => [
  'XREADGROUP',
  'GROUP',
  'g',
  'c',
  'COUNT',
  `${count}`,
  'STREAMS',
  STREAM,
  '>',
]
const blocking = count => ofGroup(count).toSpliced(4, 0, 'BLOCK', '0')
const READS = {
  XREADGROUP: () => ofGroup(),
  XREAD: (last = '0-0') => ['XREAD', 'COUNT', '2', 'BLOCK', '0', 'STREAMS', STREAM, last],
  XRANGE: (last = '0-0') => ['XRANGE', STREAM, `(${last}`, '+', 'COUNT', '2'],
  XREVRANGE: (last = idOf(200)) => ['XREVRANGE', STREAM, `(${last}`, '-', 'COUNT', '2'],
}

function stored(name, replayBytesPerSecond = PACE, valueBytes = 100) {
  const storage = { extentBytes: 20 * valueBytes, extentCacheBytes: 2 ** 24 }
  const story = new ExtentScenario(name, storage, { replayBytesPerSecond })
  story.valueBytes = valueBytes
  story.append(LENGTH)
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0')
  story.pass(3_000)
  return story
}

const idsIn = text => text.match(/(?<=")\d+-\d+(?=")/g) ?? []

function connect(story, { node = LEADER, ordered = true } = {}, onReply = () => {}) {
  const {
    process,
    node: { broker },
  } = story.cluster.machine(node)
  const heard = []
  const unsent = []
  const resume = () => {
    while (unsent.length > 0 && !session.paused)
      broker.execute(session, Argv.of(...unsent.shift()), 0, null)
  }
  const answer = (_tag, reply) => {
    heard.push(JSON.stringify(plain(reply)))
    onReply()
  }
  const options = { server: 'grpc', ordered, address: 'a:1', localAddress: 'b:1' }
  const session = broker.connect({ answer, resume, close() {} }, options)
  const send = args => {
    unsent.push(args)
    process.run(resume)
  }
  return { heard, send, leave: () => process.run(() => broker.disconnect(session)) }
}

/** A client that sends its next command `ms` after each reply. `next` gets the last ID that it has read. */
function repeat(story, next, { ms = 1, ...options } = {}) {
  const loop = { ids: [], isOver: false }
  const send = () => loop.isOver || client.send(next(loop.ids.at(-1)))
  const client = connect(story, options, () => {
    loop.ids.push(...idsIn(client.heard.at(-1)))
    story.scheduler.after(ms * 1_000, 0, 'next command', send)
  })
  send()
  return loop
}

function beside(story, args = NEIGHBOUR, node = LEADER) {
  const loop = repeat(story, () => args, { node, ms: 300 })
  story.pass(1_000)
  return loop
}

function expectPace(story, readers) {
  story.pass(2_000)
  const count = readers.flatMap(({ ids }) => ids).length
  assert.ok(count >= 36 && count <= 44, `${count} entries`)
}

const waited = story => story.counter(LEADER, 'replay_waited_seconds_total')

for (const [name, read] of Object.entries(READS))
  for (const ordered of [true, false])
    test(`${name} of an ${ordered ? '' : 'un'}ordered session is paced until the other client leaves`, () => {
      const story = stored(`paced ${name}`)
      const other = beside(story)
      const reader = repeat(story, read, { ordered })
      expectPace(story, [reader])
      other.isOver = true
      story.until('it has gone through', () => reader.ids.length >= 198, 3_500)
      const all = story.model.slice(0, 199).map(idOf)
      assert.deepEqual(reader.ids, (name === 'XREVRANGE' ? all.reverse() : all).slice(0, 198))
    })

test('several readers share the pace, beside a client of another node', () => {
  const story = stored('paced from afar')
  const key = [...'abcdefghijkl'].find(each => story.leader(each) === OTHER)
  beside(story, ['GET', key], OTHER)
  const readers = Object.values(READS).map(read => repeat(story, read))
  expectPace(story, readers)
  for (const { ids } of readers) assert.ok(ids.length >= 8)
})

test('a follower paces its readers, also for publishers', () => {
  const story = stored('paced at a follower')
  beside(story, ['PUBLISH', 'news', 'x'])
  const first = [['READONLY']]
  expectPace(story, [repeat(story, last => first.pop() ?? READS.XRANGE(last), { node: FOLLOWER })])
})

test('acks, monitoring, idle consumers and its own connection do not slow a replay', () => {
  const story = stored('not paced')
  for (const args of [
    ['XACK', STREAM, 'g', idOf(1)],
    ['XINFO', 'GROUPS', STREAM],
    ['XLEN', STREAM],
    ['XPENDING', STREAM, 'g'],
    ['XREVRANGE', STREAM, '+', '-', 'COUNT', '1'],
    ['INFO'],
    ['BLPOP', `${STREAM}list`, '0.1'],
  ])
    beside(story, args)
  let sent = 0
  const reader = repeat(story, () => (sent++ % 2 === 0 ? ofGroup() : NEIGHBOUR), { ms: 10 })
  story.until('all is read', () => reader.ids.length === LENGTH)
  assert.equal(waited(story), 0)
})

test('reads are paced while their group is still being made', () => {
  const story = stored('new group')
  story.run('XGROUP', 'DESTROY', STREAM, 'g')
  beside(story)
  const { send, heard } = connect(story)
  for (const args of [['XGROUP', 'CREATE', STREAM, 'g', '0'], ofGroup(), ofGroup()]) send(args)
  story.pass(80)
  assert.equal(heard.length, 2)
})

test('a pace of 0 sets no limit', () => {
  const story = stored('no pace', 0)
  beside(story)
  const reader = repeat(story, READS.XREADGROUP)
  story.until('all is read', () => reader.ids.length === LENGTH)
  assert.equal(waited(story), 0)
})

for (const name of variants(['XREADGROUP', 'XREAD']))
  test(`${name} catches up with a producer that is faster than the pace`, () => {
    const story = stored(`catch up ${name}`)
    const producer = repeat(story, () => ['XADD', STREAM, '*', 'v', 'x'.repeat(100)], { ms: 10 })
    const reader = repeat(story, READS[name])
    story.until('it has caught up', () => reader.ids.length >= LENGTH + producer.ids.length, 6_000)
    assert.ok(waited(story) > 1)
  })

test('no read waits beyond the limit, and one whose client has left takes nothing', () => {
  const story = stored('no starving', 1)
  beside(story)
  const clients = Array.from({ length: 20 }, () => connect(story))
  for (const client of clients) client.send(ofGroup())
  clients.splice(5, 1)[0].leave()
  story.until(
    'all have entries',
    () => clients.every(({ heard }) => heard.length > 0),
    WAIT_MS_MAX + 50,
  )
  assert.deepEqual(
    clients.flatMap(({ heard }) => idsIn(heard[0])),
    story.model.slice(0, 38).map(idOf),
  )
})

test('in an unordered session commands pass a waiting XRANGE, but no write passes XREADGROUP', () => {
  const story = stored('order')
  beside(story)
  const { send, heard } = connect(story, { ordered: false })
  for (const args of [READS.XRANGE(), READS.XRANGE(), ['XLEN', STREAM], ofGroup()]) send(args)
  send(['XACK', STREAM, 'g', idOf(1), idOf(2)])
  story.pass(50)
  assert.equal(heard.length, 2)
  story.pass(300)
  assert.equal(heard[4], '2')
})

test('a shortened read asks the cache for no more than it returns', () => {
  const story = stored('short loads', 2 ** 20, 16_000)
  story.run('XRANGE', STREAM, '-', '+')
  beside(story)
  const { counts } = story.machineAt(LEADER).extents.cache
  const piecesFor = count => {
    const before = counts.hits + counts.misses
    story.run(...blocking(count))
    return counts.hits + counts.misses - before
  }
  const [few, many] = [piecesFor(12), piecesFor(5_000)]
  assert.ok(many <= 1.5 * few, `${many} pieces against ${few}`)
})

test('a large range stays whole and delays no small read, and readers in a loop get short replies', () => {
  const story = stored('large', 2 ** 20, 4_000)
  beside(story)
  const large = repeat(story, () => ['XRANGE', STREAM, '-', '+'])
  story.pass(500)
  const { send, heard } = connect(story)
  send(blocking(5_000))
  send(['XREAD', 'BLOCK', '0', 'STREAMS', STREAM, '0'])
  story.pass(300)
  assert.deepEqual(
    heard.map(reply => idsIn(reply).length),
    [33, 33],
  )
  assert.equal(large.ids.length, LENGTH)
  send(ofGroup(5_000))
  story.until('a read that does not block', () => heard.length === 3)
  assert.equal(idsIn(heard[2]).length, LENGTH - 33)
})

test('while memory is short, large reads of history run one after the other, also if a reader leaves', () => {
  const story = stored('short of memory', 0, 2_000)
  story.run('CONFIG', 'SET', 'maxmemory', '1')
  const times = []
  const readers = Array.from({ length: 6 }, () =>
    connect(story, {}, () => times.push(story.scheduler.now)),
  )
  for (const reader of readers) reader.send(['XRANGE', STREAM, '-', '+', 'COUNT', '100'])
  readers.splice(2, 1)[0].leave()
  story.until('all are answered', () => times.length === 5, 500)
  assert.equal(new Set(times).size, 5)
  for (const { heard } of readers) assert.equal(idsIn(heard[0]).length, 100)
})
