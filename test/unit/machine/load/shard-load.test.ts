// A shard's part in a load.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UNDO_LEVEL } from '../../../../src/base/level.ts'
import { ALL_SLOTS } from '../../../../src/machine/slot-states.ts'
import { plain, snapshotBytes } from '../run.ts'
import { rangesOfTags, wire } from '../shard.ts'
import { addKey, type Fill, LoadingShard } from './loading-shard.ts'

function serving(): LoadingShard {
  const shard = new LoadingShard()
  shard.begin()
  shard.put(frames => frames.serve(true))
  return shard
}

test('only the next PUT of the newest attempt is applied', () => {
  const shard = serving()
  const count: Fill = frames => frames.write(0, ['INCR', 'n'])
  assert.deepEqual(shard.put(count), [2, 0])
  assert.deepEqual(shard.put(count, { number: 2 }), [2, -1])
  assert.deepEqual(shard.put(count, { number: 4 }), [2, -1])
  assert.match(`${shard.put(count, { attempt: 2, number: 1 })}`, /^!TRYAGAIN/)
  shard.put(frames => {
    frames.offset('s', { replid: 'r', offset: 9, database: 3 })
    frames.key(0, Buffer.from('half'), 'list', 0, 'fail')
  })
  assert.equal(shard.begin({ attempt: 2 }), '+OK')
  assert.match(`${shard.begin({ attempt: 1 })}`, /out of turn/)
  assert.match(`${shard.put(count, { attempt: 1, number: 1 })}`, /another process has taken over/)
  shard.restart()
  assert.deepEqual(
    shard.put(frames => addKey(frames, 'whole', 'list', ['x'])),
    [1, 0],
  )
  assert.deepEqual([shard.run('GET', 'n'), shard.run('DBSIZE')], ['1', 2])
  assert.deepEqual(
    [...shard.machine.load.state.positions],
    [['s', { replid: 'r', offset: 9, database: 3 }]],
  )
})

test('an exclusive load refuses clients from its very command on, and an abort empties all databases', () => {
  const shard = new LoadingShard()
  assert.equal(shard.begin(), '+OK')
  assert.match(`${shard.run('GET', 'a')} ${shard.run('SET', 'a', 1)}`, /^!LOADING.* !LOADING/)
  shard.put(frames => {
    frames.write(3, ['SET', 'a', '1'])
    frames.serve(true)
  })
  shard.database = 3
  assert.equal(shard.run('GET', 'a'), '1')
  for (const words of [['DEL', 'a'], ['FLUSHALL'], ['SWAPDB', 0, 3]])
    assert.match(`${shard.apply([wire(words)]).map(plain)}`, /^!READONLY/)
  assert.equal(shard.take({ kind: 'abort', load: 1 }), '+OK')
  assert.deepEqual([shard.machine.size, shard.run('SET', 'b', 1)], [0, '+OK'])
  assert.match(
    `${shard.take({ kind: 'abort', load: 1 })} ${shard.begin({ attempt: 2 })}`,
    /turn.*turn/,
  )
  assert.equal(shard.machine.size, 1)
})

test('the end lets the commands run again that have waited since before the load', () => {
  const shard = new LoadingShard()
  const { touched } = shard.machine.keyspace.shared
  shard.begin()
  shard.put(frames => addKey(frames, 'jobs', 'list', ['x']))
  touched.take()
  shard.take({ kind: 'end', load: 1 })
  assert.equal(touched.take(), 'all')
})

test('a shard with keys refuses an exclusive load, serves on, and keeps them at the abort', () => {
  const shard = new LoadingShard()
  shard.run('SET', 'a', 1)
  shard.begin()
  assert.match(`${shard.write('SET b 1')}`, /broken: it is not empty: it has 1 key$/)
  assert.equal(shard.run('INCR', 'a'), 2)
  shard.take({ kind: 'abort', load: 1 })
  assert.equal(shard.run('GET', 'a'), '2')
})

test('no key or field expires and no alarm rings until the end', () => {
  const shard = serving()
  shard.put(frames => {
    addKey(frames, 'lock', 'string', ['mine'], 5)
    addKey(frames, 'fields', 'expiring-hash', ['f', 'v', '5'])
  })
  shard.write('SET set 1 PXAT 6', 'SET set 2 KEEPTTL', 'RPUSH list x', 'PEXPIREAT list 7')
  shard.write('HSET hash f 1', 'HPEXPIREAT hash 8 FIELDS 1 f', 'HINCRBY hash f 1')
  shard.write('MSETEX 1 many 1 PXAT 9', 'XADD jobs DELAY 10 * f v')
  shard.now += 60_000
  shard.restart()
  const { machine } = shard
  assert.deepEqual([machine.leaderTask(shard.now), machine.alarms.next], [null, Infinity])
  assert.deepEqual(
    [
      ['GET', 'set'],
      ['HGET', 'hash', 'f'],
      ['HPTTL', 'fields', 'FIELDS', 1, 'f'],
      ['TTL', 'lock'],
    ].map(words => plain(shard.reply(words[0] as string, words[1] as string, ...words.slice(2)))),
    ['2', '2', [0], 0],
  )
  assert.equal((shard.run('KEYS', '*') as string[]).filter(key => !key.includes('jobs')).length, 6)
  shard.write(`PEXPIREAT lock ${shard.now + 1000}`)
  shard.take({ kind: 'end', load: 1 })
  assert.ok(machine.alarms.next <= shard.now)
  shard.tidy()
  assert.deepEqual(
    (shard.run('KEYS', '*') as string[]).filter(key => !key.includes('jobs')),
    ['lock'],
  )
})

test('a snapshot has the open key, with its hash key and half an element', () => {
  const [here, there] = [serving(), serving()]
  for (const shard of [here, there]) {
    shard.put(frames => {
      frames.key(0, Buffer.from('h'), 'hash', 0, 'fail')
      for (let i = 0; i < 2001; i += 1) frames.word(Buffer.from(`w${i}`))
    })
    if (shard === there) shard.restart()
    shard.put(frames => {
      frames.word(Buffer.from('last'))
      frames.endKey()
    })
    assert.equal(shard.run('HGET', 'h', 'w2000'), 'last')
  }
  assert.deepEqual(snapshotBytes(there.machine), snapshotBytes(here.machine))
})

test('a flaw names its cause and breaks the load for good', () => {
  const command =
    (line: string, database = 0): Fill =>
    frames =>
      frames.write(database, line.split(' '))
  const cases: readonly (readonly [Fill | Buffer, RegExp])[] = [
    [Buffer.from([1, 9, 0, 0, 0]), /cut short/],
    [Buffer.from([99, 0, 0, 0, 0]), /type 99 is unknown/],
    [frames => frames.endKey(), /has no KEY$/],
    [frames => addKey(frames, '{a}', 'set', ['x', 'x']), /key "{a}": word 2 is repeated/],
    [frames => addKey(frames, '{a}', 'hash', ['f']), /empty or incomplete/],
    [frames => addKey(frames, '{a}', 'string', ['x', 'y']), /one word/],
    [frames => addKey(frames, '{a}', 'stream', ['x']), /a stream has no WORDS/],
    [frames => addKey(frames, '{a}old', 'list', ['x']), /exists already/],
    [frames => addKey(frames, '{z}', 'list', ['x']), /belongs to another shard/],
    [frames => addKey(frames, 'k'.repeat(70_000), 'list', ['x']), /a key has more than/],
    [command('SET {a} 1', 1), /has no database 1/],
    [command('RENAME {a}old {b}'), /different slots/],
    [command('LPUSH {a}old x'), /key "{a}old": LPUSH failed: WRONGTYPE/],
    [command('BLPOP {a} 0'), /may wait/],
    [command('EVAL return 0'), /no write/],
    [command('slotcast.bury {a}old'), /unknown command/],
  ]
  for (const [frames, flaw] of cases) {
    const shard = new LoadingShard()
    shard.must({ kind: 'own', ranges: rangesOfTags(['a', 'b']) })
    shard.begin({ hasSlots: true })
    shard.write('SET {a}old 1')
    assert.match(`${shard.put(frames)}`, flaw)
    shard.restart()
    shard.begin({ attempt: 2 })
    assert.match(`${shard.write('SET {a} 1')}`, flaw)
  }
})

test('CLEAR removes the keys of some slots in steps', () => {
  const shard = serving()
  shard.write('SET {b} 1', ...Array.from({ length: 700 }, (_, i) => `SET {a}${i} 1`))
  const clear: Fill = frames => frames.clear({ ranges: rangesOfTags(['a']), database: null })
  assert.deepEqual(
    [1, 2, 3].map(() => shard.put(clear)),
    [
      [3, 500],
      [4, 200],
      [5, 0],
    ],
  )
  assert.deepEqual(shard.run('KEYS', '*'), ['{b}'])
})

test('an XADD of a load may have IDMP and an ID, and clients then meet its record', () => {
  const shard = serving()
  assert.deepEqual(shard.write('XADD s IDMP p i 999-1 f v', 'XADD s IDMP p i 999-2 f v'), [2, 0])
  shard.take({ kind: 'end', load: 1 })
  shard.restart()
  assert.equal(shard.run('XADD', 's', 'IDMP', 'p', 'i', '*', 'f', 'v'), '999-1')
  assert.match(`${shard.run('XADD', 's', 'IDMP', 'p', 'j', '999-9', 'f', 'v')}`, /auto-generated/)
  assert.equal(shard.run('XLEN', 's'), 2)
})

test('a recovery ends a load, and below version 8 a step is an unknown command', () => {
  const shard = serving()
  shard.must({ kind: 'reset', move: 0, ranges: ALL_SLOTS })
  assert.deepEqual([shard.run('SET', 'a', 1), shard.machine.load.state.id], ['+OK', 0])
  assert.match(`${new LoadingShard(UNDO_LEVEL).begin()}`, /unknown command 'SLOTCAST.LOAD'/)
})
