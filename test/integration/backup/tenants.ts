// The backlogs of tenants go wherever their queue goes, and bring no job back that has moved on.

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { Layout } from '../../../src/broker/jobs/layout.ts'
import { FrameWriter } from '../../../src/load/frame-writer.ts'
import { command } from '../../support/backup/command-line.ts'
import { mapOf } from '../../support/delivery/answers.ts'
import { until } from '../../support/until.ts'
import type { Cases, Rig } from './rig.ts'
import { named } from './tables.ts'

const BACKLOG = '{q}:@tenant:big'
const [BIG, SMALL] = [named('big-', 2_600), named('small-', 3)]

/** The tenant of a job is the beginning of its id. */
export async function flood(rig: Rig, key: string, ids: readonly string[]): Promise<void> {
  await rig.lines(`XJOB DEFINE ${key} {} NX`)
  for (let at = 0; at < ids.length; at += 1_000) {
    const jobs = ids
      .slice(at, at + 1_000)
      .map(id => `3 data ${id} id ${id} @tenant ${id.split('-')[0]}`)
    await rig.lines(`XADDMANY ${key} ${jobs.length} JOB 3600000 TABLE TENANTS * ${jobs.join(' ')}`)
  }
}

/** Finishes `count` jobs, or else all. @returns their ids, by their tenants */
export async function work(rig: Rig, key: string, count = Infinity): Promise<string[]> {
  const ids: string[] = []
  const step = async (): Promise<boolean> => {
    const most = Math.min(count - ids.length, 1_000)
    const read = await rig.lines(
      `XREADGROUP GROUP workers w COUNT ${most} BLOCK 20 STREAMS ${key} >`,
    )
    const jobs = [...JSON.stringify(read).matchAll(/"(\d+-\d+)",\["data","([^"]+)"/g)]
    if (jobs.length > 0)
      await rig.lines(`XACK ${key} workers ${jobs.map(([, entry]) => entry).join(' ')}`)
    ids.push(...jobs.map(([, , id]) => id as string))
    const { waiting, running } = mapOf(await rig.lines(`XJOB DESCRIBE ${key}`))
    return ids.length === count || Number(waiting) + Number(running) === 0
  }
  await until(step, 'the jobs are done', 60_000, 1)
  return ids.sort((a, b) => a.charCodeAt(0) - b.charCodeAt(0))
}

async function loadedBy(rig: Rig, ...flags: readonly string[]): Promise<number> {
  const { stdout } = await command('restore', rig.store, ...rig.address, ...flags, '--json')
  return JSON.parse(stdout).loaded ?? 0
}

/** Runs the restore that `backup find` prints. */
async function undo(rig: Rig, ...flags: readonly string[]): Promise<void> {
  await rig.backUp()
  const { stdout } = await command('backup', 'find', rig.store, ...flags)
  const advice = /--keys .*/.exec(stdout)?.[0] ?? assert.fail(stdout)
  const { complete, warnings } = await rig.restore(...advice.replaceAll("'", '').split(' '))
  assert.deepEqual([complete, warnings], [true, []])
}

export const TENANTS: Cases = {
  async 'a backlog comes back with its queue, in front of newer jobs, and only once'(rig) {
    await flood(rig, 'q', [...BIG, ...SMALL])
    await rig.lines('XJOB TENANT q small {"paused":true}')
    await rig.backUp()
    const done = await work(rig, 'q', 600)
    assert.equal(await loadedBy(rig, '--keys', '*', '--merge'), 0)
    await rig.mistake('FLUSHALL')
    const fresh = named('big-new-', 1_100)
    await flood(rig, 'q', fresh)
    await undo(rig, '--command', 'FLUSHALL')
    const old = BIG.slice(done.length)
    const got = await work(rig, 'q', old.length + fresh.length)
    assert.deepEqual(
      got.filter(id => !id.includes('new')),
      old,
    )
    assert.deepEqual(got.slice(-100), fresh.slice(-100))
    await rig.lines('XJOB TENANT q small {"reset":true}')
    assert.deepEqual(await work(rig, 'q'), SMALL)
    assert.equal(await loadedBy(rig, '--keys', 'q'), 0)
    assert.equal(mapOf(await rig.lines('XJOB GET q ID big-2500 TENANT big')).state, 'done')
  },

  async 'an export with its import, and a whole restore, keep lines and backlogs'(rig) {
    await flood(rig, 'q', [...BIG, ...SMALL])
    const done = await work(rig, 'q', 1)
    await rig.backUp()
    const file = `${rig.store}.rdb`
    const { stdout } = await rig.slotcast(['export', '--lossy', '--out', file])
    assert.match(stdout, /backlogs of tenants.*\n.*1 key: \{q\}:@tenant:big/)
    for (const isImport of [false, true]) {
      await rig.empty()
      if (!isImport) await rig.restore()
      else assert.equal((await rig.slotcast(['migrate', 'import', file])).code, 0)
      await rig.lines('XJOB DEFINE q {}')
      assert.deepEqual([...done, ...(await work(rig, 'q'))], [...BIG, ...SMALL])
    }
  },

  async 'a queue or a backlog that was deleted alone gets what it has lost'(rig) {
    for (const key of ['q', BACKLOG]) {
      await rig.empty()
      await flood(rig, 'q', BIG)
      await rig.backUp()
      const done = await work(rig, 'q', 700)
      await rig.mistake(`DEL ${key}`)
      await rig.lines('XJOB DEFINE q {}')
      done.push(...(await work(rig, 'q')))
      await undo(rig, '--key', 'q', '--command', 'DEL', '--limit', '1')
      done.push(...(await work(rig, 'q')))
      assert.deepEqual(done.sort(), BIG.toSorted())
    }
  },

  async 'a restore counts the jobs of a backlog, and does not call their queue left out'(rig) {
    for (const mistake of [`DEL ${BACKLOG}`, 'FLUSHALL']) {
      await rig.empty()
      await flood(rig, 'q', BIG)
      await rig.backUp()
      await rig.lines(mistake)
      await flood(rig, 'q', ['small-new'])
      const told = await rig.restore('--keys', 'q', '--merge')
      const lost = mistake === 'FLUSHALL' ? BIG.length : BIG.length - 1_000
      assert.deepEqual([told.complete, told.kept_keys, told.merged_entries], [true, [], lost])
    }
  },

  async 'a merge undoes the trim of a backlog, alone or with its queue'(rig) {
    for (const withQueue of [false, true]) {
      await rig.empty()
      await flood(rig, 'q', BIG)
      await rig.backUp()
      await rig.mistake(`XTRIM ${BACKLOG} MAXLEN 0`)
      if (withQueue) await rig.lines('XTRIM q MAXLEN 0')
      await flood(rig, 'q', ['big-new'])
      await undo(rig, '--key', 'q', '--command', 'XTRIM', '--limit', String(1 + Number(withQueue)))
      assert.deepEqual((await work(rig, 'q')).sort(), [...BIG, 'big-new'].sort())
    }
  },

  async 'each backlog goes in a PUT of its own, since it may cost a search of its queue'(rig) {
    const tenants = named('t', 3)
    for (const tenant of tenants) await flood(rig, 'q', named(`${tenant}-`, 1_001))
    await rig.backUp()
    await rig.lines(`DEL ${tenants.map(tenant => `{q}:@tenant:${tenant}`).join(' ')}`)
    const take = mock.method(FrameWriter.prototype, 'take')
    await rig.restore('--keys', 'q', '--merge').finally(() => take.mock.restore())
    const counts = take.mock.calls.map(({ result }) => `${result}`.match(/:@tenant:/g)?.length)
    assert.deepEqual(counts.filter(Boolean), [1, 1, 1])
  },

  async 'backlogs follow their queue into a copy, and are replaced with it'(_, rig) {
    await flood(rig, 'q', BIG)
    await rig.backUp()
    assert.deepEqual(await work(rig, 'q'), BIG)
    for (const wanted of [BIG, []]) {
      await loadedBy(rig, '--keys', 'q', '--rename', '%k-copy')
      assert.deepEqual([await work(rig, 'q-copy'), await work(rig, 'q')], [wanted, []])
    }
    await flood(rig, 'q', named('dropped-', 1_100))
    await rig.restore('--keys', 'q', '--replace', '--yes')
    assert.deepEqual(await work(rig, 'q'), BIG)
  },

  async 'a partitioned queue gets its backlogs back, in any number of partitions'(_, rig) {
    for (const [from, to] of [
      [2, null],
      [2, 3],
      [0, 3],
      [2, 0],
    ] as const) {
      const name = `q${from}${to}`
      const create = async (count: number): Promise<string> => {
        const layout = new Layout(name, count)
        if (count > 0) await rig.lines(`XJOB CREATE ${name} ${count} {}`)
        for (const key of layout.keys) await rig.lines(`XJOB DEFINE ${key} {} NX`)
        return layout.keys[layout.indexOf('big')] as string
      }
      const old = await create(from)
      await flood(rig, old, BIG)
      await rig.backUp()
      await rig.lines('FLUSHALL')
      const key = to === null ? old : await create(to)
      if (to !== null) await flood(rig, key, ['big-new'])
      assert.equal((await rig.restore('--keys', name)).complete, true)
      assert.deepEqual(
        (await work(rig, key)).filter(id => id !== 'big-new'),
        BIG,
      )
      assert.equal(mapOf(await rig.lines(`XJOB GET ${key} ID big-2500 TENANT big`)).state, 'done')
      await loadedBy(rig, '--keys', name)
      assert.deepEqual(await work(rig, key), [])
    }
  },
}
