// A restore with --before warns of the entries that a stream got between that moment and its loss.

import assert from 'node:assert/strict'
import { partitionKeysOf } from '../../../src/base/partitions.ts'
import { command, jsonOf } from '../../support/backup/command-line.ts'
import { DAY_MS } from '../../support/backup/samples.ts'
import { awaitReply, upTo, withClient } from './queues.ts'
import type { Cases, Rig } from './rig.ts'

/** The places of the commands with that name, in their order. */
async function placesOf(rig: Rig, name: string): Promise<string[]> {
  await rig.backUp()
  const { stdout } = await command('backup', 'find', rig.store, '--command', name)
  return stdout.match(/^\d+\/\d+\+\d+/gm) ?? assert.fail(stdout)
}

/** The queues that a restore from before `place` names in its warning. */
async function warnedOf(rig: Rig, place: string, ...flags: string[]): Promise<string[]> {
  const { warnings } = await rig.restore('--keys', '*', '--before', place, '--dry-run', ...flags)
  return warnings.flatMap(text => /^(.*): entries .* stay out/.exec(text)?.[1].split(', ') ?? [])
}

export const LATE_ENTRIES: Cases = {
  async 'a restore from before another DEL warns of 10 later jobs, before it loads'(...rigs) {
    for (const rig of rigs)
      await withClient(rig, async client => {
        const addTen = () => Promise.all(upTo(10).map(n => client.queue('mail').add(n)))
        await addTen()
        await rig.lines('SET other 1')
        await rig.backUp()
        await rig.mistake('DEL other')
        await addTen()
        await rig.lines('DEL mail')
        const [early, exact] = await placesOf(rig, 'DEL')
        assert.deepEqual(await warnedOf(rig, exact), [])
        const flags = ['--keys', '*', '--before', early]
        const { code, stdout, stderr } = await command(
          'restore',
          rig.store,
          ...rig.address,
          ...flags,
        )
        assert.match(stderr, /warning: mail: entries .* stay out.*backup find.*\n.*loading/)
        assert.match(stdout, /\nwarning: mail: entries .* stay out.*--rename/)
        assert.deepEqual([code, await rig.lines('XLEN mail')], [0, 10])
      })
  },

  async 'a restore names the streams that got entries in any way before their loss'(rig, target) {
    const old = ['quiet', 'anew', 'script', 'delays', 'renamed', 'arrival', 'live']
    await rig.lines(...old.map(key => `XADD ${key} * n 1`))
    await rig.lines(`XADD first DELAY ${DAY_MS} * n 1`, `XADD arrival DELAY ${DAY_MS} * n 1`)
    await rig.backUp()
    await rig.lines('DEL other', 'XADD live * n 2', 'XADD first * n 2')
    await rig.ask('EVAL', "redis.call('XADD', KEYS[1], '*', 'n', 2)", '1', 'script')
    await rig.lines(`XADD delays DELAY ${DAY_MS} * n 2`, 'XADD renamed * n 2', 'RENAME renamed b')
    const [[delayed]] = (await rig.lines('XRANGE {arrival}:later - +')) as string[][]
    await rig.lines(`XJOB RETRY arrival ENTRY later:${delayed}`)
    await awaitReply(rig, 'XLEN arrival', 2)
    await rig.lines('DEL quiet anew script arrival first {first}:later delays {delays}:later')
    await rig.lines('XADD anew * n 3', `XADD quiet DELAY ${DAY_MS} * n 3`, 'DEL {quiet}:later')
    const [place] = await placesOf(rig, 'DEL')
    const late = ['arrival', 'delays', 'first', 'renamed', 'script']
    assert.deepEqual(await warnedOf(rig, place), late)
    const { warnings } = await jsonOf('restore', rig.store, ...target.address, '--before', place)
    assert.deepEqual(
      warnings.map(text => text.split(': ')[0]),
      [late.join(', ')],
    )
  },

  'a restore warns of the later jobs of a partitioned queue under its name': (_, rig) =>
    withClient(rig, async client => {
      const names = ['due', 'delayed', 'quiet']
      const queues = names.map(name => client.queue(name, { partitions: 4 }))
      for (const queue of queues) await queue.add(1)
      await rig.backUp()
      await rig.mistake('DEL other')
      await rig.lines(`XADD ${partitionKeysOf('due', 4)[3]} * data 2`)
      await queues[1].add(2, { delayMs: DAY_MS })
      for (const queue of queues) await queue.delete()
      assert.deepEqual(await warnedOf(rig, (await placesOf(rig, 'DEL'))[0]), ['delayed', 'due'])
    }),

  async 'a restore warns of later entries in the same entry of the log'(rig) {
    await rig.lines('XADD q * n 1')
    await rig.backUp()
    await withClient(rig, async client => {
      const lines = ['SET a 1', 'DEL a', 'XADD q * n 2', 'DEL q']
      await Promise.all(lines.map(line => client.execute(line.split(' '))))
    })
    const [early, exact] = await placesOf(rig, 'DEL')
    assert.deepEqual([await warnedOf(rig, early), await warnedOf(rig, exact)], [['q'], []])
  },

  async 'a restore warns of a stream whose loss the backup does not show'(rig) {
    await rig.lines('XADD q * n 1', 'XGROUP CREATE idle g 0 MKSTREAM')
    await rig.backUp()
    await rig.lines('DEL other')
    const [place] = await placesOf(rig, 'DEL')
    await rig.lines('XADD q * n 2', 'DEL q')
    assert.deepEqual(await warnedOf(rig, place), ['q'])
  },

  async 'a merge warns if XTRIM has also removed later entries'(rig) {
    const streams = ['plain', 'managed', 'spared']
    await rig.lines('XGROUP CREATE managed g 0 MKSTREAM', 'XGROUP CFGSET managed g LEASE 1000')
    await rig.lines(...streams.map(key => `XADD ${key} 1 n 1`))
    await rig.backUp()
    await rig.lines('DEL other', ...streams.flatMap(key => [2, 3].map(n => `XADD ${key} ${n} n 2`)))
    await rig.lines('XTRIM plain MAXLEN 1', 'XTRIM managed MAXLEN 1', 'XTRIM spared MAXLEN 2')
    const [place] = await placesOf(rig, 'DEL')
    assert.deepEqual(await warnedOf(rig, place, '--merge'), ['managed', 'plain'])
  },
}
