// The outbox: one envelope for each peer, and appends that wait for the next one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../../../../src/base/clock.ts'
import type { Entry, Message } from '../../../../src/raft/message.ts'
import { Outbox } from '../../../../src/replica/loop/outbox.ts'
import type { Envelope } from '../../../../src/replica/ports.ts'

function append(to: number, commit: number, entries: readonly Entry[] = []): Message {
  return {
    type: 'append',
    from: 1,
    to,
    term: 1,
    logTerm: 1,
    index: 1,
    entries,
    commit,
    commitTerm: 0,
    vote: 0,
    reject: false,
    rejectHint: 0,
    snapshot: null,
    context: null,
    responses: [],
  }
}

const ENTRY: Entry = { term: 1, index: 2, kind: 'normal', data: Buffer.from('x') }

function setUp(takes = true) {
  const sent: string[] = []
  const envelopes: Envelope[] = []
  const lost: number[] = []
  const delays: number[] = []
  let now = 0
  let timers = []
  const clock: Clock = {
    now: () => 0,
    monotonic: () => now,
    soon: () => {},
    after: (delay, callback) => {
      delays.push(delay)
      const timer = { at: now + delay, callback }
      timers.push(timer)
      return { cancel: () => (timers = timers.filter(each => each !== timer)) }
    },
  }
  const show = (to: number, { messages }: Envelope): string =>
    `${to}: ${messages.map(({ shard, message }) => `${shard}@${message.commit}+${message.entries.length}`).join(' ')}`
  const network = {
    send: (to: number, envelope: Envelope): boolean => {
      envelopes.push(envelope)
      if (takes) sent.push(show(to, envelope))
      return takes
    },
  }
  const outbox = new Outbox(network, clock, peer => lost.push(peer))
  const wake = (ms = 10): void => {
    now += ms
    const due = timers.filter(({ at }) => at <= now)
    timers = timers.filter(({ at }) => at > now)
    for (const { callback } of due) callback()
  }
  return { outbox, sent, lost, delays, wake, envelopes }
}

test('all messages to one peer in a turn are one envelope', () => {
  const { outbox, sent } = setUp()
  outbox.message(1, append(2, 5, [ENTRY]))
  outbox.message(7, append(2, 3, [ENTRY]))
  outbox.message(1, append(3, 5, [ENTRY]))
  outbox.flush()
  outbox.flush()
  assert.deepEqual(sent, ['2: 1@5+1 7@3+1', '3: 1@5+1'])
})

test('flushAll sends a delayed append at once, and not again', () => {
  const { outbox, sent, wake } = setUp()
  outbox.message(1, append(2, 5))
  outbox.flushAll()
  assert.deepEqual(sent, ['2: 1@5+0'])
  wake()
  assert.equal(sent.length, 1)
})

test('an append without entries is delayed, and only the newest is sent', () => {
  const { outbox, sent, wake } = setUp()
  outbox.message(1, append(2, 5))
  outbox.message(1, append(2, 6))
  outbox.flush()
  assert.deepEqual(sent, [])
  wake()
  assert.deepEqual(sent, ['2: 1@6+0'])
  wake()
  assert.equal(sent.length, 1)
})

test('an append with entries replaces the delayed one of its shard, not that of another shard', () => {
  const { outbox, sent, wake } = setUp()
  outbox.message(1, append(2, 5))
  outbox.message(7, append(2, 9))
  outbox.message(1, append(2, 6, [ENTRY]))
  outbox.flush()
  wake()
  assert.deepEqual(sent, ['2: 1@6+1 7@9+0'])
})

test('a commit index waits longer only while entries keep coming, and never for a reader or the map', () => {
  const delayOf = (shard, pace, interval) => {
    const { outbox, delays, wake } = setUp()
    outbox.message(1, append(2, 5, [ENTRY]), pace)
    wake(interval)
    outbox.message(1, append(2, 5, [ENTRY]), pace)
    outbox.message(shard, append(2, 6), pace)
    return delays[0]
  }
  assert.equal(delayOf(1, 'fast', 20), 25)
  assert.equal(delayOf(1, 'fast', 30), 2)
  assert.equal(delayOf(1, 'reader', 1), 2)
  assert.equal(delayOf(0, 'fast', 1), 2)
})

/** The append of entry `index`, with the one before as the commit index. */
function entryAt(index: number, more = {}): Message {
  return { ...append(3, index - 1, [{ ...ENTRY, index }]), index: index - 1, ...more }
}

test('the appends to a spare follower leave as one, with the newest commit index', () => {
  const { outbox, sent, envelopes, wake } = setUp()
  for (const index of [2, 3, 4]) outbox.message(1, entryAt(index), 'spare')
  outbox.message(1, { ...append(3, 4), index: 4 }, 'spare')
  outbox.flush()
  assert.deepEqual(sent, [])
  wake(2)
  const entries = [2, 3, 4].map(index => ({ ...ENTRY, index }))
  assert.deepEqual(envelopes[0].messages, [{ shard: 1, message: append(3, 4, entries) }])
})

test('an append that a commit waits for takes the delayed entries along', () => {
  const { outbox, sent } = setUp()
  outbox.message(1, entryAt(2), 'spare')
  outbox.message(1, entryAt(3))
  outbox.flush()
  assert.deepEqual(sent, ['3: 1@2+2'])
})

test('appends are not joined across a gap or a term, and keep their order', () => {
  for (const next of [entryAt(9), entryAt(2), entryAt(3, { term: 2 })]) {
    const { outbox, sent } = setUp()
    outbox.message(1, entryAt(2), 'spare')
    outbox.message(1, next, 'spare')
    outbox.flush()
    assert.deepEqual(sent, [`3: 1@1+1 1@${next.commit}+1`])
  }
})

test('many entries, large ones and those of the map are not delayed', () => {
  const { outbox, sent } = setUp()
  const send = (shard, message) => {
    outbox.message(shard, message, 'spare')
    outbox.flush()
  }
  for (let index = 2; index <= 18; index += 1) send(1, entryAt(index))
  send(1, entryAt(19, { entries: [{ ...ENTRY, data: Buffer.alloc(300_000) }] }))
  send(0, entryAt(2))
  assert.deepEqual(sent, ['3: 1@17+17', '3: 1@18+1', '3: 0@1+1'])
})

test('the delay counts from the oldest append that still waits, and is short if that is not committed', () => {
  for (const [commit, delay] of [
    [2, 10],
    [4, 25],
  ]) {
    const { outbox, sent, wake } = setUp()
    outbox.message(1, append(3, 1))
    outbox.message(1, entryAt(2))
    outbox.flush()
    wake(1)
    outbox.message(1, entryAt(3), 'spare')
    wake(1)
    outbox.message(1, entryAt(4, { commit }), 'spare')
    for (let ms = 2; ms < delay; ms += 1) wake(1)
    assert.deepEqual(sent, ['3: 1@1+1'])
    wake(1)
    assert.deepEqual(sent, ['3: 1@1+1', `3: 1@${commit}+2`])
  }
})

test('an envelope that the network does not take is reported', () => {
  const { outbox, lost } = setUp(false)
  outbox.message(1, append(2, 5, [ENTRY]))
  outbox.flush()
  assert.deepEqual(lost, [2])
})
