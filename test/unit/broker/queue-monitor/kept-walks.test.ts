// The later pages of a long list of queues do not walk all keys again.

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { LEVELS } from '../../../../src/base/level.ts'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { walkLimits } from '../../../../src/broker/queue-monitor/kept-walks.ts'
import { QueueRig } from './rig.ts'

const NAMES = Array.from({ length: 100 }, (_, n) => `q${100 + n}`)

function filled(t: TestContext, keysMax = 1_000) {
  t.mock.property(walkLimits, 'keysMin', 10)
  t.mock.property(walkLimits, 'keysMax', keysMax)
  const rig = new QueueRig(LEVELS.max)
  for (const [n, name] of NAMES.entries())
    rig.run(`XJOB DEFINE ${name} {}`, ...Array(1 + (n % 3)).fill(`XADD ${name} * data 1`))
  rig.queues()
  const opened = t.mock.method(rig.shard().machine.keyspace.store, 'openAt')
  return { rig, walks: () => Math.floor(opened.mock.callCount() / NAMES.length) }
}

function listed(rig: QueueRig, options: string, afterPage = (_: number) => {}): string[] {
  const keys: string[] = []
  for (let [after, n] = ['', 1]; ; n += 1) {
    const { queues, next } = rig.queues(`COUNT 5 ${options} ${after}`.replace(/ +/g, ' '))
    keys.push(...queues.map(({ key }) => key))
    if (next === null) return keys
    after = `AFTER ${next}`
    afterPage(n)
  }
}

for (const options of ['SORT name', 'SORT length', 'TYPE jobs SORT waiting'])
  for (const keysMax of [1_000, 40])
    test(`pages with ${options} are those of one large page, if a walk keeps ${keysMax} keys`, t => {
      const { rig, walks } = filled(t, keysMax)
      const keys = listed(rig, options)
      assert.ok(walks() <= 2 + Math.ceil(NAMES.length / keysMax), `${walks()} walks`)
      assert.deepEqual(
        keys,
        rig.queues(`COUNT 500 ${options}`).queues.map(({ key }) => key),
      )
      assert.equal(keys.length, NAMES.length)
    })

test('a listing leaves out what was deleted meanwhile, and goes on behind it', t => {
  const { rig } = filled(t, 40)
  const gone = NAMES.slice(10, 60)
  const keys = listed(rig, '', n => n === 2 && rig.run(...gone.map(name => `DEL ${name}`)))
  assert.deepEqual(
    keys,
    NAMES.filter(name => !gone.includes(name)),
  )
})

test('a listing leaves out a key that has expired or changed its type meanwhile', t => {
  const { rig } = filled(t)
  const change = (): void => {
    rig.run('DEL q150', 'RPUSH q150 item', 'PEXPIRE q160 1')
    rig.clock.advance(2)
  }
  assert.deepEqual(
    listed(rig, 'TYPE jobs', n => n === 2 && change()),
    NAMES.filter(name => name !== 'q150' && name !== 'q160'),
  )
})

test('a queue that had only delayed jobs stays in a listing when it gets its stream', t => {
  const { rig } = filled(t)
  rig.run('XADD q150d DELAY 60000 * data 1')
  const change = (): void =>
    rig.run('XJOB DEFINE q150d {}', 'XADD q150d * data 1', 'DEL {q150d}:later')
  assert.deepEqual(
    listed(rig, 'TYPE jobs', n => n === 2 && change()),
    [...NAMES, 'q150d'].sort(),
  )
})

test('a new listing, a repeated page and a late page all see a new queue', t => {
  const { rig } = filled(t)
  const second = `COUNT 5 AFTER ${rig.queues('COUNT 5').next}`
  const third = `COUNT 5 AFTER ${rig.queues(second).next}`
  const between = [() => rig.queues('COUNT 5'), () => rig.queues(third), () => rig.pass(3)]
  for (const [n, act] of between.entries()) {
    rig.queues(second)
    act()
    rig.run(`XADD q110-${n} * data 1`)
    assert.ok(rig.queues(third).queues.some(({ key }) => key === `q110-${n}`))
  }
})

test('a queue with partitions is on its page, also a late one', t => {
  const { rig } = filled(t)
  const keys = partitionKeysOf('q170p', 2)
  rig.run(`RPUSH q170p ${keys.join(' ')}`, ...keys.map(key => `XADD ${key} * data 1`))
  const [whole] = rig.queues('MATCH q170p').queues
  assert.deepEqual([whole.partitions, whole.missingPartitions], [2, 0])
  let page = rig.queues('COUNT 5')
  while (!page.queues.some(({ key }) => key === 'q170p'))
    page = rig.queues(`COUNT 5 AFTER ${page.next}`)
  assert.deepEqual(
    page.queues.find(({ key }) => key === 'q170p'),
    whole,
  )
  assert.equal(page.total, NAMES.length + 1)
})
