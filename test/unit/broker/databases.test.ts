// Databases at the broker: what the transcripts cannot show.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FORWARDING_LEVEL, SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { prometheusText } from '../../../src/base/prometheus.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { ALL_SLOTS } from '../../../src/machine/slot-states.ts'
import { entry, plain } from '../machine/run.ts'
import { QueueRig } from './queue-monitor/rig.ts'
import { Rig, type RigClient } from './rig.ts'

const standalone = (level = SCRIPTING_LEVEL) => new Rig({ mode: 'standalone', level })

/** Sends the commands between the commas. @returns the reply to the last one */
function say(client: RigClient, lines: string): unknown {
  return lines.split(', ').reduce<unknown>((_, line) => plain(client.ask(...line.split(' '))), null)
}

test('a cluster has one database, and Redis’ errors for the others', () => {
  const client = new Rig({ level: SCRIPTING_LEVEL }).client()
  const errors = {
    'SELECT 1': '!ERR SELECT is not allowed in cluster mode',
    'SELECT 16': '!ERR SELECT is not allowed in cluster mode',
    'MOVE {b} 1': '!ERR MOVE is not allowed in cluster mode',
    'SWAPDB 0 1': '!ERR SWAPDB is not allowed in cluster mode',
    'COPY {b} {b}2 DB 1': '!ERR DB index is out of range',
  }
  say(client, 'SET {b} zero')
  for (const [line, error] of Object.entries(errors)) {
    assert.equal(say(client, line), error)
    assert.deepEqual(say(client, `MULTI, ${line}, GET {b}, EXEC`), [error, 'zero'])
  }
  assert.equal(say(client, 'COPY {b} {b}2 DB 0'), 1)
  assert.deepEqual(say(client, 'CONFIG GET databases'), ['databases', '1'])
})

test('below level 5 SELECT succeeds, and nothing for another database reaches the log', () => {
  const rig = standalone(FORWARDING_LEVEL)
  const client = rig.client()
  const refused = ['MOVE k 1', 'SWAPDB 0 1', 'COPY k c DB 1', 'SELECT 1, SET k v', 'FLUSHDB']
  for (const lines of [...refused, 'SELECT 0, MULTI, SELECT 1, SET k v'])
    assert.equal(say(client, lines), '!ERR not before all nodes are upgraded', lines)
  assert.equal(rig.shard().applied, 0)
})

test('the commands of a pipeline keep their database while they wait for each other', () => {
  const rig = standalone()
  const client = rig.client()
  rig.shard().manual = true
  for (const line of ['SET k zero', 'SELECT 1', 'SET k one', 'GET k', 'SELECT 0', 'GET k'])
    client.send(...line.split(' '))
  client.send('SELECT', '2')
  client.send('SET', 'k', 'two')
  assert.ok(client.session.held !== null)
  rig.shard().manual = false
  rig.shard().run()
  rig.broker.flush()
  const reads = client.answers.map(({ reply }) => plain(reply)).filter(reply => reply !== '+OK')
  assert.deepEqual(reads, ['one', 'zero'])
  assert.equal(say(client, 'GET k'), 'two')
})

test('a SELECT whose right is lost before EXEC selects nothing for the commands after it', () => {
  const rig = standalone()
  const [admin, client] = [rig.client(), rig.client()]
  say(admin, 'ACL SETUSER u on nopass ~* +@all')
  say(client, 'AUTH u x, SELECT 2, MULTI, SELECT 1, SET k v')
  say(admin, 'ACL SETUSER u -select')
  rig.broker.flush()
  assert.match(String(say(client, 'EXEC')), /^!NOPERM .*,\+OK$/)
  assert.deepEqual([say(admin, 'SELECT 1, GET k'), say(client, 'GET k')], [null, 'v'])
})

test('a session of gRPC cannot select another database', () => {
  const client = standalone().client(false, 'grpc')
  assert.match(String(say(client, 'SELECT 1')), /metadata slotcast-database$/)
  assert.equal(say(client, 'SELECT 0'), '+OK')
})

test('MONITOR, CLIENT INFO, CONFIG GET and INFO name databases', () => {
  const rig = standalone()
  const lines: string[] = []
  const push = (reply: Reply) =>
    lines.push(String(plain(reply)).replace(/^\S+ | [\d.:]+(?=])/g, ''))
  say(Object.assign(rig.client(), { push }), 'MONITOR')
  const client = rig.client()
  say(client, 'SELECT 3, MULTI, INCR a, SELECT 4, INCR b, EXEC')
  assert.deepEqual(lines, [
    ...['[3] "SELECT" "3"', '[3] "MULTI"', '[3] "INCR" "a"'],
    ...['[4] "SELECT" "4"', '[4] "INCR" "b"', '[4] "EXEC"'],
  ])
  assert.match(String(say(client, 'CLIENT INFO')), / db=4 /)
  assert.deepEqual(say(client, 'CONFIG GET databases'), ['databases', '16'])
  assert.match(String(say(client, 'INFO shards')), /keys=2\r/)
})

test('DEBUG OBJECT reads the selected database', () => {
  const rig = new Rig({ mode: 'standalone', level: SCRIPTING_LEVEL, debugCommands: 'yes' })
  const client = rig.client()
  say(client, 'SELECT 9, SET n 1')
  rig.clock.advance(5_000)
  assert.match(String(say(client, 'DEBUG OBJECT n')), /encoding:int .*lru_seconds_idle:5/)
})

test('a copy is measured in its own database, and a shard in all', () => {
  const rig = standalone()
  const client = rig.client()
  say(client, `SELECT 1, SET large ${'x'.repeat(2 << 20)}, CONFIG SET maxmemory 1mb`)
  assert.ok(rig.shard().machine.estimate(ALL_SLOTS).bytes > 2 << 20)
  assert.match(String(say(client, 'COPY large other DB 2')), /^!OOM/)
  assert.match(String(say(client, 'SELECT 0, MULTI, SWAPDB 0 1, COPY large other, EXEC')), /OOM/)
})

test('hits and misses count for the node that has the client', () => {
  const rig = standalone()
  const client = rig.client()
  const counts = () => prometheusText(rig.metrics).match(/(?<=^slotcast_keyspace_\w+ )\d+/gm)
  say(client, 'XADD s * f v, XREAD STREAMS s missing 0 0, GETDEL missing')
  assert.deepEqual(counts(), ['1', '2'])
  rig.shard().machine.apply(entry(rig.clock.now(), ['GETDEL', 'missing']), 9, null)
  say(client, 'EXISTS s')
  assert.deepEqual(counts(), ['2', '2'])
  say(client, 'CONFIG RESETSTAT')
  assert.deepEqual(counts(), ['0', '0'])
})

test('reports cover the selected database, and metrics all of them', () => {
  const rig = new QueueRig(SCRIPTING_LEVEL)
  rig.broker.queues.start()
  const lengths = () => rig.queues().queues.map(({ key, length }) => `${key} ${length}`)
  const series = () => prometheusText(rig.metrics).match(/^slotcast_(list_length|group_lag).*/gm)
  rig.run('RPUSH l a', 'SELECT 3', 'RPUSH l a b', 'XADD s * n 1', 'XGROUP CREATE s g 0')
  assert.deepEqual(lengths(), ['l 2', 's 1'])
  assert.deepEqual(series()?.sort(), [
    'slotcast_group_lag{stream="s",group="g",database="3"} 1',
    'slotcast_list_length{list="l",database="3"} 2',
    'slotcast_list_length{list="l"} 1',
  ])
  const last = (options: string, name: 'lag' | 'length') =>
    rig.history(options).series[name]?.at(-1)
  rig.history()
  rig.pass(40)
  assert.deepEqual([last('', 'lag'), last('KEY l', 'length'), rig.findings().stuck], [1, 2, 1])
  rig.run('SELECT 0')
  assert.deepEqual([last('', 'lag'), last('KEY l', 'length'), rig.findings().stuck], [0, 1, 0])
  rig.run('SWAPDB 0 3')
  assert.deepEqual([lengths(), rig.overview().totals.lag], [['l 2', 's 1'], 1])
  rig.run('SELECT 9')
  assert.deepEqual([lengths(), rig.overview().missing], [[], []])
})

test('after SWAPDB the rate of a list counts in its new database', () => {
  const rig = new QueueRig(SCRIPTING_LEVEL)
  rig.broker.queues.start()
  const rate = () => rig.queues().queues[0]?.writeRate
  rig.pass(20, () => rig.run('RPUSH l a'))
  rig.run('SWAPDB 0 1', 'SELECT 1')
  rig.pass(30, () => rig.run('RPUSH l a b'))
  assert.equal(rate(), 2)
})
