// Waiters: first come first served, each answered exactly once, by whatever ends its reason.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { Wait } from '../../../../src/base/wait.ts'
import { Waiters } from '../../../../src/replica/blocking/waiters.ts'
import { Client } from '../client.ts'

function fakeClock() {
  const timers: { at: number; callback: () => void; live: boolean }[] = []
  let time = 0
  const clock: Clock = {
    now: () => time,
    monotonic: () => time,
    soon: callback => callback(),
    after: (delay, callback) => {
      const timer = { at: time + delay, callback, live: true }
      timers.push(timer)
      return {
        cancel() {
          timer.live = false
        },
      }
    },
  }
  const advance = (ms: number): void => {
    time += ms
    for (const timer of timers) {
      if (!timer.live || timer.at > time) continue
      timer.live = false
      timer.callback()
    }
  }
  return { clock, advance }
}

const query = { run: () => new Wait(['k'], 0) }
const write = { argv: Argv.of('XREADGROUP'), producer: null }

const none = (): void => {}

const waitingOn = (table: Waiters<string>, key: string) =>
  table.all().filter(({ keys }) => keys.includes(key))

test('thousands of waits that end at once are told a thousand at a time, and are not served any more', () => {
  const { clock, advance } = fakeClock()
  const pauses: (() => void)[] = []
  const table = new Waiters<string>({ ...clock, soon: each => pauses.push(each) }, none)
  const clients = Array.from({ length: 2_500 }, () => new Client())
  for (const client of clients) table.add(client, 1, new Wait(['k'], 50), write)
  const told = () => clients.filter(({ heard }) => heard.length === 1).length
  advance(50)
  assert.equal(table.count, 0)
  assert.deepEqual([told(), pauses.length], [1_000, 1])
  pauses.pop()?.()
  assert.deepEqual([told(), pauses.length], [2_000, 1])
  pauses.pop()?.()
  pauses.pop()?.()
  assert.deepEqual([told(), pauses.length], [2_500, 0])
  assert.deepEqual(clients.at(-1)?.heard, ['1!timeout'])
})

test('a wait ends by its timeout, once', () => {
  const { clock, advance } = fakeClock()
  const table = new Waiters<string>(clock, none)
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 50), query)
  advance(49)
  assert.deepEqual(client.heard, [])
  advance(1)
  advance(100)
  assert.deepEqual(client.heard, ['1!timeout'])
  assert.equal(table.count, 0)
})

test('a wait lasts its whole timeout although its timer is early', () => {
  const { clock, advance } = fakeClock()
  const after = (delay, callback) => clock.after(Math.max(1, delay - 1), callback)
  const table = new Waiters<string>({ ...clock, after }, none)
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 50), query)
  advance(49)
  assert.deepEqual(client.heard, [])
  advance(1)
  assert.deepEqual(client.heard, ['1!timeout'])
})

test('a write that times out while in flight is answered by what applying it says', () => {
  const { clock, advance } = fakeClock()
  const table = new Waiters<string>(clock, none)
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 50), write)
  table.add(client, 2, new Wait(['k'], 50), write)
  const [first, second] = waitingOn(table, 'k')
  assert.ok(first && second)
  first.proposed()
  second.proposed()
  advance(60)
  assert.deepEqual(client.heard, [])
  first.answer(1, 'entry')
  second.stillWaits(new Wait(['k'], 50))
  assert.deepEqual(client.heard, ['1=entry', '2!timeout'])
})

test('a client that is gone is not answered, and its waits leave their queues', () => {
  const table = new Waiters<string>(fakeClock().clock, none)
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 0), query)
  table.forget(client)
  client.closed = true
  table.add(client, 2, new Wait(['k'], 0), query)
  assert.equal(table.count, 0)
  assert.equal(waitingOn(table, 'k').length, 0)
})

test('when leadership is lost waits end, but a write in flight is answered by its proposal', () => {
  const table = new Waiters<string>(fakeClock().clock, none)
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 0), query)
  table.add(client, 2, new Wait(['k'], 0), write)
  const waiting = waitingOn(table, 'k')[1]
  assert.ok(waiting)
  waiting.proposed()
  table.add(client, 3, new Wait(['k'], 0), query, true)
  table.failLed()
  table.leaderKnown(false)
  assert.deepEqual(client.heard, ['1!unblocked'])
  waiting.fail(2, 'in-doubt')
  assert.deepEqual(client.heard, ['1!unblocked', '2!in-doubt'])
  table.failAll()
  assert.equal(client.heard.at(-1), '3!unblocked', 'any copy could answer it while there was one')
})

test('a write that time may serve is proposed when its time has come, even if the wall clock jumps', () => {
  let time = 0
  let wall = 0
  const timers: { at: number; callback: () => void; live: boolean }[] = []
  const clock: Clock = {
    now: () => wall,
    monotonic: () => time,
    soon: callback => callback(),
    after: (delay, callback) => {
      const timer = { at: time + delay, callback, live: true }
      timers.push(timer)
      return {
        cancel() {
          timer.live = false
        },
      }
    },
  }
  const pass = (ms: number): void => {
    for (let i = 0; i < ms; i += 1) {
      time += 1
      wall += 1
      for (const timer of [...timers]) {
        if (!timer.live || timer.at > time) continue
        timer.live = false
        timer.callback()
      }
    }
  }
  const proposed: number[] = []
  const table = new Waiters<string>(clock, waiter => {
    waiter.proposed()
    proposed.push(waiter.tag)
  })
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 0, '', 300), write)
  table.add(client, 2, new Wait(['k'], 0), write)
  pass(299)
  assert.deepEqual(proposed, [])
  pass(1)
  assert.deepEqual(proposed, [1])
  const [waiter] = waitingOn(table, 'k')
  waiter?.stillWaits(new Wait(['k'], 0, '', 5000))
  wall += 4600
  pass(1001)
  assert.deepEqual(proposed, [1, 1], 'the wall clock went on without it')
  waiter?.stillWaits(new Wait(['k'], 0, '', wall + 100))
  waiter?.answer(1, 'entries')
  pass(200)
  assert.deepEqual(proposed, [1, 1], 'answered waiters have no alarm')
  assert.equal(table.count, 1)
})

test('a wait of many days ends after as many, and not before', () => {
  const { clock, advance } = fakeClock()
  const longest = 0x7fff_ffff
  const short: Clock = {
    ...clock,
    after: (delay, callback) => {
      assert.ok(delay <= longest)
      return clock.after(delay, callback)
    },
  }
  const table = new Waiters<string>(short, none)
  const client = new Client()
  table.add(client, 1, new Wait(['k'], 2 * longest + 5), write)
  for (const step of [longest, longest, 4]) advance(step)
  assert.deepEqual(client.heard, [])
  advance(1)
  assert.deepEqual(client.heard, ['1!timeout'])
})

test('keys with waiters are counted once, and so are those with waits that end with the key', () => {
  const { clock } = fakeClock()
  const waiters = new Waiters<string>(clock, none)
  const client = new Client()
  waiters.add(client, 1, new Wait(['l', 'm'], 0, 'list'), write)
  waiters.add(client, 2, new Wait(['l'], 0, 'list'), write)
  waiters.add(client, 3, new Wait(['s'], 0), query)
  assert.deepEqual(
    waiters.keys(queue => queue !== 'list'),
    { all: 3, onNoKey: 0 },
  )
  waiters.add(client, 4, new Wait(['l'], 0), write)
  assert.deepEqual(
    waiters.keys(queue => queue !== 'list'),
    { all: 3, onNoKey: 1 },
  )
  waiters.forget(client)
  assert.deepEqual(
    waiters.keys(queue => queue !== 'list'),
    { all: 0, onNoKey: 0 },
  )
})
