// The reports and lists of a partitioned queue while a shard is down, and while the queue comes and goes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { FINDINGS } from '../../src/broker/queue-monitor/reports.ts'
import { variants } from '../support/full.ts'
import { numbered, Site } from './job-site.ts'
import { kill, pause } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const PARTITIONS = 12
const KEYS = partitionKeysOf('q', PARTITIONS)

/** Each of three nodes has one shard alone. Each partition has two jobs. */
function filled(name: string): Site {
  const site = new Site(name, { shards: 3, replicas: 1 })
  site.pass(3_000)
  site.at = site.leader('q')
  assert.equal(site.call('configure', { partitions: PARTITIONS, settings: {} }), null)
  site.put(numbered(2 * PARTITIONS))
  return site
}

/** Asks for the findings. @param take gets those about lists */
function askFindings(site: Site, node: number, take: (texts: string[]) => void): void {
  const { broker } = site.cluster.machine(node).node
  const answer = (_tag, reply) => {
    const { findings } = FINDINGS.read(reply)
    take(findings.flatMap(({ cause, text }) => (cause === 'no-list' ? text : [])))
  }
  const session = broker.connect(
    { answer, resume() {}, close() {} },
    { server: 'resp', ordered: true, address: '10.0.1.1:1', localAddress: '10.0.0.1:1' },
  )
  const argv = Argv.of('SLOTCAST', 'FINDINGS')
  site.cluster.machine(node).process?.run(() => broker.execute(session, argv, 0, null))
}

function unlisted(site: Site, node: number): string[] {
  const answers: string[][] = []
  askFindings(site, node, texts => answers.push(texts))
  site.until('the findings', () => answers.length > 0)
  return answers[0]
}

test('every node reports partitions whose list and first partition are gone', () => {
  const site = filled('unlisted')
  const home = new RedisClient(site, site.leader('q'))
  home.ask('DEL q')
  for (const node of [1, 2, 3]) assert.match(unlisted(site, node).join(), /12 partitions with 24/)
  home.ask('FLUSHALL')
  for (const node of [1, 2, 3]) assert.match(unlisted(site, node).join(), /12 partitions with 16/)
})

test('no list is missed while a queue is created and deleted', () => {
  const site = filled('no false alarm')
  const answers: string[][] = []
  const waiting = [1, 2, 3]
  const keepAsking = (node: number): void =>
    askFindings(site, node, texts => {
      answers.push(texts)
      waiting.push(node)
    })
  for (let round = 0; round < 4; round += 1)
    for (const [method, request] of [
      ['delete', {}],
      ['configure', { partitions: PARTITIONS, settings: {} }],
    ]) {
      const outcome = site.begin(method, request)
      for (let ms = 0; ms < 40; ms += 1) {
        for (const node of waiting.splice(0)) keepAsking(node)
        site.pass(1)
      }
      assert.equal(outcome()?.kind, undefined)
    }
  assert.ok(answers.length > 80, `${answers.length} reports`)
  assert.deepEqual(answers.flat(), [])
})

for (const [name, fault] of Object.entries({ kill, pause }))
  for (const index of variants([0, 5]))
    test(`a list of jobs is partial only on request: ${name} of the shard of partition ${index}`, () => {
      const site = filled(`${name} ${index}`)
      const down = site.leader(KEYS[index])
      const shard = site.cluster.machine(down).node.broker.map().ownerOf(slotOfKey(KEYS[index]))
      const lost = KEYS.flatMap((key, i) => (site.leader(key) === down ? { index: i, shard } : []))
      const others = [1, 2, 3].filter(node => node !== down)
      // With partition 0 down, this node has never seen the list.
      site.at = index === 0 ? others[0] : site.leader('q')
      fault(site, down)
      site.pass(3_000)
      assert.deepEqual(unlisted(site, site.at), [])
      const began = site.scheduler.now
      const page = site.call('list', { listed: 'waiting', allowPartial: true })
      assert.ok(site.scheduler.now - began < 5_000_000, `${site.scheduler.now - began} us`)
      assert.deepEqual([page.jobs?.length, page.missing, page.nextPageToken], [16, lost, ''])
      assert.equal(site.call('describe', { allowPartial: true }).counts.waiting, 16)
      const named = new RegExp(`\\(shard ${shard} does not answer\\)$`)
      assert.match(site.call('list', { listed: 'waiting' }).text, named)
      const plain = { queue: KEYS[index], listed: 'dead', allowPartial: true }
      assert.match(site.call('list', plain).text, named)
    })

for (const wasSlow of [false, true])
  test(`a slow shard of the name hides no job of a queue that was made again${wasSlow ? ', also the second time' : ''}`, () => {
    const site = filled('made again')
    const home = site.at
    const stale = site.followers('q')[0]
    const whileSlow = (method, request) => {
      site.at = stale
      const resume = pause(site, home)
      const outcome = site.begin(method, request)
      site.pass(600)
      resume()
      return outcome()
    }
    site.at = stale
    assert.deepEqual(site.call('locate'), KEYS)
    if (wasSlow) assert.deepEqual(whileSlow('locate'), KEYS)
    site.at = home
    assert.equal(site.call('delete'), true)
    site.call('locate', { partitions: 5 })
    site.put([{ id: 'a' }])
    assert.equal(whileSlow('get', { by: 'id', name: 'a' })?.state, 'waiting')
  })

test('a node that remembers a deleted queue does not wait for a shard that the new one lacks', () => {
  const site = filled('third shard')
  const home = site.at
  const [stale, third] = site.followers('q')
  site.at = stale
  site.call('locate')
  site.at = home
  site.call('delete')
  site.call('locate', { partitions: 1 })
  site.put([{ id: 'a' }])
  kill(site, third)
  site.at = stale
  const resume = pause(site, home)
  const outcome = site.begin('get', { by: 'id', name: 'a' })
  site.pass(400)
  resume()
  assert.equal(outcome()?.state, 'waiting')
})

test("a node's replica of the name outweighs partitions that a deleted queue has left", () => {
  const site = new Site('left over', { shards: 3 })
  site.pass(3_000)
  const home = site.leader('q')
  const stale = site.followers('q')[0]
  site.at = stale
  site.call('locate', { partitions: PARTITIONS })
  site.at = home
  site.call('delete')
  const stray = KEYS.find(key => site.leader(key) !== home)
  new RedisClient(site, site.leader(stray)).ask(`XADD ${stray} * data 1`)
  site.call('locate', { partitions: 5 })
  site.put([{ id: 'a' }])
  site.pass(100)
  site.at = stale
  const resume = pause(site, home)
  const outcome = site.begin('get', { by: 'id', name: 'a' })
  site.pass(600)
  resume()
  assert.equal(outcome()?.state, 'waiting')
})

test('a partial list soon names the shard that has all partitions, and is down', () => {
  const site = new Site('all down', { shards: 3, replicas: 1 })
  site.pass(3_000)
  site.at = site.followers('q')[0]
  site.call('locate', { partitions: 1 })
  pause(site, site.leader('q'))
  const began = site.scheduler.now
  const { text } = site.call('list', { listed: 'waiting', allowPartial: true })
  assert.match(text, /\(shard \d+ does not answer\)$/)
  assert.ok(site.scheduler.now - began < 5_000_000, `${site.scheduler.now - began} us`)
})
