// What time does to streams with settings, on whole nodes: what it costs, and who may ask for it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Machine } from '../../src/machine/machine.ts'
import type { Replica } from '../../src/replica/replica.ts'
import { FIRST_LEVEL_ONLY } from './build.ts'
import { Cluster } from './cluster.ts'
import { DirectSession } from './direct-session.ts'
import { Prng } from './prng.ts'
import { KEY, PLAIN_KNOBS, Scenario } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const OK = '"+OK"'
const READ = `STREAMS ${KEY} >`

/** A session at the leader. It asks in lines, in which `_` stands for a space within a word. */
class Caller extends DirectSession {
  constructor(scenario: Scenario) {
    super(scenario, scenario.leader())
  }

  begin(line: string): void {
    this.send(...line.split(' ').map(word => word.replaceAll('_', ' ')))
  }

  ask(line: string): string {
    this.begin(line)
    return this.hear()
  }
}

function withGroup(name: string, settings: string): { scenario: Scenario; admin: Caller } {
  const scenario = new Scenario(name)
  // The leaders go to their homes.
  scenario.pass(3_000)
  const admin = new Caller(scenario)
  assert.equal(admin.ask(`XGROUP CREATE ${KEY} g 0 MKSTREAM`), OK)
  assert.equal(admin.ask(`XGROUP CFGSET ${KEY} g ${settings}`), OK)
  return { scenario, admin }
}

function leaderOf(scenario: Scenario): Replica<unknown> {
  const replicas = [...(scenario.cluster.machine(scenario.leader()).node?.replicas() ?? [])]
  const has = ({ machine }: Replica<unknown>) =>
    machine instanceof Machine && machine.keyspace.has(KEY)
  return replicas.find(has) ?? assert.fail('no replica has the key')
}

test('a retry that is due costs one read, however many readers wait', () => {
  const { scenario, admin } = withGroup('herd', 'LEASE 60000 BACKOFF 500 500')
  admin.ask(`XADD ${KEY} 1-0 n 1`)
  admin.ask(`XREADGROUP GROUP g a ${READ}`)
  const readers = Array.from({ length: 30 }, () => new Caller(scenario))
  for (const [i, reader] of readers.entries())
    reader.begin(
      `XREADGROUP GROUP g r${i} BLOCK 0 ${i % 2 ? 'CLAIM 9007199254740991 ' : ''}${READ}`,
    )
  scenario.pass(100)
  assert.equal(admin.ask(`XNACK ${KEY} g FAIL IDS 1 1-0`), '1')
  const before = leaderOf(scenario).commands
  scenario.pass(450)
  assert.equal(readers.flatMap(({ heard }) => heard).length, 0)
  scenario.pass(100)
  assert.equal(readers.flatMap(({ heard }) => heard).length, 1)
  assert.equal(leaderOf(scenario).commands - before, 1)
})

test('readers that PREFETCH holds back cost no read when another one gets room', () => {
  const { scenario, admin } = withGroup('prefetch', 'PREFETCH 1')
  const readers = Array.from({ length: 30 }, () => new Caller(scenario))
  for (let i = 1; i <= 100; i += 1) admin.ask(`XADD ${KEY} ${i}-0 n 1`)
  for (const [i, reader] of readers.entries()) {
    reader.ask(`XREADGROUP GROUP g r${i} ${READ}`)
    reader.begin(`XREADGROUP GROUP g r${i} BLOCK 0 ${i % 2 ? 'CLAIM 60000 ' : ''}${READ}`)
  }
  scenario.pass(100)
  const before = leaderOf(scenario).commands
  assert.equal(admin.ask(`XACK ${KEY} g 29-0`), '1')
  assert.match(readers[28]?.hear() ?? '', /"31-0"/)
  assert.equal(admin.ask(`XACK ${KEY} g 30-0`), '1')
  assert.match(readers[29]?.hear() ?? '', /"32-0"/)
  scenario.pass(100)
  assert.equal(leaderOf(scenario).commands - before, 4)
  assert.equal(admin.ask(`XGROUP CFGSET ${KEY} g PREFETCH 2`), OK)
  for (const reader of readers.slice(0, 28)) assert.match(reader.hear(), /"\d+-0"/)
})

test('the alarm of a lease that was acknowledged costs no log entry', () => {
  const { scenario, admin } = withGroup('quiet', 'LEASE 500')
  admin.ask(`XADD ${KEY} 1-0 n 1`)
  admin.ask(`XREADGROUP GROUP g a ${READ}`)
  admin.ask(`XACK ${KEY} g 1-0`)
  const before = leaderOf(scenario).applied
  scenario.pass(3_000)
  assert.equal(leaderOf(scenario).applied, before)
})

test('the time that an election gives to leases counts from the election, also in an idle shard', () => {
  const { scenario, admin } = withGroup('grace', 'LEASE 20000 MAXDELIVERIES 1')
  admin.ask(`XADD ${KEY} 1-0 n 1`)
  admin.ask(`XREADGROUP GROUP g a ${READ}`)
  scenario.cluster.crash(scenario.leader(), 'kill')
  scenario.pass(20_500)
  assert.equal(new Caller(scenario).ask(`XLEN {${KEY}}:dead:g`), '1')
})

test('recurring entries wait while the disk is full, and delayed ones arrive', () => {
  const { scenario, admin } = withGroup('full', 'LEASE 0')
  admin.ask(`XADD ${KEY} EVERY tick 5000 * n 1`)
  admin.ask(`XADD ${KEY} DELAY 5000 * n 2`)
  const disks = scenario.cluster.machines.map(({ disk }) => disk)
  for (const disk of disks) disk.faults.quotaBytes = disk.usedBytes() + 60_000
  scenario.pass(7_000)
  assert.equal(new Caller(scenario).ask(`XLEN ${KEY}`), '1')
  for (const machine of scenario.cluster.machines) machine.mendDisk()
  scenario.until(
    'the recurring entry arrives',
    () => new Caller(scenario).ask(`XLEN ${KEY}`) === '2',
  )
})

test('a cron rule is checked and has its first time at once, also in a transaction', () => {
  const { scenario, admin } = withGroup('cron', 'LEASE 0')
  assert.match(admin.ask(`XADD ${KEY} EVERY a 0_0_30_2_* * n 1`), /ERR the rule of EVERY/)
  for (const line of ['MULTI', `XADD ${KEY} EVERY a *_*_*_*_* * n 1`, `XRANGE {${KEY}}:later - +`])
    admin.ask(line)
  const first = Number(/"@at","(\d+)"/.exec(admin.ask('EXEC'))?.[1])
  assert.ok(first > 0 && first % 60_000 === 0, String(first))
  scenario.until('it has come twice', () => arrived() === 2, 125_000)
  assert.match(admin.ask(`XRANGE ${KEY} - +`), new RegExp(`^\\[\\["${String(first).slice(0, -3)}`))

  function arrived(): number {
    const stream = (leaderOf(scenario).machine as Machine).keyspace.peek(KEY)
    return stream?.type === 'stream' ? stream.length : 0
  }
})

test('keys that options name need the slot of the stream and the right to write', () => {
  const { scenario, admin } = withGroup('keys', 'LEASE 0')
  const lines = (key: string) => [
    `XADD ${KEY} MAXLEN 9 ACK ${KEY} g 1-0 ACK ${key} g 1-0 * n 1`,
    `XGROUP CFGSET ${KEY} g LEASE 5 DEADLETTER ${key}`,
    `XCFGSET ${KEY} ACKED DEADLETTER ${key}`,
  ]
  for (const line of lines('other')) assert.match(admin.ask(line), /CROSSSLOT/, line)
  admin.ask(`ACL SETUSER tenant on >secret +@all ~${KEY} %R~{${KEY}}theirs ~{${KEY}}own`)
  const tenant = new Caller(scenario)
  assert.equal(tenant.ask('AUTH tenant secret'), OK)
  for (const line of lines(`{${KEY}}theirs`)) assert.match(tenant.ask(line), /NOPERM/, line)
  for (const line of lines(`{${KEY}}own`)) assert.doesNotMatch(tenant.ask(line), /"-/, line)
})

test('the new words are refused until all nodes know them', () => {
  const cluster = new Cluster(new Scheduler(), new Prng('upgrade'), PLAIN_KNOBS)
  for (const machine of cluster.machines) machine.installed = FIRST_LEVEL_ONLY
  const scenario = new Scenario('upgrade', cluster)
  scenario.pass(3_000)
  const admin = new Caller(scenario)
  assert.equal(admin.ask(`XGROUP CREATE ${KEY} g 0 MKSTREAM`), OK)
  assert.equal(admin.ask(`XCFGSET ${KEY} IDMP-MAXSIZE 5`), OK)
  const before = leaderOf(scenario).applied
  for (const line of [
    `XGROUP CFGSET ${KEY} g LEASE 5`,
    `XGROUP REDRIVE ${KEY} g`,
    `XADD ${KEY} TTL 5 * n 1`,
    `XNACK ${KEY} g FAIL IDS 1 1-0 DELAY 5`,
    `XCFGSET ${KEY} MAXLEN 5`,
    `XINFO SETTINGS ${KEY}`,
    `XINFO ENTRY ${KEY} 1-0`,
  ]) {
    assert.match(admin.ask(line), /ERR not before all nodes are upgraded/, line)
    admin.ask('MULTI')
    admin.ask(line)
    assert.match(admin.ask('EXEC'), /EXECABORT/, line)
  }
  assert.equal(leaderOf(scenario).applied, before)
})
