// Readers in XREAD BLOCK at a leader: what they cost, and what must hold for one that waits without a round.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ElasticScenario } from './elastic-scenario.ts'
import { RedisClient } from './redis-client.ts'
import { KEY } from './scenario.ts'

const read = (after: string, block = 0) => `XREAD BLOCK ${block} STREAMS ${KEY} ${after}`
const add = (id: string) => `XADD ${KEY} ${id} f v`
const idsIn = (reply: unknown) => String(reply).match(/\d+-\d+/g)

function begin(name: string) {
  const story = new ElasticScenario(name)
  story.pass(3_000)
  const leader = story.leader()
  const connect = () => new RedisClient(story, leader)
  const writer = connect()
  assert.equal(writer.ask(add('1-1')), '1-1')
  const { raft } = story.replica(leader, story.ownerOf(KEY))
  return { story, leader, connect, writer, raft }
}

test('readers that follow a stream need no round with the followers', t => {
  const { story, connect, writer, raft } = begin('no rounds')
  const { mock } = t.mock.method(raft, 'readIndex')
  const readers = Array.from({ length: 20 }, connect)
  for (let seq = 2; seq < 10; seq += 1) {
    for (const [i, reader] of readers.entries()) {
      reader.send(read(i % 2 === 0 ? '$' : `1-${seq - 1}`, 5_000))
      story.pass(1)
    }
    writer.ask(add(`1-${seq}`))
    for (const reader of readers) assert.deepEqual(idsIn(reader.hear()), [`1-${seq}`])
  }
  assert.equal(mock.callCount(), 0)
  assert.equal(writer.ask(read('$', 10)), null)
  assert.equal(mock.callCount(), 1)
})

test('a read takes a round while an older entry may still serve it', t => {
  const { story, connect, writer, raft } = begin('entry in flight')
  const { mock } = t.mock.method(raft, 'readIndex')
  writer.send(add('1-2'))
  story.until('it is proposed', () => raft.lastIndex > raft.applied)
  assert.deepEqual(idsIn(connect().ask(read('1-1'))), ['1-2'])
  assert.equal(mock.callCount(), 1)
})

test('a leader that is cut off neither serves a reader nor claims that there was nothing', () => {
  const { story, leader, connect } = begin('cut off')
  story.cluster.network.partition(
    [leader],
    story.cluster.nodes.filter(node => node !== leader),
  )
  const readers = [read('1-1', 20), read('$'), read('0')].map(each => connect().send(each))
  for (const reader of readers) assert.match(String(reader.hear()), /^-/)
})

test('$ is after the writes before it in its pipeline', () => {
  const { writer } = begin('own writes')
  assert.deepEqual(writer.pipeline(add('1-2'), read('$', 50)), ['1-2', null])
})
