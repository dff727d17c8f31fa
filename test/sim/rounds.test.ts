// What a delivered message costs in log entries and envelopes, and what must hold for a read that waits without an entry.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ElasticScenario } from './elastic-scenario.ts'
import { RedisClient } from './redis-client.ts'
import { KEY } from './scenario.ts'

const read = (group = 'g', consumer = 'c', block = 0) =>
  `XREADGROUP GROUP ${group} ${consumer} BLOCK ${block} STREAMS ${KEY} >`

function begin(name: string, settings = '') {
  const story = new ElasticScenario(name)
  story.pass(3_000)
  const leader = story.leader()
  const connect = (node = leader) => new RedisClient(story, node)
  const admin = connect()
  assert.equal(admin.ask(`XGROUP CREATE ${KEY} g $ MKSTREAM`), 'OK')
  if (settings) assert.equal(admin.ask(`XGROUP CFGSET ${KEY} g ${settings}`), 'OK')
  assert.equal(admin.ask(`XGROUP CREATECONSUMER ${KEY} g c`), 1)
  story.pass(50)
  const { raft } = story.replica(leader, story.ownerOf(KEY))
  const entriesOf = work => {
    const before = raft.lastIndex
    work()
    return raft.lastIndex - before
  }
  return { story, leader, connect, admin, entriesOf }
}

for (const settings of ['', 'LEASE 30000 CONSUMERTTL 60000'])
  test(`a message that is delivered and acknowledged takes two entries, and a spare follower few (${settings})`, () => {
    const { story, connect, admin, entriesOf } = begin('two entries', settings)
    const consumer = connect()
    let envelopes = 0
    story.cluster.network.filters.push((_from, _to, envelope) => {
      if (envelope.messages.length > 0) envelopes += 1
      return envelope
    })
    const entries = entriesOf(() => {
      for (let i = 0; i < 100; i += 1) {
        consumer.send(read())
        story.pass(4)
        const id = admin.ask(`XADD ${KEY} * f v`)
        assert.ok(consumer.hear().flat(9).includes(id))
        assert.equal(consumer.ask(`XACK ${KEY} g ${id}`), 1)
      }
    })
    assert.equal(entries, 200)
    // An append and its answer for each entry, and a quarter more.
    assert.ok(envelopes < 500, `${envelopes} envelopes`)
  })

/** The commit indexes that followers get with entries, while `count` values are appended 4 ms apart. */
function commitsTold(name: string, count: number, value: string) {
  const { story, leader, admin } = begin(name)
  const shard = story.ownerOf(KEY)
  const told = new Set()
  story.cluster.network.filters.push((_from, _to, envelope) => {
    for (const each of envelope.messages)
      if (each.shard === shard && each.message.entries.length > 0) told.add(each.message.commit)
    return envelope
  })
  for (let i = 0; i < count; i += 1) {
    story.pass(4)
    admin.ask(`XADD ${KEY} * f ${value}`)
  }
  story.pass(35)
  const { applied } = story.replica(leader, shard)
  for (const node of [1, 2, 3]) assert.equal(story.replica(node, shard).applied, applied)
  return told.size
}

test('followers apply small entries in batches and large ones singly, and soon have applied all', () => {
  const small = commitsTold('small commits', 100, 'v')
  assert.ok(small > 15 && small < 60, `${small} commit indexes`)
  assert.ok(commitsTold('large commits', 20, 'v'.repeat(5_000)) >= 20)
})

test('a consumer waits with the command that it has sent, also if the last was as long', () => {
  const { connect, admin } = begin('other command')
  const consumer = connect()
  for (const list of ['a', 'a', 'b', 'a']) {
    consumer.send(`BLPOP {${KEY}}${list} 0`)
    admin.ask('PING')
    admin.ask(`RPUSH {${KEY}}${list} v`)
    assert.deepEqual(consumer.hear(), [`{${KEY}}${list}`, 'v'])
  }
})

/** Three consumers that wait, and take their messages in turn. */
function beginThree(name: string, settings = '') {
  const all = begin(name, settings)
  const consumers = [0, 1, 2].map(i => all.connect().send(read('g', `c${i}`)))
  all.story.pass(50)
  const deliver = i => {
    const id = all.admin.ask(`XADD ${KEY} * f v`)
    assert.ok(consumers[i % 3].hear().flat(9).includes(id))
    consumers[i % 3].send(`XACK ${KEY} g ${id}`)
  }
  const rejoin = i => {
    assert.equal(consumers[i % 3].hear(), 1)
    consumers[i % 3].send(read('g', `c${i % 3}`))
  }
  return { ...all, consumers, deliver, rejoin }
}

for (const [settings, expected] of [
  ['', 101],
  ['LEASE 30000', 200],
])
  test(`an ack shares the entry of the next message, unless deliveries may depend on it (${settings})`, () => {
    const { story, entriesOf, deliver, rejoin } = beginThree('shared', settings)
    const entries = entriesOf(() => {
      for (let i = 0; i < 100; i += 1) {
        deliver(i)
        if (i > 0) rejoin(i - 1)
        story.pass(4)
      }
    })
    assert.equal(entries, expected)
  })

test('a producer that waits for each ack is delayed once a second', () => {
  const { story, deliver, rejoin } = beginThree('closed loop')
  let delayed = 0
  for (let i = 0, end = story.scheduler.now + 1_500_000; story.scheduler.now < end; i += 1) {
    deliver(i)
    const since = story.scheduler.now
    rejoin(i)
    assert.ok(story.scheduler.now - since < 15_000)
    if (story.scheduler.now - since > 9_000) delayed += 1
  }
  assert.equal(delayed, 2)
})

test('a consumer that acknowledges a batch one by one waits for none but the last', () => {
  const { story, admin, consumers } = beginThree('one by one')
  const ids = [1, 2, 3, 4, 5]
  const take = `XREADGROUP GROUP g c STREAMS ${KEY} >`
  admin.pipeline('MULTI', ...ids.map(id => `XADD ${KEY} ${id} f v`), take, 'EXEC')
  for (const id of ids.slice(0, -1)) {
    const since = story.scheduler.now
    assert.equal(admin.ask(`XACK ${KEY} g ${id}`), 1)
    assert.ok(story.scheduler.now - since < 9_000)
  }
  assert.ok(consumers.every(({ hasHeard }) => !hasHeard))
})

test('a delayed ack fails if its leader is cut off meanwhile', () => {
  const { story, leader, consumers, deliver, rejoin } = beginThree('ack cut off')
  deliver(0)
  rejoin(0)
  deliver(1)
  story.pass(5)
  story.cluster.network.filters.push((from, to, envelope) =>
    from === leader || to === leader ? null : envelope,
  )
  assert.match(String(consumers[1].hear()), /^-INDOUBT/)
})

test('a read behind a delayed ack ends its wait, and sees it', () => {
  const { story, consumers, deliver, rejoin } = beginThree('read behind')
  deliver(0)
  rejoin(0)
  deliver(1)
  const since = story.scheduler.now
  consumers[1].send(`XPENDING ${KEY} g`)
  assert.deepEqual([consumers[1].hear(), consumers[1].hear()[0]], [1, 0])
  assert.ok(story.scheduler.now - since < 9_000)
})

test('one entry delivers a message to fifty groups', () => {
  const { story, connect, admin, entriesOf } = begin('fifty groups')
  const readers = Array.from({ length: 50 }, (_, i) => {
    admin.ask(`XGROUP CREATE ${KEY} g${i} $`)
    return connect().send(read(`g${i}`))
  })
  story.pass(50)
  const entries = entriesOf(() => {
    const id = admin.ask(`XADD ${KEY} * f v`)
    for (const reader of readers) assert.ok(reader.hear().flat(9).includes(id))
  })
  assert.equal(entries, 1)
})

test('a wait that times out writes nothing, and the idle time counts from its beginning', () => {
  const { story, connect, admin, entriesOf } = begin('idle time')
  story.pass(600)
  const entries = entriesOf(() => {
    assert.equal(connect().ask(read('g', 'c', 200)), null)
    assert.equal(connect().ask(`BLPOP {${KEY}}list 0.1`), null)
  })
  assert.equal(entries, 0)
  const idleIn = ([fields]) => fields[fields.indexOf('idle') + 1]
  const idle = idleIn(admin.ask(`XINFO CONSUMERS ${KEY} g`))
  assert.ok(idle >= 299 && idle < 330, `${idle} ms`)
  // Every replica runs a script, so it must not see what only the leader knows.
  const script = "return redis.call('XINFO', 'CONSUMERS', KEYS[1], 'g')"
  assert.ok(idleIn(admin.ask(['EVAL', script, '1', KEY])) >= 900)
  for (let i = 0; i < 20; i += 1) connect().ask(read('g', 'c', 200))
  assert.ok(idleIn(admin.ask(['EVAL', script, '1', KEY])) < 1_250)
})

test('CONSUMERTTL counts from a wait that wrote nothing', () => {
  const { story, connect, admin, entriesOf } = begin('consumer ttl', 'CONSUMERTTL 3000')
  story.pass(850)
  assert.equal(
    entriesOf(() => connect().ask(read('g', 'c', 1))),
    0,
  )
  story.pass(2_950)
  assert.equal(admin.ask(`XINFO CONSUMERS ${KEY} g`).length, 1)
  story.pass(1_500)
  assert.equal(admin.ask(`XINFO CONSUMERS ${KEY} g`).length, 0)
})

test('a leader that is cut off does not claim that there was nothing', () => {
  for (const command of [read('g', 'c', 20), `BLPOP {${KEY}}list 0.02`]) {
    const { story, leader, connect } = begin('cut off')
    story.cluster.network.filters.push((from, to, envelope) =>
      from === leader || to === leader ? null : envelope,
    )
    assert.match(String(connect().ask(command)), /^-/)
  }
})

test('a read sees the writes before it in its pipeline', () => {
  const { admin } = begin('own writes')
  admin.pipeline(`XGROUP DELCONSUMER ${KEY} g c`, read('g', 'c', 10))
  assert.equal(admin.ask(`XINFO CONSUMERS ${KEY} g`).length, 1)
})
