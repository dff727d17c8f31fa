// What clients see while a slot moves and nothing fails (docs/internals/slot-moves.md). All times are virtual.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { META_SHARD } from '../../src/base/types.ts'
import { SET_ASIDE_BYTES_MAX } from '../../src/broker/dispatch/held-commands.ts'
import { slotsOf } from './elastic-scenario.ts'
import { type Line, MOVING, MoveScenario, SOURCE, STAYING, TARGET } from './move-scenario.ts'
import { formatPlain, type Plain, Refused } from './plain.ts'

const COUNTER = `${MOVING}n`
const LIST = `${MOVING}list`
const JOBS = `${MOVING}jobs`
const READ_GROUP = ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', JOBS, '>']

/** The node that a reply redirects to; null: it is no redirect. */
const movedTo = (reply: Plain | undefined): number | null =>
  reply instanceof Refused && reply.word === 'MOVED' ? reply.leader : null

function waitAt(story: MoveScenario, node: number, ...args: string[]): Line {
  const line = story.line(node)
  line.send(...args)
  story.pass(10)
  assert.deepEqual(line.replies, [])
  return line
}

test('move-under-full-write-load', () => {
  const story = new MoveScenario('full load')
  story.pad(8)
  story.write(MOVING, 24, 0)
  story.write(STAYING, 8, 0)
  story.pass(20)
  story.begin()
  story.finishMove()
  assert.equal(story.map.lastMove, 1)
  const waits = story.history.filter(({ op }) => op === 'add').map(({ t0, t1 }) => t1 - t0)
  assert.ok(waits.length > 500, `${waits.length} writes`)
  assert.ok(Math.max(...waits) < 50, `a write waited ${Math.max(...waits)} ms`)
})

test('no step of a move waits for a timer', () => {
  const story = new MoveScenario('one by one')
  const from = story.scheduler.now
  for (let slot = 6_000; slot < 6_020; slot += 1)
    story.moveSlots([{ first: slot, last: slot }], TARGET)
  const each = (story.scheduler.now - from) / 1000 / 20
  assert.ok(each < 25, `${each} ms a move`)
})

test('a copy keeps to the newest copy rate, and every node knows its progress', () => {
  const story = new MoveScenario('rate')
  const rate = 1024 * 1024
  story.pad(10)
  story.meta({ kind: 'SET', settings: { copyBytesPerSecond: 1024 } })
  story.begin()
  story.reach('filled')
  story.meta({ kind: 'SET', settings: { copyBytesPerSecond: rate } })
  story.pass(800)
  for (const node of story.running) {
    const seen = story.node(node).moves.progress()[0]?.bytesPerSecond ?? 0
    assert.ok(seen > 0.7 * rate && seen < 1.5 * rate, `${seen} bytes a second`)
  }
  story.finishMove()
  assert.deepEqual(story.node(1).moves.progress(), [])
})

for (const ordered of [true, false]) {
  for (const end of ['on one node', 'on another node', 'aborted'] as const) {
    test(`commands of an ${ordered ? 'ordered' : 'unordered'} session keep their order: ${end}`, () => {
      const story = new MoveScenario(`order ${ordered} ${end}`)
      if (end === 'on one node') story.lead(TARGET, 2)
      const line = story.line(2, ordered)
      const sent = Array.from({ length: 400 }, (_, i) => String(i))
      for (const [i, value] of sent.entries())
        story.scheduler.after(i * 150, 0, 'push', () => line.send('RPUSH', LIST, value))
      story.begin()
      story.reach('fenced')
      if (end === 'aborted') story.meta({ kind: 'CANCEL', request: story.map.lastRequest })
      story.until('all are answered', () => line.replies.length === sent.length)
      story.finishMove(end === 'aborted' ? SOURCE : TARGET)
      const done = line.replies.filter(reply => typeof reply === 'number').length
      assert.equal(done === sent.length, end !== 'on another node')
      assert.ok(line.replies.slice(done).every(reply => movedTo(reply) === 3))
      assert.deepEqual(
        story.ask(story.client(), ['LRANGE', LIST, '0', '-1']).reply,
        sent.slice(0, done),
      )
    })
  }
}

test('blocked-groups-follow-their-stream', () => {
  const story = new MoveScenario('groups')
  const client = story.client()
  story.ask(client, ['XGROUP', 'CREATE', JOBS, 'g', '$', 'MKSTREAM'], { key: JOBS })
  story.ask(client, ['XADD', JOBS, '1-1', 'v', 'a'])
  story.ask(client, READ_GROUP, { key: JOBS })
  const blocked = [
    READ_GROUP,
    ['XREAD', 'BLOCK', '0', 'STREAMS', JOBS, '$'],
    ['BLPOP', LIST, '0'],
  ].map(args => waitAt(story, 2, ...args))
  const staying = waitAt(story, 2, 'BLPOP', `${STAYING}list`, '0')
  story.moveSlots(slotsOf(MOVING), TARGET)
  assert.deepEqual(
    blocked.map(({ replies }) => replies.map(movedTo)),
    [[3], [3], [3]],
  )
  assert.deepEqual(staying.replies, [])
  const next = waitAt(story, 3, ...READ_GROUP)
  story.ask(client, ['XADD', JOBS, '2-1', 'v', 'b'])
  assert.match(formatPlain(next.replies), /2-1/)
  assert.deepEqual(story.ask(client, ['XACK', JOBS, 'g', '1-1', '2-1']).reply, 2)
})

test('blocked commands wait on with their time left if their node leads the target too', () => {
  const story = new MoveScenario('waits on')
  story.lead(TARGET, 2)
  const writer = story.line(2)
  story.say(writer, 'XGROUP', 'CREATE', JOBS, 'g', '$', 'MKSTREAM')
  const readers = [READ_GROUP, ['XREAD', 'BLOCK', '0', 'STREAMS', JOBS, '$']].map(args =>
    waitAt(story, 2, ...args),
  )
  const leaving = waitAt(story, 2, 'BLPOP', LIST, '0')
  const timed = waitAt(story, 2, 'BLPOP', LIST, '1')
  story.pass(500)
  story.begin()
  story.reach('fenced')
  story.say(writer, 'XADD', JOBS, '1-1', 'v', 'a')
  story.pass(400)
  for (const { replies } of readers) assert.match(formatPlain(replies), /1-1/)
  assert.equal(timed.replies.length, 0)
  story.pass(150)
  assert.deepEqual(timed.replies, [null])
  leaving.hangUp()
  assert.equal(story.replica(2, TARGET)?.requests.blockingKeys().all, 0)
})

test('what a pop took for a client that left just before the fence is put back', () => {
  const story = new MoveScenario('put back')
  const worker = waitAt(story, 2, 'BLPOP', LIST, '0')
  const feed = story.starve(SOURCE)
  story.line(2).send('RPUSH', LIST, 'job')
  story.begin()
  story.until(
    'the slot is closed',
    () => story.replica(2, SOURCE)?.requests.slots.isSwitching === true,
  )
  worker.hangUp()
  feed()
  story.finishMove()
  assert.deepEqual(story.ask(story.client(), ['LRANGE', LIST, '0', '-1']).reply, ['job'])
})

test('EXEC waits as a whole, and answers null if its WATCH was at the source', () => {
  const story = new MoveScenario('exec')
  story.lead(TARGET, 2)
  const [watcher, other] = [story.line(2), story.line(2)]
  // The source's log is the longer one, so the target would see no change after the WATCH.
  for (let i = 0; i < 30; i += 1) story.say(other, 'INCR', COUNTER)
  story.say(watcher, 'WATCH', COUNTER)
  story.begin()
  story.reach('fenced')
  const exec = (line: Line): Plain => {
    story.say(line, 'MULTI')
    story.say(line, 'INCR', COUNTER)
    return story.say(line, 'EXEC')
  }
  assert.deepEqual(exec(other), [31])
  assert.equal(exec(watcher), null)
})

test('the target holds commands while its map is behind the decision', () => {
  const story = new MoveScenario('to and fro')
  story.begin()
  story.reach('fenced')
  const feed = story.starve(META_SHARD, [3])
  assert.equal(movedTo(story.say(story.line(2), 'INCR', COUNTER)), 3)
  const line = waitAt(story, 3, 'INCR', COUNTER)
  feed()
  story.finishMove()
  assert.deepEqual(line.replies, [1])
})

test('a follower redirects reads once their slot is fenced', () => {
  for (const lagging of [META_SHARD, TARGET]) {
    const story = new MoveScenario(`stale ${lagging}`)
    story.lead(META_SHARD, 2)
    story.say(story.line(2), 'SET', COUNTER, 'x')
    const line = story.line(1)
    story.say(line, 'READONLY')
    assert.equal(story.say(line, 'GET', COUNTER), 'x')
    story.starve(lagging, [1])
    story.begin()
    story.until('n1 has the fence', () => story.ownership(1, SOURCE)?.fence !== null)
    if (lagging === META_SHARD) assert.notEqual(movedTo(story.say(line, 'GET', COUNTER)), null)
    story.pass(200)
    assert.notEqual(movedTo(story.say(line, 'GET', COUNTER)), null)
  }
})

test('sharded subscribers are told when their node knows the new leader of the slot', () => {
  const story = new MoveScenario('subscribers')
  const first = story.line(2)
  story.say(first, 'SSUBSCRIBE', MOVING)
  story.lead(SOURCE, 1)
  assert.deepEqual(first.replies.slice(1), ['moved to n1'])
  const second = story.line(1)
  story.say(second, 'SSUBSCRIBE', MOVING)
  story.moveSlots(slotsOf(MOVING), TARGET)
  assert.deepEqual(second.replies.slice(1), ['moved to n3'])
})

test('blocked commands are redirected when the leadership is handed over', () => {
  const story = new MoveScenario('handover')
  const line = waitAt(story, 2, 'BLPOP', LIST, '0')
  story.lead(SOURCE, 1)
  story.until('it is answered', () => line.replies.length > 0)
  assert.equal(movedTo(line.replies[0]), 1)
})

/** A move whose fence stands until `feed`. n2 leads both shards. */
function undecided(name: string): { story: MoveScenario; feed: () => void } {
  const story = new MoveScenario(name)
  story.lead(TARGET, 2)
  story.begin()
  story.reach('fenced')
  return { story, feed: story.starve(META_SHARD) }
}

test('a held command does not overtake one of its session that has waited too long', () => {
  const { story, feed } = undecided('overtaken')
  const [line, other] = [story.line(2, false), story.line(2, false)]
  line.send('RPUSH', LIST, 'first')
  story.pass(900)
  line.send('RPUSH', LIST, 'held')
  other.send('RPUSH', LIST, 'other')
  story.until('the first is refused', () => line.replies.length > 0)
  line.send('RPUSH', LIST, 'on its way')
  feed()
  story.finishMove()
  assert.equal(line.replies.length, 3)
  assert.deepEqual(story.say(other, 'LRANGE', LIST, '0', '-1'), ['other'])
})

test('an unordered session pauses when too many bytes are held', () => {
  const { story, feed } = undecided('held bytes')
  const line = story.line(2, false)
  const value = 'x'.repeat(1024 * 1024)
  const count = SET_ASIDE_BYTES_MAX / value.length + 1
  for (let i = 0; i < count; i += 1) line.send('SISMEMBER', LIST, value)
  line.send('PING')
  story.pass(10)
  assert.equal(line.replies.length, 0)
  feed()
  story.finishMove()
  assert.equal(line.replies.filter(reply => reply === 0).length, count)
})

test('a blocked command whose time ends just before its slot is dropped gets no error', () => {
  const story = new MoveScenario('ends at the drop')
  const line = waitAt(story, 2, 'BLPOP', LIST, '0.2')
  story.begin()
  story.reach('whole')
  const feed = story.starve(SOURCE)
  story.pass(250)
  feed()
  story.finishMove()
  assert.deepEqual(line.replies, [null])
})

test('a node without replicas answers commands without keys', () => {
  const story = new MoveScenario('no replicas')
  const node = story.join()
  story.settle()
  assert.equal(story.replica(node, SOURCE)?.shard, undefined)
  const line = story.line(node)
  const keyless = 'XINFO HELP,OBJECT HELP,DBSIZE,KEYS *,SCAN 0,RANDOMKEY,INFO everything,ROLE'
  const ofNode = 'CLUSTER INFO,CLUSTER NODES,CLUSTER SHARDS,CONFIG GET *,SAVE,WAIT 0 0,MULTI,EXEC'
  for (const command of `${keyless},${ofNode}`.split(',')) {
    const reply = story.say(line, ...command.split(' '))
    assert.ok(!(reply instanceof Refused), `${command}: ${formatPlain(reply)}`)
  }
  story.say(line, 'READONLY')
  assert.equal(movedTo(story.say(line, 'GET', COUNTER)), 2)
})
