// Restores into an empty cluster.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { slotOfKey } from '../../../src/base/slot.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { askAt, fieldOf, listOf, Refused } from '../../chaos/connection.ts'
import { play, samplesFor } from '../../compat/migrate/every-type.ts'
import { WITHIN_MS } from '../../support/backup/asking.ts'
import { jsonOf } from '../../support/backup/command-line.ts'
import { contentsOf, LIBRARY, SAMPLE_KEYS, SAMPLES } from '../../support/backup/samples.ts'
import { REDIS_8 } from '../../support/redis-servers.ts'
import { until } from '../../support/until.ts'
import { type Cases, Rig } from './rig.ts'

const MIB = 1024 * 1024
/** As latin1. The bytes of `à` end with a space of Latin-1, and the last name is not UTF-8. */
const USERS = ['shop', '#1', '(a)', '"q"', Buffer.from('voilà\u2003x').latin1Slice(), 'x\xff']

/** The target is a new node, since the code that a shared one has compiled would take its little memory. */
function withSmallTarget(story: (rig: Rig, small: Rig) => Promise<void>) {
  const options = { nodes: 1, settings: { limits: { memory_bytes_max: '64MiB' } } }
  return (rig: Rig) => LocalCluster.run(options, cluster => story(rig, Rig.of(cluster)))
}

export const WHOLE: Cases = {
  async 'every type, functions and scripts come back, with slots and without'(rig, slotted) {
    await play(rig.ask, samplesFor(REDIS_8))
    await rig.lines('SAVE', ...SAMPLES)
    await rig.ask('FUNCTION', 'LOAD', LIBRARY)
    const sha = await rig.ask('SCRIPT', 'LOAD', 'return 7')
    const contents = await rig.contents()
    const repeat = 'XADD {c}jobs IDMP producer once * n 4'
    await rig.backUp()
    const id = await rig.lines(repeat)
    await rig.empty()
    for (const target of [rig, slotted]) {
      const { loaded } = await jsonOf('restore', rig.store, ...target.address)
      assert.equal(loaded, Object.keys(contents).length)
      assert.deepEqual(await target.contents(), contents)
      assert.equal(await target.lines(repeat), id)
      assert.equal(await target.lines('FCALL answer 1 list'), 42)
      for (const key of SAMPLE_KEYS) assert.equal(await target.lines(`EVALSHA ${sha} 1 ${key}`), 7)
    }
  },

  async '--users brings rules, selectors and quotas, whatever the names are'(rig) {
    for (const name of USERS)
      await rig.ask('ACL', 'SETUSER', name, 'on', '>pw', `~${name}*`, '+get', '(~a)b* &c +set)')
    await rig.lines('ACL QUOTA shop connections 7 commands 5000', 'SET k v')
    const users = async () => [
      listOf(await rig.lines('ACL LIST')).toSorted(),
      await rig.lines('ACL QUOTA shop'),
    ]
    const before = await users()
    await rig.backUp()
    await rig.ask('ACL', 'DELUSER', ...USERS.slice(1))
    await rig.lines('ACL SETUSER shop +del', 'ACL QUOTA shop connections 0 waits 3', 'FLUSHALL')
    const changed = await users()
    await rig.restore()
    assert.deepEqual(await users(), changed)
    await rig.empty()
    await rig.restore('--users')
    assert.deepEqual(await users(), before)
    await rig.ask('ACL', 'DELUSER', ...USERS)
  },

  async '--dry-run counts what is due, and --read-only holds it back until the load ends'(rig) {
    await rig.backUp()
    // A transaction has one time, and `--before` gives the state of that time. So nothing is due in the backup.
    await rig.lines(
      'MULTI',
      'SET brief v PX 1',
      ...[1, 2].map(n => `XADD leased ${n}-1 n ${n}`),
      'XGROUP CREATE leased g 0',
      'XGROUP CFGSET leased g LEASE 100',
      'XREADGROUP GROUP g c STREAMS leased >',
      ...[1, 2, 3].map(n => `XADD delayed DELAY 1 * n ${n}`),
      ...[1, 2, 3, 4].map(n => `XADD fading TTL 1 * n ${n}`),
      ...[1, 2, 3, 4, 5].map(n => `XADD aging * n ${n}`),
      'XCFGSET aging MAXAGE 1',
      'EXEC',
    )
    await rig.backUp()
    const [{ time }] = (await rig.find('--key', 'brief', '--command', 'SET')).commands
    await rig.empty()
    await until(() => Date.now() > Date.parse(time) + 200, 'all is due', WITHIN_MS)
    const plan = await rig.restore('--at', time, '--dry-run')
    const due = 'expiring_keys ending_leases arriving_entries expiring_entries trimmed_entries'
    assert.deepEqual(
      due.split(' ').map(name => plan[name]),
      [1, 2, 3, 4, 5],
    )
    assert.deepEqual([plan.loaded, await rig.lines('DBSIZE')], [0, 0])

    assert.equal((await rig.restore('--at', time, '--read-only')).loaded, plan.restored)
    const write = await askAt(rig.cluster.respPort(1), ['SET', 'k', 'v'])
    assert.equal(write instanceof Refused && write.word, 'READONLY')
    const lengths = async () =>
      `${await Promise.all(['delayed', 'fading', 'aging'].map(key => rig.ask('XLEN', key)))}`
    assert.equal(await lengths(), '0,4,5')
    assert.equal((await rig.slotcast(['ctl', 'load', 'end'])).code, 0)
    await until(async () => (await lengths()) === '3,0,0', 'time catches up', WITHIN_MS)
  },

  async 'an open restore does not go on from another store'(rig) {
    const other = `${rig.store}-other`
    await rig.lines('SET k old')
    await jsonOf('backup', 'now', other, ...rig.address)
    await rig.lines('SET k new')
    await rig.backUp()
    await rig.empty()
    await jsonOf('restore', other, ...rig.address, '--read-only')
    assert.match(await rig.refusal(rig, 10), /is busy with the load .* --address \S+ load abort/)
    await jsonOf('restore', other, ...rig.address)
    assert.equal(`${await rig.lines('GET k')}`, 'old')
  },

  async 'a target with keys is refused'(rig) {
    await rig.lines('SET k v')
    await rig.backUp()
    assert.match(await rig.refusal(rig, 10), /must be empty, and has 1 key/)
  },

  async 'a target with slots gets all but other databases, and dead letters in another slot'(
    rig,
    slotted,
  ) {
    await rig.lines('XADD s 1-1 n 1', 'XCFGSET s DEADLETTER graves', 'SET fits v')
    await rig.lines('SELECT 3', 'SET third v')
    await rig.backUp()
    const omitted = await rig.incomplete(slotted)
    assert.match(`${omitted.third}`, /it is in database 3/)
    assert.match(`${omitted.s}`, /its dead letters go to .*graves.* in another slot/)
    assert.deepEqual(await slotted.lines('KEYS *'), ['fits'])
    await rig.empty()
    await rig.restore()
    assert.deepEqual(await rig.lines('KEYS *'), ['third'])
    assert.equal(fieldOf(await rig.lines('SELECT 0', 'XINFO SETTINGS s'), 'deadletter'), 'graves')
  },

  'a target with too little memory gets all but the largest keys, also in a later attempt':
    withSmallTarget(async (rig, small) => {
      // One of these fits and two do not, both by a margin, since the room varies after the dry run.
      for (let i = 0; i < 3; i += 1) await rig.lines(`SETRANGE large:${i} ${15.5 * MIB} x`)
      await rig.lines('SET small v')
      await rig.backUp()
      const omitted = await rig.incomplete(small, '--read-only')
      const names = Object.keys(omitted).sort()
      assert.match(`${omitted[names[0] ?? '']}`, /n1 needs [\d.]+ MiB of memory, and has .* free/)
      assert.deepEqual(Object.keys(await rig.incomplete(small)).sort(), names)
      const restored = (await small.lines('KEYS *')) as string[]
      assert.ok(restored.includes('small') && restored.length === 2, `${restored}`)
      assert.equal(new Set([...restored, ...names]).size, 4)
    }),

  'a target that is too small for the bulk of the keys is refused': withSmallTarget(
    async (rig, small) => {
      for (let i = 0; i < 120; i += 1) await rig.lines(`SETRANGE key:${i} ${0.75 * MIB} x`)
      await rig.backUp()
      assert.match(await rig.refusal(small, 10), /n1 needs [\d.]+ MiB of memory, and has .* free/)
    },
  ),

  async 'export --from writes a moment as a file that can be imported'(rig) {
    await rig.backUp()
    const keys = SAMPLE_KEYS.slice(0, 6)
    await rig.lines(...SAMPLES.slice(0, 7), 'XADD stream 1-1 n 1', 'SET other v')
    await rig.ask('FUNCTION', 'LOAD', LIBRARY)
    const contents = await contentsOf(rig.ask, [...keys, 'stream'])
    await rig.empty()
    await rig.backUp()
    const { before } = await rig.find('--command', 'FLUSHALL')
    const file = join(rig.cluster.directory, 'past.rdb')
    const slots = Object.keys(contents).map(slotOfKey).join()
    const flags = ['--out', file, '--rdb-version', '12', '--slots', slots, '--before', ...before]
    for (const words of [
      ['export', '--from', rig.store, ...flags],
      ['migrate', 'import', file],
    ]) {
      const { code, stdout, stderr } = await rig.slotcast(words)
      assert.equal(code, 0, stdout + stderr)
    }
    assert.deepEqual(await rig.contents(), contents)
  },
}
