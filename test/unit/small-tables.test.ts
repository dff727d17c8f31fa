// The tables of a small, fixed size keep to it (docs/internals/tables.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclLog } from '../../src/broker/acl/acl-log.ts'
import { NODE_COMMANDS } from '../../src/broker/commands/table.ts'
import { CommandIndex } from '../../src/broker/dispatch/command-index.ts'
import { Locator } from '../../src/broker/jobs/locator.ts'
import { Timeline, Timelines } from '../../src/broker/queue-monitor/timeline.ts'
import { RulesReader } from '../../src/broker/scripts/caller-rights.ts'
import { ErrorCounts } from '../../src/broker/stats/error-counts.ts'
import { COMMANDS } from '../../src/machine/commands/table.ts'
import { keep } from '../../src/machine/hash/alike-hashes.ts'
import { array, fail, integer } from '../../src/machine/replies/reply.ts'
import { LongRuns } from '../../src/machine/scripts/long-runs.ts'
import { StoppedScripts } from '../../src/machine/scripts/stopped-scripts.ts'
import { runOf } from '../support/scripts.ts'

const NAMES = Array.from({ length: 1_100 }, (_, i) => `name${i}`)

test('a node keeps the latest 256 layouts', () => {
  const layouts = new Map()
  const commands = { caller: { database: 0 }, ports: { layouts } }
  for (const name of NAMES) new Locator(commands, name).take(array([integer(2)]))
  assert.deepEqual(
    [...layouts.keys()],
    NAMES.slice(-256).map(name => `0 ${name}`),
  )
})

test('parsed rights of scripts are dropped after 256 others', () => {
  const reader = new RulesReader(new CommandIndex(COMMANDS, NODE_COMMANDS))
  const first = reader.rightsOf('first on')
  assert.equal(reader.rightsOf('first on'), first)
  for (const name of NAMES.slice(0, 256)) reader.rightsOf(`${name} on`)
  assert.notEqual(reader.rightsOf('first on'), first)
})

test('a shard keeps the latest 256 stopped scripts', () => {
  const stopped = new StoppedScripts()
  const runs = NAMES.map(name => runOf(name, ['0'], 0, '', { work: 60e6, memoryBytes: 2 ** 26 }))
  for (const run of runs) stopped.note(run, 0)
  assert.equal(runs.filter(run => stopped.restrict(run, 0) !== null).length, 256)
  assert.notEqual(stopped.restrict(runs.at(-1), 0), null)
})

test('a node knows at most 256 scripts as long', () => {
  const runs = new LongRuns()
  for (const name of NAMES) runs.note(name, true)
  assert.ok(NAMES.filter(name => runs.isKnown(name)).length <= 256)
  assert.ok(runs.isKnown(NAMES.at(-1)))
})

test('shared field names are dropped after 1,024 others', () => {
  const isShared = () => typeof keep('fields', '\x0ca long value').fields !== 'string'
  assert.equal(isShared(), false)
  assert.ok(NAMES.some(isShared))
  for (const name of NAMES) keep(name, 'value')
  assert.equal(isShared(), false)
})

test('the timelines that were wanted longest ago make room', () => {
  const timelines = new Timelines(32)
  for (const name of NAMES) timelines.want(name, name, () => new Timeline([]))
  assert.deepEqual(
    NAMES.filter(name => timelines.find(name) !== undefined),
    NAMES.slice(-32),
  )
})

test('errors beyond 128 kinds are counted together', () => {
  const counts = new ErrorCounts()
  for (const name of NAMES) counts.add(fail(`${name} text`))
  assert.equal(counts.all().length, 129)
  assert.equal(new Map(counts.all()).get('OTHER'), NAMES.length - 128)
})

test('the ACL log keeps its newest entries', () => {
  const log = new AclLog(3)
  for (const object of NAMES)
    log.add({ reason: 'key', context: 'toplevel', object, username: 'user' }, 0, () => '')
  assert.deepEqual(
    log.newest(10).map(({ object }) => object),
    NAMES.slice(-3).reverse(),
  )
})
