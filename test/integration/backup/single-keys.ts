// `restore --keys`, into a cluster that serves.

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { Client } from '../../../src/client/client.ts'
import { LoadError } from '../../../src/load/load.ts'
import { fieldOf, listOf } from '../../chaos/connection.ts'
import { WITHIN_MS } from '../../support/backup/asking.ts'
import { command } from '../../support/backup/command-line.ts'
import { contentsOf, SAMPLES } from '../../support/backup/samples.ts'
import { until } from '../../support/until.ts'
import type { Cases } from './rig.ts'

const JOBS = ['{c}jobs', '{c}jobs:later', '{c}graves']

export const SINGLE_KEYS: Cases = {
  async 'a key that exists stays, and a stream brings its companions'(_, rig) {
    await rig.lines(...SAMPLES)
    const before = await rig.contents()
    await rig.backUp()
    await rig.lines('FLUSHALL', 'SET counter new')
    const live = await rig.contents()
    const outcome = await rig.restore('--keys', '?c?jobs', '--keys', 'counter', '--keys', 'l*')
    assert.deepEqual([outcome.loaded, outcome.kept_keys], [4, ['counter']])
    const restored = Object.fromEntries([...JOBS, 'list'].map(key => [key, before[key]]))
    assert.deepEqual(await rig.contents(), { ...restored, ...live })
  },

  async '--replace needs --yes'(_, rig) {
    await rig.lines(...SAMPLES)
    const before = await rig.contents()
    await rig.backUp()
    await rig.lines('DEL text', 'SET list other', 'XACK {c}jobs workers 3-1', 'DEL {c}graves')
    const flags = ['--keys', '*', '--replace']
    assert.match(await rig.refusal(rig, 1, ...flags), /7 keys would be replaced.*--yes/)
    const { restored, replaced } = await rig.restore(...flags, '--yes')
    assert.deepEqual([restored, replaced], [2, 7])
    assert.deepEqual(await rig.contents(), before)
  },

  async '--rename puts the old value beside the live one'(_, rig) {
    await rig.lines(...SAMPLES)
    const old = await rig.values('{c}jobs')
    await rig.backUp()
    await rig.lines('INCR counter', 'DEL list', 'XTRIM {c}jobs MAXLEN 0', 'SET old:set taken')
    const live = await contentsOf(rig.ask, [...JOBS, 'counter', 'old:set'])
    const keys = ['{c}jobs', 'counter', 'list', 'set'].flatMap(key => ['--keys', key])
    const { restored, renamed, kept } = await rig.restore(...keys, '--rename', 'old:%k')
    assert.deepEqual([restored, renamed, kept], [1, 4, 1])
    assert.deepEqual(await contentsOf(rig.ask, Object.keys(live)), live)
    assert.equal(await rig.lines('GET old:counter'), '41')
    assert.equal(await rig.lines('LLEN list'), 3)
    assert.deepEqual(await rig.values('old:{c}jobs'), old)
    assert.deepEqual(await rig.values('old:{c}jobs:later'), ['6'])
    assert.deepEqual(await rig.values('old:{c}graves'), ['2'])
    // Its dead letters must not mix with those of the live stream.
    const settings = await rig.lines('XINFO SETTINGS old:{c}jobs workers')
    assert.notEqual(fieldOf(settings, 'deadletter'), '{c}graves')
  },

  async 'an interrupted --rename goes on, also if the new name is in another shard'(_, rig) {
    await rig.lines('SET {a}key old')
    await rig.backUp()
    const flags = ['--keys', '*', '--rename', '{b}%k']
    // Shard 3 has the key, and learns how far the restore has come. Shard 1 never gets the new name.
    const { execute } = Client.prototype
    const told = Promise.withResolvers()
    const cut = mock.method(
      Client.prototype,
      'execute',
      async function (this: Client, ...args: Parameters<Client['execute']>) {
        const [, , step, , , shard] = args[0]
        if (step === 'PUT' && shard === 1) throw await told.promise
        const reply = await execute.apply(this, args)
        if (step === 'PUT' && shard === 3) told.resolve(new LoadError('the link is cut'))
        return reply
      },
    )
    const first = await command('restore', rig.store, ...rig.address, ...flags)
    cut.mock.restore()
    assert.match(first.stderr, /the link is cut/)
    await rig.restore(...flags)
    assert.equal(await rig.lines('GET {b}{a}key'), 'old')
  },

  async 'the delayed entries of a renamed stream do not arrive'(rig) {
    await rig.backUp()
    await rig.lines('MULTI', 'XADD s 1-1 n 1', 'XADD s DELAY 1 * n 2', 'EXEC')
    await rig.backUp()
    const [{ time }] = (await rig.find('--key', 's')).commands
    const arrives = async (key: string): Promise<void> => {
      await rig.lines(`XREAD BLOCK 0 STREAMS ${key} 1-1`)
    }
    await arrives('s')
    await rig.lines('XADD s DELAY 86400000 * n 3')
    await rig.restore('--at', time, '--keys', 's', '--rename', '{%k}:old')
    // This one is due later than that of the backup.
    await rig.lines('XADD clock DELAY 1 * n 1')
    await arrives('clock')
    assert.deepEqual([await rig.values('s'), await rig.values('{s}:old')], [['1', '2'], ['1']])
    // A companion that the cluster lacks gets its own name, like any key.
    await rig.lines('DEL {s}:later')
    await rig.restore('--at', time, '--keys', 's', '--rename', '{%k}:older')
    await until(async () => (await rig.lines('XLEN s')) === 3, 'its entry arrives', WITHIN_MS)
  },

  async '--merge undoes an XTRIM, unless a limit would trim again'(_, rig) {
    await rig.backUp()
    await rig.lines(
      ...[1, 2, 3].map(n => `XADD orders ${n}-1 n ${n}`),
      'XGROUP CREATE orders g 0',
      'XREADGROUP GROUP g c NOACK STREAMS orders >',
      'XTRIM orders MAXLEN 1',
      'XADD orders 4-1 n 4',
      'XCFGSET orders MAXLEN 3',
    )
    await rig.backUp()
    const { before } = await rig.find('--command', 'xtrim')
    const flags = ['--keys', 'orders', '--merge', '--before', ...before]
    const [, advice = ''] =
      /`(XCFGSET .*)` lifts it/.exec(await rig.refusal(rig, 10, ...flags)) ?? []
    await rig.lines(advice)
    const { merged, merged_entries } = await rig.restore(...flags)
    assert.deepEqual([merged, merged_entries], [1, 2])
    assert.deepEqual(await rig.values('orders'), ['1', '2', '3', '4'])
    const [group] = listOf(await rig.lines('XINFO GROUPS orders'))
    assert.equal(fieldOf(group, 'last-delivered-id'), '3-1')
    const again = await command('restore', rig.store, ...rig.address, ...flags, '--json')
    assert.deepEqual([again.code, JSON.parse(again.stdout).kept_keys], [10, ['orders']])
    assert.equal(await rig.lines('XLEN orders'), 4)
  },
}
