// XADDMANY at the broker: its replies, its order, and how it counts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { clientErrorOf } from '../../../src/base/errors.ts'
import { BATCH_LEVEL } from '../../../src/base/level.ts'
import { partitionKeyOf } from '../../../src/base/partitions.ts'
import { plain } from '../machine/run.ts'
import { Rig } from './rig.ts'

function node(level = BATCH_LEVEL) {
  const rig = new Rig({ mode: 'standalone', level })
  const as = client => {
    const say = (line, sequence = 0) => {
      const mark = sequence === 0 ? null : { id: 'p', epoch: 1, sequence }
      rig.broker.execute(client.session, Argv.from(line.split(' ')), 0, mark)
      return plain(client.answers.at(-1).reply)
    }
    return say
  }
  const say = as(rig.client())
  const user = rules => {
    say(`ACL SETUSER u on >s ${rules}`)
    const client = rig.client()
    client.await('AUTH', 'u', 's')
    return as(client)
  }
  const values = (key = 's') => say(`XRANGE ${key} - +`).map(([, fields]) => fields.join(' '))
  return { rig, say, user, values, ms: rig.clock.now() }
}

const entries = count => Array.from({ length: count }, (_, i) => `1 n ${i}`).join(' ')

test('a batch is stored in order, and its reply is one run', () => {
  const { say, values, ms } = node()
  assert.deepEqual(say('XADDMANY s 3 * 1 a 1 2 a 2 b 3 1 AFTER *'), [3, `${ms}-0`])
  assert.deepEqual(values(), ['a 1', 'a 2 b 3', 'AFTER *'])
  assert.deepEqual(say(`XADDMANY s 1000 MAXLEN 2 * ${entries(1000)}`), [1000, `${ms}-3`])
  assert.deepEqual(values(), ['n 998', 'n 999'])
})

test('a duplicate or a failed entry interrupts the run, and no other entry', () => {
  const { say, values, ms } = node()
  say('LPUSH {s}:id:list x')
  const jobs = ['a', 'b', 'a', 'list', 'c', 'd'].map(id => `1 id ${id}`).join(' ')
  const reply = say(`XADDMANY s 6 JOB 60000 * ${jobs}`)
  assert.match(reply.splice(5, 1)[0], /^!WRONGTYPE/)
  assert.deepEqual(reply, [2, [`${ms}-0`, 0], 1, [`${ms}-0`, 1], 1, 2, [`${ms}-2`, 0]])
  assert.deepEqual(values(), ['id a', 'id b', 'id c', 'id d'])
  assert.equal(say('GET {s}:id:d'), `${ms}-3`)
})

test('a run ends where a client could not count exactly', () => {
  const { say } = node()
  const last = 2n ** 64n - 1n
  say(`XADD s 99999999999999-${last - 1n} a 1`)
  const ids = [`99999999999999-${last}`, '100000000000000-0']
  assert.deepEqual(say(`XADDMANY s 3 * ${entries(3)}`), [1, ids[0], 2, ids[1]])
  say(`XADD q 99999999999999-${last - 1n} a 1`)
  const reply = say('XADDMANY q 3 JOB 5 * 1 id a 1 id b 1 id c')
  assert.deepEqual(reply, [1, [ids[0], 0], 2, [ids[1], 0]])
})

test('a batch that is malformed or over its limit names the cause, and adds nothing', () => {
  const { say } = node()
  for (const [line, cause] of [
    [`1001 * ${entries(1001)}`, /a batch has 1 to 1000 entries/],
    ['0 * 1 a 1', /a batch has 1 to 1000 entries/],
    ['x * 1 a 1', /a batch has 1 to 1000 entries/],
    ['3 * 1 a 1 1 b 2', /entry 3 of 3 must be/],
    ['2 * 1 a 1 2 b 2 c', /entry 2 of 2 must be/],
    ['2 * 1 a 1 0', /entry 2 of 2 must be/],
    ['2 * 1 a 1 -1 b 2', /entry 2 of 2 must be/],
    ['1 * 1 a 1 1 b 2', /words after its entry 1/],
    ['1 MAXLEN 5 NOMKSTREAM KEEPREF', /entry 1 of 1 must be/],
    ['1 DELAY -1 * 1 a 1', /DELAY must be between/],
    ['2 JOB 5 * 1 id a 1 ID b', /entry 2 of 2 needs a field id/],
    ['1 0-0 1 a 1', /greater than 0-0/],
    ['1 AFTER 0 * 1 a 1', /AFTER needs a sequence/],
    ['1 AFTER 1 * 1 a 1', /AFTER needs a producer mark/],
  ])
    assert.match(say(`XADDMANY s ${line}`), cause, line.slice(0, 40))
  assert.equal(say('DBSIZE'), 0)
})

test('what fails all entries alike is the reply itself', () => {
  const { say } = node()
  assert.equal(say(`XADDMANY s 2 NOMKSTREAM * ${entries(2)}`), null)
  say('SET s text')
  assert.match(say(`XADDMANY s 2 * ${entries(2)}`), /^!WRONGTYPE/)
  assert.match(node(BATCH_LEVEL - 1).say('XADDMANY s 1 * 1 a 1'), /all nodes are upgraded/)
})

test('a batch waits for the one that it follows, and is applied once', () => {
  const { rig, say, values } = node()
  const second = 'XADDMANY s 2 AFTER 1 * 1 n 2 1 n 3'
  rig.memoryFull = true
  assert.match(say('XADD s * n 1', 1), /^!OOM/)
  rig.memoryFull = false
  assert.equal(clientErrorOf(say(second, 2).slice(1)).reason, 'OUT_OF_ORDER')
  assert.match(say('XADDMANY s 1 AFTER 2 * 1 n 4', 3), /^!TRYAGAIN/)
  say('XADD s * n 1', 1)
  const reply = say(second, 2)
  assert.deepEqual(say(second.replace('AFTER 1', 'AFTER 9'), 2), reply)
  say('XADDMANY s 1 AFTER 2 * 1 n 4', 3)
  assert.deepEqual(values(), ['n 1', 'n 2', 'n 3', 'n 4'])
})

test('a batch may follow one that has failed for good, or whose reply is forgotten', () => {
  const { say, values } = node()
  say('XADD s 5-0 n 0')
  assert.match(say('XADD s 1-0 n 1', 1), /equal or smaller/)
  say('XADDMANY s 1 AFTER 1 * 1 n 2', 2)
  for (let sequence = 3; sequence < 1_100; sequence += 1) say('INCR other', sequence)
  say('XADDMANY s 1 AFTER 2 * 1 n 3', 1_100)
  assert.deepEqual(values(), ['n 0', 'n 2', 'n 3'])
})

test('a batch does not overtake one that has missed its partition', () => {
  const { say, values } = node()
  const partition = partitionKeyOf({ queue: 'q', index: 0, count: 2 })
  for (const [i, key] of [partition, 's'].entries()) {
    assert.equal(say(`XADD ${key} NOMKSTREAM * n 1`, 10 * i + 1), null)
    say(`XGROUP CREATE ${key} workers 0 MKSTREAM`)
    say(`XADDMANY ${key} 1 AFTER ${10 * i + 1} NOMKSTREAM * 1 n 2`, 10 * i + 2)
  }
  assert.equal(say(`XADDMANY ${partition} 1 AFTER 2 NOMKSTREAM * 1 n 3`, 3), null)
  assert.deepEqual([values(partition), values('s')], [[], ['n 2']])
  say(`XADDMANY ${partition} 3 NOMKSTREAM * 1 n 1 1 n 2 1 n 3`, 4)
  assert.deepEqual(values(partition), ['n 1', 'n 2', 'n 3'])
})

test('a batch needs the rights of its XADD, and no other', () => {
  const { say, user } = node()
  const ask = user('~s ~{s}* +xadd')
  assert.equal(ask(`XADDMANY s 2 * ${entries(2)}`)[0], 2)
  assert.match(ask('XADDMANY other 1 * 1 a 1'), /^!NOPERM/)
  assert.match(ask('XADDMANY s 1 ACK other g 1-0 * 1 a 1'), /^!NOPERM/)
  say('ACL SETUSER u -xadd +xaddmany')
  assert.match(ask('XADDMANY s 1 * 1 a 1'), /^!NOPERM .* 'xadd' command/)
})

test('a batch above a quota passes whole, and delays the next command by its entries', () => {
  const { say, user, values } = node()
  const ask = user('~* +@all')
  say('ACL QUOTA u commands 100')
  assert.equal(ask(`XADDMANY s 300 * ${entries(300)}`)[0], 300)
  assert.match(ask('XADD s * a 1'), /^!TRYAGAIN the quota .* in 20\d\d ms/)
  assert.equal(values().length, 300)
})

test('a batch that is refused or repeated counts as one command', () => {
  const { rig, say, user } = node()
  const ask = user('~* +@all')
  const batch = `XADDMANY s 300 * ${entries(300)}`
  const reply = ask(batch, 1)
  say('ACL QUOTA u commands 100')
  assert.deepEqual(ask(batch, 1), reply)
  rig.memoryFull = true
  assert.match(ask(batch, 2), /^!OOM/)
  assert.equal(ask('XLEN s'), 300)
})

test('statistics count a batch as its XADDs', () => {
  const { say } = node()
  say('XADD s * a 1')
  say(`XADDMANY s 40 * ${entries(40)}`)
  assert.match(say('INFO commandstats'), /cmdstat_xadd:calls=41,/)
  assert.match(say('INFO stats'), /total_commands_processed:43\b/)
})
