// Which commands have which traits. Those that decide the cost of a script must stay as released builds have them, or
// replicas of two builds would stop a script at different commands.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTable } from '../../../../src/machine/commands/command-info.ts'
import { machineTable } from '../../../../src/machine/commands/table.ts'
import { TRAITS, type Trait } from '../../../../src/machine/commands/traits.ts'
import { index } from '../../broker/acl/rig.ts'

const STORES = 'sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore zunionstore'

const EXPECTED: Readonly<Record<Trait, string>> = {
  combinesSets: `${STORES} sdiff sinter sintercard sunion zdiff zinter zintercard zunion`,
  combinesStrings: 'bitop pfcount pfmerge',
  copies: `bitop copy sort ${STORES}`,
  doesTasks: `xcfgset xclaim xgroup|cfgset xgroup|create xgroup|delconsumer xgroup|destroy xgroup|setid
    xreadgroup xjob|children xjob|define xjob|join xjob|park xjob|remove xjob|retry`,
  replyShowsWork: `hgetall hkeys hvals hrandfield lrange smembers srandmember xrange xrevrange xread xreadgroup
    xinfo|consumers xinfo|entry xinfo|groups xinfo|settings xinfo|stream`,
  writesInPlace: 'setbit setrange',
  isScan: 'hscan keys scan sscan zscan',
  addsObjects: `copy xreadgroup xclaim xautoclaim xgroup|cfgset xgroup|create xgroup|createconsumer
    xgroup|delconsumer xgroup|destroy xgroup|redrive xgroup|setid xjob|define xjob|join`,
  givesSettings: 'restore restore-asking xcfgset xgroup|cfgset xjob|define xjob|join',
  stopsWhenFull: 'xrange xread xrevrange',
  makesHugeNumbers: 'append bitfield bitop restore restore-asking setbit setrange',
  isSlowWrite: `bitop copy pfmerge sort restore restore-asking slotcast.close slotcast.rewrite ${STORES}`,
  revealsData: 'xclaim xautoclaim',
  publishes: 'publish spublish',
  givesUp: 'discard quit reset unwatch xjob|running',
  announcesWorkers: 'xjob|join xjob|running',
  needsSession: 'select unwatch wait waitaof watch',
  needsConnection: `asking auth hello quit readonly readwrite reset discard exec multi
    monitor psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe
    client|caching client|getname client|getredir client|id client|info client|no-evict client|no-touch
    client|reply client|setinfo client|setname client|tracking client|trackinginfo
    debug shutdown`,
}

const SPECS = [...new Set([...index.table.specs.values(), ...machineTable.specs.values()])].flatMap(
  spec => [spec, ...(spec.subcommands?.values() ?? [])],
)

for (const trait of TRAITS)
  test(`the commands with the trait ${trait}`, () => {
    const names = SPECS.filter(spec => spec[trait]).map(({ name }) => name)
    assert.deepEqual(names.sort(), EXPECTED[trait].split(/\s+/).sort())
  })

test('a table with a misspelt trait is refused', () => {
  assert.throws(() => readTable({ generic: 'copy -3 6.2.0 write, traits copy' }), /copy is a trait/)
})
