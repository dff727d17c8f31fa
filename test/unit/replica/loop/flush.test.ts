// FLUSHALL of very many keys visits none of them. It still ends waits and breaks watches.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Rig } from '../blocking/retries-rig.ts'

/** All are over the number up to which keys are removed one by one. */
const FEW = 70_000
const TIMES = 8
const GROWTH_MAX = 4
const MS_FREE = 5
const KEYS_EACH = 5_000

function filled(count: number): Rig {
  const rig = new Rig()
  for (let i = 0; i < count; i += KEYS_EACH) {
    const pairs = Array.from({ length: KEYS_EACH }, (_, k) => [`{k}${i + k}`, 'v'])
    rig.say('MSET', ...pairs.flat())
    rig.apply()
  }
  return rig
}

/** Ms of CPU that FLUSHALL takes. */
function cost(count: number): number {
  const rig = filled(count)
  assert.equal(rig.machine.size, count)
  const before = process.threadCpuUsage()
  rig.say('FLUSHALL')
  rig.apply()
  const { user, system } = process.threadCpuUsage(before)
  assert.equal(rig.machine.size, 0)
  return (user + system) / 1000
}

test('FLUSHALL costs the same for eight times as many keys @long', () => {
  let said = ''
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const few = cost(FEW)
    const many = cost(FEW * TIMES)
    said = `${few} ms for ${FEW} keys, ${many} ms for ${FEW * TIMES}`
    if (many <= GROWTH_MAX * few + MS_FREE) return
  }
  assert.fail(said)
})

test('FLUSHALL of many keys ends the waits for a group, and changes watched keys', () => {
  const rig = filled(FEW)
  rig.say('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')
  const reader = rig.say('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>')
  const popper = rig.say('BLPOP', 'l', '0')
  rig.settle()
  const watched = [rig.machine.watch('s', 0), rig.machine.watch('{k}1', 0)]
  for (const each of watched) assert.equal(rig.machine.isChanged([each], 0), false)
  rig.say('FLUSHALL')
  rig.settle()
  assert.match(rig.client.heard.at(-1) ?? '', new RegExp(`^${reader}=.*NOGROUP`))
  for (const each of watched) assert.equal(rig.machine.isChanged([each], 0), true)
  rig.say('RPUSH', 'l', 'a')
  rig.settle()
  assert.equal(rig.client.heard.at(-1), `${popper}=["l","a"]`)
})
