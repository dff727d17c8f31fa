// The load of a node in the overview is what INFO tells. The test sets the time, the CPU time and the memory.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QueueRig } from './rig.ts'

/** Asks INFO once. @returns a reader of its numbers */
function infoOf(rig: QueueRig): (name: string) => number {
  const text = String(rig.ask('INFO'))
  return name => Number(new RegExp(`^${name}:([\\d.]+)`, 'm').exec(text)?.[1])
}

test('CPU and commands are the growth of the counters of INFO in each second', t => {
  const rig = new QueueRig()
  const used = { user: 100, system: 50 }
  t.mock.method(rig.ports.process, 'cpu', () => ({ ...used }))
  rig.pass(1)
  const read = () => ({ info: infoOf(rig), overview: rig.overview() })
  let before = read().info
  for (const [seconds, pings, user, system] of [
    [2, 40, 0.5, 0.25],
    [4, 10, 0.25, 0],
    [1, 0, 1, 0.5],
  ] as const) {
    rig.pass(seconds, () => {
      rig.run(...Array.from({ length: pings }, () => 'PING'))
      used.user += user
      used.system += system
    })
    const { info, overview } = read()
    const growth = (name: string): number => (info(name) - before(name)) / seconds
    const [node] = overview.nodes
    assert.equal(node?.cpu, growth('used_cpu_user') + growth('used_cpu_sys'))
    assert.equal(node?.cpu, user + system)
    assert.equal(node?.commandRate, growth('total_commands_processed'))
    assert.equal(overview.totals.commandRate, node?.commandRate)
    before = info
  }
})

test('memory, its limit, clients and uptime are those of INFO', t => {
  const rig = new QueueRig()
  const memory = { resident: 9_000_000, heap: 3_000_000, heapReserved: 5_000_000, buffers: 400_000 }
  t.mock.method(rig.ports.process, 'memory', () => memory)
  rig.run('CONFIG SET maxmemory 500000000')
  rig.client()
  rig.pass(7)
  const info = infoOf(rig)
  const [node] = rig.overview().nodes
  const shown = [node?.memoryBytes, node?.memoryLimitBytes, node?.clients, node?.uptimeMs]
  assert.deepEqual(shown, [
    ...['used_memory', 'maxmemory', 'connected_clients'].map(info),
    info('uptime_in_seconds') * 1_000,
  ])
  assert.deepEqual(shown, [3_400_000, 500_000_000, 2, 7_000])
})
