// The name of a schedule is unique in a partitioned queue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isError } from '../../src/machine/command.ts'
import { jobOf, Site } from './job-site.ts'
import { kill, pause } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const every = { name: 'nightly', rule: '86400000' }
const NIGHTLY = { by: 'schedule', name: 'nightly' }

function start(name: string, knobs = {}) {
  const site = new Site(name, { shards: 3, ...knobs })
  site.pass(3_000)
  site.call('configure', { partitions: 8, settings: {} })
  return { site, schedules: () => site.call('list', { listed: 'recurring' }).jobs }
}

test('a schedule that is added again with an order replaces the first, and keeps its time', () => {
  const { site, schedules } = start('replaced')
  const entries = new Set([site.put([{ every }])[0].entry])
  const [{ dueAt }] = schedules()
  for (const order of ['a', 'b', 'c', '']) {
    site.pass(1_000)
    const [{ entry }] = site.put([{ every, order }])
    entries.add(entry.split('@')[1])
    assert.partialDeepStrictEqual(
      [schedules().length, schedules()[0]],
      [1, { entry, order, dueAt }],
    )
  }
  assert.ok(entries.size > 3, 'the orders choose different partitions')
  site.put([{ every: { ...every, rule: '5000000' }, order: 'a' }])
  assert.ok(schedules().length === 1 && schedules()[0].dueAt < dueAt)
  assert.deepEqual([site.call('remove', NIGHTLY), site.call('remove', NIGHTLY)], [true, false])
  assert.deepEqual(schedules(), [])
})

test('the last namesake of a batch stays, beside schedules with other names', () => {
  const { site, schedules } = start('batch')
  const other = { every: { name: 'other', rule: '0 3 * * *' } }
  site.put([{ ...other, order: 'b' }])
  site.put([{ every, order: 'a' }, other, {}, { every, order: 'b' }], { isBatch: true })
  const names = schedules().map(({ schedule, order }) => `${schedule}/${order}`)
  assert.deepEqual(names.sort(), ['nightly/b', 'other/'])
})

test('callers that add one schedule with different orders at once leave exactly one', () => {
  const { site, schedules } = start('race')
  for (let gap = 0; gap < 12; gap += 1) {
    const calls = ['a', 'b', 'c'].map(order => {
      site.pass(gap)
      return site.begin('add', { jobs: [jobOf({ every, order })] })
    })
    for (const outcome of calls) assert.match(outcome()[0].entry ?? outcome()[0].text, /^later:/)
    assert.equal(schedules().length, 1)
  }
})

for (const method of ['remove', 'cancel'])
  test(`${method} deletes the namesakes that XADD has left in several partitions`, () => {
    const { site, schedules } = start(method)
    for (const key of site.call('locate').slice(2, 6))
      new RedisClient(site, site.leader(key)).ask(`XADD ${key} EVERY nightly 86400000 * data 1`)
    assert.equal(schedules().length, 4)
    assert.deepEqual([site.call(method, NIGHTLY), site.call(method, NIGHTLY)], [true, false])
    assert.deepEqual(schedules(), [])
  })

test('a user with only the rights of a producer replaces a schedule, and nothing is logged as denied', () => {
  const { site, schedules } = start('rights')
  site.redis('ACL SETUSER default resetkeys ~q ~q:* -@all +acl +xadd +xjob|partitions')
  site.pass(500)
  for (const more of [{}, { partitions: 8 }, { wasPartitioned: true }, { isBatch: true }])
    for (const order of ['', 'a'])
      assert.match(site.put([{ every, order }], more)[0].entry, /^later:/)
  assert.deepEqual(new RedisClient(site, site.at).ask('ACL LOG'), [])
  assert.match(site.call('get', NIGHTLY).text, /^NOPERM/)
  site.redis('ACL SETUSER default +xjob|list')
  site.pass(500)
  assert.deepEqual(
    schedules().map(({ order }) => order),
    ['a'],
  )
})

for (const [name, fault] of Object.entries({ kill, pause }))
  test(`while a shard is down, schedules elsewhere are added again and removed, and none doubles: ${name}`, () => {
    const { site, schedules } = start(name, { replicas: 1 })
    const keys = site.call('locate')
    site.at = site.leader('q')
    const all = [...'abcdefghijklmnop'].map(name => ({ every: { ...every, name }, order: name }))
    const nodes = site.put(all).map(({ entry }) => site.leader(keys[entry.split('@')[1]]))
    const down = nodes.find(node => node !== site.at)
    const up = all.filter((_, i) => nodes[i] !== down)
    const lost = all[nodes.indexOf(down)]
    const end = fault(site, down)
    const since = site.cluster.scheduler.now
    const again = site.put(up.map((job, i) => ({ ...job, data: `${i % 2}` })))
    assert.deepEqual(again.filter(isError), [])
    assert.ok(site.cluster.scheduler.now - since < 5_000_000, 'the call waits once, and briefly')
    const byName = job => ({ by: 'schedule', name: job.every.name })
    assert.equal(site.call('remove', byName(up[0])), true)
    assert.equal(site.call('cancel', byName(up[1])), true)
    assert.ok(isError(site.call('remove', byName(lost))))
    for (const _ of ['a move out of the shard', 'its repetition'])
      assert.ok(isError(site.put([{ ...lost, order: up[0].order }])[0]))
    end()
    site.pass(10_000)
    assert.deepEqual(
      schedules()
        .map(({ schedule, order }) => schedule + order)
        .sort(),
      all.filter(job => job !== up[0] && job !== up[1]).map(({ order }) => order + order),
    )
  })
