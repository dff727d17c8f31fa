// The reports against a recount by commands. QUEUES_SEEDS runs more seeds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Queue } from '../../../../src/broker/queue-monitor/reports.ts'
import { Prng } from '../../../sim/prng.ts'
import { IS_FULL } from '../../../support/full.ts'
import { figuresOfGroup, figuresOfQueue, figuresOfTotals, recount } from './recount.ts'
import { QueueRig } from './rig.ts'

const { QUEUES_SEEDS = IS_FULL ? '6' : '2' } = process.env
const KEYS = ['{a}1', '{a}2', '{a}3', '{a}4', 'b']

function randomCommand(prng: Prng, ids: readonly string[]): string {
  const [key, other] = [prng.pick(KEYS), prng.pick(KEYS)]
  const name = prng.pick(['g', 'h'])
  const group = `${key} ${name}`
  const consumer = prng.pick(['u', 'v', 'w'])
  const id = (): string => prng.pick(ids.slice(-25))
  const often = [
    `XADD ${key} * n ${'x'.repeat(prng.below(50))}`,
    `XADD ${key} MAXLEN 9 * n 1`,
    `XGROUP CREATE ${group} 0 MKSTREAM`,
    `XREADGROUP GROUP ${name} ${consumer} COUNT 2 STREAMS ${key} ${prng.pick(['>', '>', '0'])}`,
    `XACK ${group} ${id()} ${id()}`,
    `XNACK ${group} ${prng.pick(['SILENT', 'FAIL', 'FATAL'])} IDS 3 ${id()} ${id()} ${id()}`,
    `XCLAIM ${group} ${consumer} 0 ${id()} ${id()} IDLE ${prng.below(60_000)}`,
    `XAUTOCLAIM ${group} ${consumer} 5000 0`,
    `XDEL ${key} ${id()}`,
  ]
  const seldom = [
    `XGROUP CFGSET ${group} ${prng.pick(['LEASE 9000 MAXDELIVERIES 2', 'BACKOFF 0 0', 'RESET', 'ORDERBY n', 'PAUSE 5000'])}`,
    `XGROUP ${prng.pick(['DESTROY', 'REDRIVE'])} ${group}`,
    `XGROUP SETID ${group} ${id()}`,
    `XGROUP DELCONSUMER ${group} ${consumer}`,
    `XTRIM ${key} MAXLEN 2 ${prng.pick(['KEEPREF', 'DELREF', 'ACKED'])}`,
    `XADD ${key} ACK ${other} ${name} ${id()} * n 1`,
    `XACKDEL ${group} DELREF IDS 1 ${id()}`,
    `${prng.pick(['RENAME', 'COPY', 'RPOPLPUSH'])} ${key} ${other}`,
    `DEL ${prng.pick([key, `${key}:dead:${name}`])}`,
    prng.pick([`SET ${key} text`, `PEXPIRE ${key} 1500`, `LPOP ${key} 9`]),
    `RPUSH ${key} 1 2 3`,
  ]
  if (prng.chance(0.002)) return 'FLUSHALL'
  return prng.pick(prng.chance(0.8) ? often : seldom)
}

function check(rig: QueueRig): void {
  const { machine } = rig.shard()
  const before = machine.checksum()
  const { queues } = rig.queues()
  const { totals } = rig.overview()
  const groups = queues.flatMap(({ key, type }) => (type === 'stream' ? rig.groups(key) : []))
  assert.equal(machine.checksum(), before)
  const counted = recount((_key, line) => rig.ask(line), (rig.ask('KEYS *') as string[]).sort())
  assert.deepEqual(queues.map(figuresOfQueue), counted.queues)
  assert.deepEqual(figuresOfTotals(totals), counted.totals)
  assert.deepEqual(new Set(groups.map(figuresOfGroup)), new Set(counted.groups))
  const oldest = counted.groups.flatMap(({ oldestPendingMs }) => oldestPendingMs ?? [])
  assert.equal(totals.oldestPendingMs, oldest.sort((a, b) => b - a)[0] ?? null)
  assert.equal(rig.findings().stuck, groups.filter(({ state }) => state === 'stuck').length)
}

for (let seed = 0; seed < Number(QUEUES_SEEDS); seed += 1)
  test(`all figures equal a recount after random commands, seed ${seed}${seed > 0 ? ' @long' : ''}`, () => {
    const prng = new Prng(`queues ${seed}`)
    const rig = new QueueRig()
    rig.broker.queues.start()
    const ids = ['1-1']
    for (let i = 0; i < 1_500; i += 1) {
      const reply = rig.ask(randomCommand(prng, ids))
      if (typeof reply === 'string' && /^\d+-/.test(reply)) ids.push(reply)
      rig.clock.advance(prng.below(1_000))
      // A leader removes expired keys by itself.
      for (const key of rig.shard().machine.keyspace.due(rig.clock.now(), 9)) rig.run(`DEL ${key}`)
      if (prng.chance(0.005)) assert.ok(rig.shard().machine.reload())
      if (prng.chance(0.005)) {
        rig.shard().isLeader = false
        rig.broker.topologyChanged()
        assert.equal(rig.shard().machine.keyspace.queues, null)
        rig.shard().isLeader = true
      }
      if (prng.chance(0.15)) check(rig)
    }
  })

test('pages in every order have each key once', () => {
  const rig = new QueueRig()
  const prng = new Prng('pages')
  for (let i = 0; i < 60; i += 1) {
    const key = `${prng.pick(['a', 'b\xff', '_'])}${i}`
    if (i % 3 === 0) rig.run(`XGROUP CREATE ${key} g 0 MKSTREAM`)
    for (let n = prng.below(5); n >= 0; n -= 1)
      rig.run(i % 2 === 0 || i % 3 === 0 ? `XADD ${key} * n 1` : `RPUSH ${key} 1`)
  }
  const all = rig.queues().queues
  const fields = {
    name: 'shard',
    length: 'length',
    rate: 'writeRate',
    bytes: 'bytes',
    lag: 'lag',
  } as const
  for (const [sort, field] of Object.entries(fields)) {
    const found: Queue[] = []
    for (let after: string | null = ''; after !== null;) {
      const page = rig.queues(`SORT ${sort} COUNT 6 ${after}`)
      assert.deepEqual([page.total, page.queues.length], [60, 6])
      for (const queue of page.queues) found.push(queue)
      after = page.next === null ? null : `AFTER ${page.next}`
    }
    assert.deepEqual(
      found,
      all.toSorted((a, b) => (b[field] ?? 0) - (a[field] ?? 0)),
    )
  }
  const lists = all.filter(({ key, type }) => type === 'list' && key.startsWith('a'))
  assert.deepEqual(rig.queues('MATCH a* TYPE list').queues, lists)
  const key = all[7]?.key
  assert.deepEqual(rig.queues(`KEYS 3 ${key} nothing ${key}`).queues, [all[7]])
})

test('looking leaves the last access of a key as it is', () => {
  const rig = new QueueRig()
  rig.broker.queues.start()
  rig.run('XGROUP CREATE s g 0 MKSTREAM')
  rig.pass(20, () => rig.run('SLOTCAST QUEUES SORT bytes', 'SLOTCAST GROUPS s'))
  assert.equal(rig.ask('OBJECT IDLETIME s'), 20)
})

test('wrong arguments get a clear error', () => {
  const rig = new QueueRig()
  rig.run('SET text 1', 'RPUSH a 1', 'RPUSH b 1')
  for (const [line, error] of Object.entries({
    'QUEUES COUNT 0': 'ERR COUNT must be a whole number from 1 to 1000',
    'QUEUES SORT age':
      'ERR SORT must be one of name, length, rate, bytes, lag, waiting, running, delayed, dead',
    'QUEUES KEYS 2 a': 'ERR syntax error',
    'QUEUES MATCH': 'ERR syntax error',
    'QUEUES AFTER x': 'ERR AFTER needs the cursor of a page with the same SORT',
    [`QUEUES SORT lag AFTER ${rig.queues('COUNT 1').next}`]: 'ERR AFTER needs the cursor',
    'OVERVIEW LOCAL x': 'ERR syntax error',
    'GROUPS nothing': 'ERR no such key',
    'GROUPS text': 'WRONGTYPE',
    'HISTORY GROUP g': 'ERR GROUP needs KEY',
  }))
    assert.ok(String(rig.ask(`SLOTCAST ${line}`)).startsWith(`!${error}`), line)
})
