// A follower that no commit waits for gets entries in batches, and takes over when the other one stalls.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ElasticScenario } from './elastic-scenario.ts'
import { RedisClient } from './redis-client.ts'
import { KEY, PLAIN_KNOBS } from './scenario.ts'

const WRITES = 200

function begin(name: string, knobs = {}) {
  const story = new ElasticScenario(name, knobs)
  story.pass(3_000)
  const client = new RedisClient(story, story.leader())
  /** Appends with entries, by follower. */
  const appends = new Map(story.followers().map(node => [node, 0]))
  story.cluster.network.filters.push((_from, to, envelope) => {
    const some = envelope.messages.filter(({ message }) => message.entries.length > 0)
    if (some.length > 0) appends.set(to, appends.get(to) + some.length)
    return envelope
  })
  /** The ms that a command takes. */
  const timed = (command: string, reply: unknown): number => {
    const since = story.scheduler.now
    assert.equal(client.ask(command), reply)
    return (story.scheduler.now - since) / 1000
  }
  const write = () => timed(`SET ${KEY} x`, 'OK')
  return { story, appends, timed, write }
}

test('the followers of a client that writes without a pause get far fewer than two appends for each write', () => {
  const { story, appends, write } = begin('few appends')
  for (let i = 0; i < WRITES; i += 1) write()
  const [first, second] = appends.values()
  assert.ok(first + second < 1.4 * WRITES, `${first} and ${second}`)
  story.pass(30)
  const shard = story.ownerOf(KEY)
  for (const node of story.followers())
    assert.equal(story.replica(node, shard).applied, story.replica(story.leader(), shard).applied)
})

test('a follower that falls silent delays one write, by about 10 ms', () => {
  const delayed = [0, 1].flatMap(which => {
    const { story, write } = begin('silent follower')
    const usual = Math.max(...Array.from({ length: 20 }, write))
    const silent = story.followers()[which]
    story.cluster.network.filters.push((from, _to, envelope) =>
      from === silent ? { ...envelope, messages: [] } : envelope,
    )
    const [first, ...others] = Array.from({ length: 20 }, write)
    assert.ok(first <= usual + 11, `${first} ms`)
    assert.ok(Math.max(...others) < usual + 2, `${others} ms, usually ${usual}`)
    return first > usual + 2 ? [which] : []
  })
  assert.ok(delayed.length <= 1, 'the spare follower delays nothing')
})

test('WAIT for both followers does not sit out the delay', () => {
  const { timed, write } = begin('wait')
  for (let i = 0; i < 10; i += 1) {
    for (let k = 0; k < 3; k += 1) write()
    const ms = timed('WAIT 2 0', 2)
    assert.ok(ms < 5, `${ms} ms`)
  }
})

test('a follower that serves reads gets each entry at once', () => {
  for (const which of [0, 1]) {
    const { story, appends, write } = begin('reader')
    const follower = story.followers()[which]
    new RedisClient(story, follower).pipeline('READONLY', `GET ${KEY}`)
    for (let i = 0; i < WRITES; i += 1) write()
    assert.equal(appends.get(follower), WRITES)
  }
})

test('a follower that may have only one entry in flight catches up without delays', () => {
  const raft = { ...PLAIN_KNOBS.raft, inflightMessagesMax: 1, appendBytesMax: 1 }
  const { story, write } = begin('full window', { raft })
  const [late] = story.followers()
  const { filters } = story.cluster.network
  filters.push((from, _to, envelope) => (from === late ? { ...envelope, messages: [] } : envelope))
  const writingMs = Array.from({ length: WRITES }, write).reduce((sum, ms) => sum + ms)
  filters.pop()
  const applied = node => story.replica(node, story.ownerOf(KEY)).applied
  const last = applied(story.leader())
  assert.ok(applied(late) < last - WRITES / 2)
  story.until('it has caught up', () => applied(late) >= last, 2 * writingMs)
})
