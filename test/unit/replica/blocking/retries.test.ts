// Retries on a real machine: when a command that waits is proposed again, after which command, and how often.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { Wait } from '../../../../src/base/wait.ts'
import { ReplyClient } from '../client.ts'
import { Rig } from './retries-rig.ts'

test('BLPOP is proposed right after the push, for as many waiters as there are elements', () => {
  const rig = new Rig()
  for (let i = 0; i < 3; i += 1) rig.say('BLPOP', 'l', '0')
  rig.apply()
  rig.say('RPUSH', 'l', 'a', 'b')
  rig.say('LLEN', 'l')
  rig.apply()
  assert.deepEqual(rig.entries[1], ['RPUSH l a b', '~BLPOP l 0', '~BLPOP l 0', 'LLEN l'])
  assert.deepEqual(rig.client.heard.slice(0, 3), ['4=2', '1=["l","a"]', '2=["l","b"]'])
  rig.settle()
  assert.equal(rig.entries.length, 2)
  assert.equal(rig.waiters.count, 1)
})

test('the first XREADGROUP that waits is proposed right after the XADD', () => {
  const rig = new Rig()
  rig.say('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')
  rig.apply()
  for (const name of ['a', 'b'])
    rig.say('XREADGROUP', 'GROUP', 'g', name, 'BLOCK', '0', 'STREAMS', 's', '>')
  rig.apply()
  rig.say('XADD', 's', '1-1', 'f', 'v')
  rig.say('XLEN', 's')
  rig.apply()
  assert.deepEqual(rig.entries[2], [
    'XADD s 1-1 f v',
    '~XREADGROUP GROUP g a BLOCK 0 STREAMS s >',
    'XLEN s',
  ])
  assert.equal(rig.client.heard.at(1), '4="1-1"')
  assert.equal(rig.client.heard.at(2), '2=["s",[["1-1",["f","v"]]]]')
  rig.settle()
  assert.equal(rig.waiters.count, 1, 'b waits on')
  rig.say('XADD', 's', '1-1', 'f', 'v')
  rig.settle()
  assert.equal(rig.waiters.count, 1, 'a refused XADD serves nobody')
  rig.say('XADD', 's', '1-2', 'f', 'v')
  rig.apply()
  assert.match(rig.client.heard.at(-1) ?? '', /^3=.*1-2/)
})

test('a BLMOVE that is served feeds the next waiter in the same entry', () => {
  const rig = new Rig()
  rig.say('BLPOP', 'c', '0')
  rig.say('BLMOVE', 'b', 'c', 'LEFT', 'LEFT', '0')
  rig.say('BLMOVE', 'a', 'b', 'LEFT', 'LEFT', '0')
  rig.apply()
  rig.say('RPUSH', 'a', 'x')
  rig.apply()
  assert.deepEqual(rig.entries[1], [
    'RPUSH a x',
    '~BLMOVE a b LEFT LEFT 0',
    '~BLMOVE b c LEFT LEFT 0',
    '~BLPOP c 0',
  ])
  assert.deepEqual(rig.client.heard, ['4=1', '3="x"', '2="x"', '1=["c","x"]'])
  assert.equal(rig.waiters.count, 0)
})

test('moves in a circle end', () => {
  const rig = new Rig()
  rig.say('BLMOVE', 'l', 'l', 'LEFT', 'RIGHT', '0')
  rig.say('BLMOVE', 'l', 'l', 'LEFT', 'RIGHT', '0')
  rig.apply()
  rig.say('RPUSH', 'l', 'x')
  rig.settle()
  assert.deepEqual(rig.client.heard, ['3=1', '1="x"', '2="x"'])
})

test('a command that begins to wait while the push is in flight is served once the push is applied', () => {
  const rig = new Rig()
  rig.say('BLPOP', 'l', '0')
  rig.say('BLPOP', 'l', '0')
  rig.say('RPUSH', 'l', 'a')
  rig.settle()
  assert.deepEqual(rig.entries, [['BLPOP l 0', 'BLPOP l 0', 'RPUSH l a'], ['~BLPOP l 0']])
  assert.deepEqual(rig.client.heard, ['3=1', '1=["l","a"]'])
})

test('a command that saw the change is not tried again', () => {
  const rig = new Rig()
  rig.say('RPUSH', 'l', 'a')
  rig.say('LPOP', 'l')
  rig.say('BLPOP', 'l', '0')
  rig.settle()
  assert.equal(rig.entries.length, 1)
  assert.equal(rig.waiters.count, 1)
})

test('a waiter that cannot be served does not block those after it', () => {
  const rig = new Rig()
  rig.say('BLMOVEM', 'l', 'm', 'LEFT', 'LEFT', '0', 'EXACTLY', '3', 'OBO')
  rig.say('BLMOVEM', 'l', 'm', 'LEFT', 'LEFT', '0', 'EXACTLY', '3', 'OBO')
  rig.say('BLPOP', 'l', '0')
  rig.apply()
  rig.say('RPUSH', 'l', 'a')
  rig.settle()
  assert.deepEqual(rig.client.heard, ['4=1', '3=["l","a"]'])
  rig.say('RPUSH', 'l', 'a', 'b')
  rig.say('RPUSH', 'l', 'c')
  rig.settle()
  assert.deepEqual(rig.client.heard.slice(2), ['5=2', '6=3', '1=["c","b","a"]'])
  assert.equal(rig.waiters.count, 1)
})

test('a refused push serves no waiter, and all wait on', () => {
  const rig = new Rig()
  rig.say('BLPOP', 'l', '0')
  rig.apply()
  rig.say('XADD', 'l', '1-1', 'f', 'v')
  rig.say('RPUSH', 'l', 'a')
  rig.settle()
  assert.equal(rig.waiters.count, 1)
  assert.equal(rig.client.heard.length, 2)
  rig.say('DEL', 'l')
  rig.say('RPUSH', 'l', 'a')
  rig.settle()
  assert.equal(rig.client.heard.at(-1), '1=["l","a"]')
})

test('a few elements cause a few proposals, however many wait', () => {
  const rig = new Rig()
  for (let i = 0; i < 500; i += 1) rig.say('BLPOP', 'l', '0')
  // Pushed behind them in their own entry: nobody could go along.
  rig.say('RPUSH', 'l', 'a', 'b', 'c')
  rig.settle()
  assert.equal(rig.entries.length, 2)
  assert.equal(rig.entries[1]?.length, 3)
  assert.equal(rig.waiters.count, 497)
})

test('a reader of a group is tried while there are new entries, and when the group is gone', () => {
  const rig = new Rig()
  rig.say('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')
  rig.say('XREADGROUP', 'GROUP', 'g', 'a', 'BLOCK', '0', 'STREAMS', 's', '>')
  rig.say('XREADGROUP', 'GROUP', 'g', 'b', 'BLOCK', '0', 'STREAMS', 's', '>')
  rig.apply()
  rig.say('XADD', 's', '1-1', 'f', 'v')
  rig.settle()
  assert.equal(rig.entries[1]?.length, 2)
  assert.equal(rig.entries.length, 2, 'the other has no part in it')
  assert.equal(rig.waiters.count, 1)
  rig.say('DEL', 's')
  rig.settle()
  assert.match(String(rig.client.heard.at(-1)), /NOGROUP/)
})

test('a waiter that leaves before the batch is sealed takes nothing', () => {
  const rig = new Rig()
  const gone = new ReplyClient()
  const argv = Argv.of('BLPOP', 'l', '0')
  const wait = new Wait(['l'], 0, 'list')
  const producer = (sequence: number) => ({ id: 'p', epoch: 1, sequence })
  rig.waiters.add(gone, 1, wait, { argv, producer: producer(1) })
  rig.waiters.add(rig.client, 2, wait, { argv, producer: producer(2) })
  rig.waiters.add(gone, 3, wait, { argv, producer: null })
  rig.say('RPUSH', 'l', 'a', 'b', 'c')
  rig.say('RPUSH', 'm', 'd')
  gone.closed = true
  rig.waiters.forget(gone)
  rig.settle()
  assert.deepEqual(rig.entries[0], ['RPUSH l a b c', '~BLPOP l 0', 'RPUSH m d'])
  assert.deepEqual(gone.heard, [])
  assert.deepEqual(rig.client.heard, ['1=3', '2=["l","a"]', '2=1'])
  assert.equal(rig.machine.blocking.servable('l', 'list', 0), 2)
})

test('a waiter keeps the sequence of its producer: the same request again takes nothing more', () => {
  const rig = new Rig()
  const argv = Argv.of('BLPOP', 'l', '0')
  const producer = { id: 'p', epoch: 3, sequence: 7 }
  rig.waiters.add(rig.client, 1, new Wait(['l'], 0, 'list'), { argv, producer })
  rig.say('RPUSH', 'l', 'a', 'b')
  rig.settle()
  rig.buffer.add(rig.client, 9, argv, producer)
  rig.settle()
  assert.deepEqual(rig.client.heard, ['1=2', '1=["l","a"]', '9=["l","a"]'])
  assert.equal(rig.machine.blocking.servable('l', 'list', 0), 1)
})

test('a batch with a waiter is held back for one turn, even if more waiters join it', () => {
  const rig = new Rig()
  rig.say('BLPOP', 'l', '0')
  rig.say('BLPOP', 'l', '0')
  assert.equal(rig.retries.maySeal(), true)
  rig.apply()
  rig.say('RPUSH', 'l', 'a')
  assert.equal(rig.retries.maySeal(), false)
  rig.say('RPUSH', 'l', 'b')
  assert.equal(rig.retries.maySeal(), true)
  rig.apply()
  assert.equal(rig.retries.maySeal(), true)
})
