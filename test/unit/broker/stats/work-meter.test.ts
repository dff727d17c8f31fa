// Measuring commands: in runs, alone if they may be slow, and logged if they are.

import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { parseMultibulk } from '../../../../src/base/multibulk.ts'
import { Wait } from '../../../../src/base/wait.ts'
import { RuntimeSettings } from '../../../../src/broker/runtime-settings.ts'
import { EntryMeter } from '../../../../src/broker/stats/entry-meter.ts'
import { WorkMeter } from '../../../../src/broker/stats/work-meter.ts'
import type { CommandSpec } from '../../../../src/machine/command.ts'
import { machineTable } from '../../../../src/machine/commands/table.ts'
import { fail, OK } from '../../../../src/machine/replies/reply.ts'

/** A clock that moves only when told, and counts how often it is read. */
class CountingClock implements Clock {
  time = 1_000
  reads = 0
  now(): number {
    return 1_700_000_000_000
  }
  monotonic(): number {
    this.reads += 1
    return this.time
  }
  after(): { cancel(): void } {
    return { cancel() {} }
  }
  soon(): void {}
}

function spec(name: string): CommandSpec {
  const found = machineTable.named(name)
  assert.ok(found)
  return found
}

const xadd = spec('xadd')
const xgroup = spec('xgroup|create')

let clock: CountingClock
let settings: RuntimeSettings
let meter: WorkMeter
let shard: EntryMeter
const entryBytes = Buffer.alloc(8 * 1024)
let used = 0

beforeEach(() => {
  used = 0
  clock = new CountingClock()
  settings = new RuntimeSettings({ slowerThanMicros: 10_000 })
  meter = new WorkMeter(clock, settings)
  shard = new EntryMeter(clock, meter)
})

/** The command as it is in an entry, after the earlier ones. */
function placed(...args: string[]): Argv {
  const from = used
  used += Argv.of(...args).buffer.copy(entryBytes, from)
  const argv = new Argv()
  parseMultibulk(argv, entryBytes, from, used)
  return argv
}

/** Applies one command that takes `ms`. */
function apply(facts: CommandSpec, position: number, ms: number, ...args: string[]): void {
  shard.begin(facts, position)
  clock.time += ms
  shard.end(placed(...args), OK)
}

test('reads the clock once for sixteen fast commands', () => {
  shard.entry()
  const before = clock.reads
  for (let i = 0; i < 16; i += 1) apply(xadd, i, 0.001, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  assert.equal(clock.reads - before, 1)
  const stats = meter.stats.of(xadd)
  assert.equal(stats.calls, 16)
  assert.ok(Math.abs(stats.micros - 16) < 0.001, 'each took its share')
})

test('times commands alone if they are not fast', () => {
  shard.entry()
  apply(xadd, 0, 1, 'XADD', 's', '*', 'f', 'v')
  apply(xgroup, 1, 5, 'XGROUP', 'CREATE', 's', 'g', '0')
  apply(xadd, 2, 1, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  assert.ok(Math.abs(meter.stats.of(xgroup).micros - 5_000) < 0.001)
  assert.ok(Math.abs(meter.stats.of(xadd).micros - 2_000) < 0.001)
})

test('reads the clock once for a run of SET, which is no slower than fast commands', () => {
  const set = spec('set')
  shard.entry()
  const before = clock.reads
  for (let i = 0; i < 10; i += 1) apply(set, i, 0, 'SET', 'k', 'v')
  shard.entryDone()
  assert.equal(clock.reads - before, 1)
  assert.equal(meter.stats.of(set).calls, 10)
})

test('logs the longest command of a slow run, with its client', () => {
  shard.entry()
  apply(xadd, 0, 0.25, 'XADD', 's', '*', 'f', 'v')
  apply(xadd, 1, 12, 'XADD', 's', 'MAXLEN', '5', '*', 'f', 'v')
  apply(xadd, 2, 0.25, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  const senders = ['a', 'b', 'c'].map(name => ({ options: { address: `${name}:1` }, name }))
  shard.settling(senders)
  const [entry] = meter.slowLog.newest(10)
  assert.equal(meter.slowLog.length, 1)
  assert.equal(entry?.micros, 12_500)
  assert.deepEqual(entry?.args, ['XADD', 's', 'MAXLEN', '5', '*', 'f', 'v'])
  assert.deepEqual([entry?.client, entry?.clientName], ['b:1', 'b'])
})

test('times every command alone for a while after a slow run', () => {
  shard.entry()
  apply(xadd, 0, 12, 'XADD', 's', '*', 'f', 'v')
  apply(xadd, 1, 0, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  shard.entry()
  apply(xadd, 0, 0.001, 'XADD', 's', '*', 'longer', 'but not slow')
  apply(xadd, 1, 12, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  const [entry] = meter.slowLog.newest(1)
  assert.deepEqual(entry?.args, ['XADD', 's', '*', 'f', 'v'])
  assert.equal(entry?.micros, 12_000)
  clock.time += 10_001
  shard.entry()
  const before = clock.reads
  for (let i = 0; i < 4; i += 1) apply(xadd, i, 0.001, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  assert.equal(clock.reads - before, 1, 'in runs again')
})

test('times few commands alone on a busy node, however often a run is slow', () => {
  const before = clock.reads
  for (let i = 0; i < 1_000; i += 1) {
    used = 0
    shard.entry()
    for (let j = 0; j < 64; j += 1) apply(xadd, j, j === 0 ? 11 : 0, 'XADD', 's', '*', 'f', 'v')
    shard.entryDone()
    // In ten seconds there are as many commands as on a busy node.
    clock.time -= 10
  }
  // One reading at the start of each entry, one for each run, and 10,000 alone.
  assert.ok(clock.reads - before < 12_200, `${clock.reads - before} readings for 64,000 commands`)
})

test('logs every command if the limit is 0, and none below', () => {
  settings.slowerThanMicros = 0
  shard.entry()
  for (let i = 0; i < 3; i += 1) apply(xadd, i, 0, 'XADD', String(i), '*', 'f', 'v')
  shard.entryDone()
  assert.deepEqual(
    meter.slowLog.newest(3).map(({ args }) => args[1]),
    ['2', '1', '0'],
  )
  settings.slowerThanMicros = -1
  shard.entry()
  apply(xadd, 0, 60_000, 'XADD', 's', '*', 'f', 'v')
  shard.entryDone()
  assert.equal(meter.slowLog.length, 3)
})

test('counts a command that waits when it is served', () => {
  shard.entry()
  shard.begin(xgroup, 0)
  shard.end(Argv.of('XGROUP'), new Wait(['s'], 0))
  shard.entryDone()
  assert.equal(meter.stats.of(xgroup).calls, 0)
})

test('tells failed commands from rejected ones', () => {
  shard.entry()
  shard.begin(xadd, 0)
  shard.end(Argv.of('XADD'), fail('ERR no'))
  shard.entryDone()
  meter.rejected(xadd)
  meter.badArguments(xadd)
  const { calls, failed, rejected } = meter.stats.of(xadd)
  assert.deepEqual([calls, failed, rejected], [2, 2, 1])
})

test('times one in sixteen single fast calls, and all others', () => {
  const before = clock.reads
  for (let i = 0; i < 32; i += 1) meter.stop(xadd, meter.start(xadd), OK)
  assert.equal(clock.reads - before, 4)
  for (let i = 0; i < 4; i += 1) meter.stop(xgroup, meter.start(xgroup), OK)
  assert.equal(clock.reads - before, 12)
})

test('reports commands over the threshold to the latency monitor', () => {
  settings.latencyThreshold = 5
  shard.entry()
  apply(xgroup, 0, 7, 'XGROUP', 'CREATE', 's', 'g', '0')
  shard.entryDone()
  assert.deepEqual(meter.monitor.series.get('command')?.samples, [
    { at: 1_700_000_000, latency: 7 },
  ])
  assert.equal(meter.slowLog.length, 0, 'the slow log has a bound of its own')
})
