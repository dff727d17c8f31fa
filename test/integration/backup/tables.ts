// A queue's table of ids goes wherever its queue goes.

import assert from 'node:assert/strict'
import { Layout } from '../../../src/broker/jobs/layout.ts'
import { command } from '../../support/backup/command-line.ts'
import { mapOf } from '../../support/delivery/answers.ts'
import { extentFiles } from '../../support/long-stream.ts'
import { until } from '../../support/until.ts'
import { upTo } from './queues.ts'
import type { Cases, Rig } from './rig.ts'

const HOUR = 3_600_000

export const named = (prefix: string, count: number): string[] =>
  upTo(count).map(n => `${prefix}${n}`)

/** @returns 0: it was added, 1: it is a duplicate */
export async function add(
  rig: Rig,
  key: string,
  id: string,
  more = '',
  ms = HOUR,
): Promise<unknown> {
  const reply = await rig.lines(`XADD ${key} JOB ${ms} TABLE * data 1 id ${id} ${more}`.trim())
  return (reply as unknown[])[1]
}

export async function fill(rig: Rig, key: string, ids: readonly string[]): Promise<void> {
  await rig.lines(`XJOB DEFINE ${key} {} NX`)
  for (let at = 0; at < ids.length; at += 1_000) {
    const entries = ids.slice(at, at + 1_000).map(id => `2 data 1 id ${id}`)
    await rig.lines(`XADDMANY ${key} ${entries.length} JOB ${HOUR} TABLE * ${entries.join(' ')}`)
  }
}

async function stateOf(rig: Rig, key: string, id: string): Promise<unknown> {
  const job = await rig.lines(`XJOB GET ${key} ID ${id}`)
  return job && mapOf(job).state
}

export async function finishAll(rig: Rig, key: string): Promise<void> {
  const read = await rig.lines(`XREADGROUP GROUP workers w COUNT 5000 STREAMS ${key} >`)
  const entries = JSON.stringify(read).match(/\d{13}-\d+/g) ?? []
  if (entries.length > 0) await rig.lines(`XACK ${key} workers ${entries.join(' ')}`)
}

export async function expectJobs(rig: Rig, key: string, ids: readonly string[], state: string) {
  const found = await Promise.all(
    ids.map(async id => `${id} ${await stateOf(rig, key, id)} ${await add(rig, key, id)}`),
  )
  assert.deepEqual(
    found,
    ids.map(id => `${id} ${state} 1`),
  )
}

export const TABLES: Cases = {
  async 'a table with extents is joined with the one of a queue that was made anew'(rig) {
    const [done, old, fresh] = [named('done', 20), named('old', 3_000), named('new', 20)]
    const some = old.filter((_, i) => i % 50 === 0)
    const dataDir = rig.cluster.node(1).dataDir
    const files = new Set(extentFiles(dataDir))
    await fill(rig, 'q', done)
    await finishAll(rig, 'q')
    await fill(rig, 'q', old)
    const isClosed = () => extentFiles(dataDir).filter(path => !files.has(path)).length > 2
    await until(isClosed, 'the table has extents', 20_000)
    const early = await rig.backUp()
    await fill(rig, 'q', ['late'])
    await rig.backUp()
    await rig.lines('DEL q {q}:@jobs')
    await fill(rig, 'q', fresh)
    assert.equal((await rig.restore('--keys', 'q', '--at', early.time)).loaded, 2)
    await expectJobs(rig, 'q', done, 'done')
    await expectJobs(rig, 'q', [...some, ...fresh], 'waiting')
    await finishAll(rig, 'q')
    const again = async () => {
      const words = [...rig.address, '--keys', 'q', '--json']
      return JSON.parse((await command('restore', rig.store, ...words)).stdout).loaded
    }
    assert.deepEqual([await again(), await again()], [1, 0])
    assert.equal(await add(rig, 'q', 'late'), 1)
    await expectJobs(rig, 'q', [...done, ...some, ...fresh], 'done')
  },

  async 'a lost job stays out if its id was added again'(rig) {
    const job = (id: string, data: string, options = '', fields = '', ms = HOUR) =>
      rig.lines(`XADD q JOB ${ms} TABLE ${options}* data ${data} id ${id} ${fields}`.trim())
    const addAll = async (data: string) => {
      await job('running', data)
      await job('order-7', data)
      await job('edit', data, '', 'id-replace 1')
      await job('delayed', data, `DELAY ${HOUR} `)
      await job('expired', data, '', '', 1)
      await job('order-7', data, 'TENANTS ', '@tenant acme')
    }
    const dataOf = async (state: string) => {
      const [, jobs] = (await rig.lines(`XJOB LIST q ${state} 0 100`)) as unknown[][]
      return jobs.map(each => mapOf(mapOf(each).fields)).map(({ id, data }) => `${id} ${data}`)
    }
    await rig.lines('XJOB DEFINE q {} NX')
    await addAll('lost')
    await job('order-7', 'lost', 'TENANTS ', '@tenant bolt')
    await rig.lines(`XADD q JOB ${HOUR} * data lost id other`)
    await rig.lines('XREADGROUP GROUP workers w COUNT 1 STREAMS q >')
    await rig.backUp()
    await rig.lines('DEL q {q}:@jobs {q}:later {q}:id:other {q}:job:other', 'XJOB DEFINE q {} NX')
    await job('other', 'done')
    await finishAll(rig, 'q')
    await addAll('new')
    const { warnings } = await rig.restore('--keys', 'q')
    assert.match(warnings.join(), /q: left out 6 lost jobs whose id was added again/)
    assert.equal(await stateOf(rig, 'q', 'other'), 'done')
    assert.deepEqual(await dataOf('waiting'), [
      ...['expired lost', 'order-7 lost'],
      ...['running new', 'order-7 new', 'edit new', 'expired new', 'order-7 new'],
    ])
    assert.deepEqual([await dataOf('delayed'), await dataOf('running')], [['delayed new'], []])
  },

  async 'an additional group gets a lost unique job that was done before its id was added again'(
    rig,
  ) {
    const define = 'XJOB DEFINE q {"groups":["audit"]}'
    const job = (data: string) =>
      `XADD q JOB ${HOUR} TABLE * data ${data} id a id-unique unfinished`
    await rig.lines(define, job('lost'))
    await finishAll(rig, 'q')
    await rig.backUp()
    await rig.lines('DEL q {q}:@jobs', define, job('new'))
    await rig.restore('--keys', 'q')
    const dataFor = async (group: string) => {
      const read = await rig.lines(`XREADGROUP GROUP ${group} w COUNT 9 STREAMS q >`)
      return JSON.stringify(read).match(/lost|new/g)
    }
    assert.deepEqual([await dataFor('workers'), await dataFor('audit')], [['new'], ['lost', 'new']])
  },

  async 'a queue gets the ids of its old partitions, and the other way round'(_, rig) {
    for (const [from, to] of [
      [0, 3],
      [2, 0],
      [2, 3],
    ] as const) {
      const name = `q${from}${to}`
      const create = async (count: number) => {
        const layout = new Layout(name, count)
        if (count > 0) await rig.lines(`XJOB CREATE ${name} ${count} {}`)
        for (const key of layout.keys) await rig.lines(`XJOB DEFINE ${key} {} NX`)
        const keyOf = (id: string) => layout.keys[layout.indexOf(id)] as string
        return { keys: layout.keys, keyOf }
      }
      const old = await create(from)
      const [done, waiting] = [named('done', 9), named('waiting', 9)]
      const request = 'id-unique unfinished id-request r'
      for (const id of done) await add(rig, old.keyOf(id), id, request)
      for (const key of old.keys) await finishAll(rig, key)
      for (const id of waiting) await add(rig, old.keyOf(id), id)
      await rig.backUp()
      await rig.lines('FLUSHALL')
      const live = await create(to)
      await add(rig, live.keyOf('new'), 'new')
      assert.equal((await rig.restore('--keys', name)).complete, true)
      for (const id of done) {
        assert.equal(await stateOf(rig, live.keyOf(id), id), 'done')
        assert.equal(await add(rig, live.keyOf(id), id, request), 1)
      }
      for (const key of live.keys) await finishAll(rig, key)
      for (const id of [...waiting, 'new']) await expectJobs(rig, live.keyOf(id), [id], 'done')
    }
  },

  async 'delayed jobs keep their ids, whether they stay or go into a copy'(rig) {
    const delay = (key: string, id: string) =>
      rig.lines(`XADD ${key} JOB ${HOUR} TABLE DELAY ${HOUR} * data 1 id ${id}`)
    await fill(rig, 'q', ['old'])
    await delay('r', 'old')
    await rig.backUp()
    await rig.lines('FLUSHALL')
    await fill(rig, 'q', ['dropped'])
    for (const key of ['q', 'r']) await delay(key, 'new')
    await rig.restore('--keys', 'q', '--replace', '--yes')
    await expectJobs(rig, 'q', ['old'], 'waiting')
    await expectJobs(rig, 'q', ['new'], 'delayed')
    await rig.restore('--keys', 'r', '--rename', '%k-copy')
    assert.deepEqual([await add(rig, 'r-copy', 'old'), await add(rig, 'r', 'old')], [1, 0])
  },

  async 'a table follows its queue into a copy, and is replaced with it'(_, rig) {
    await fill(rig, 'q', ['a'])
    await fill(rig, '{q}', ['twin'])
    await rig.backUp()
    await rig.lines('DEL {q}:@jobs')
    await fill(rig, 'q', ['b'])
    await rig.restore('--keys', 'q', '--rename', '{%k-old}')
    await rig.restore('--keys', '{q}', '--rename', '%k:old')
    await expectJobs(rig, '{q-old}', ['a'], 'waiting')
    await expectJobs(rig, '{q}:old', ['twin'], 'waiting')
    assert.equal(await stateOf(rig, 'q', 'a'), null)
    await rig.restore('--keys', 'q', '--replace', '--yes')
    await expectJobs(rig, 'q', ['a'], 'waiting')
    assert.equal(await add(rig, 'q', 'b'), 0)
    for (const flags of [['--merge'], ['--replace'], ['--rename', '%k-copy']]) {
      await rig.lines(flags[0] === '--rename' ? 'DEL q' : 'DEL q {q}:@jobs')
      assert.equal((await rig.restore('--keys', 'q', ...flags)).complete, true)
      await expectJobs(rig, 'q', ['a'], 'waiting')
    }
    assert.deepEqual(await rig.ask('KEYS', '*copy*'), [])
  },

  async 'a table that has outlived its queue gets back what the sweep has dropped since'(rig) {
    await rig.lines('XJOB DEFINE q {}')
    await add(rig, 'q', 'slow', 'id-unique unfinished', 1)
    await add(rig, 'q', 'b')
    await rig.backUp()
    await rig.lines('DEL q')
    await until(async () => (await rig.lines('XLEN {q}:@jobs')) === 1, 'a sweep', 20_000)
    await rig.restore('--keys', 'q')
    assert.equal(await add(rig, 'q', 'slow', 'id-unique unfinished'), 1)
    await finishAll(rig, 'q')
    await expectJobs(rig, 'q', ['b'], 'done')
  },

  async 'a whole restore, and an export with its import, keep all ids'(rig) {
    const ids = named('id', 3_000)
    const some = ids.filter((_, i) => i % 50 === 0)
    await fill(rig, 'q', ids)
    await finishAll(rig, 'q')
    await rig.backUp()
    const [live, stored] = [`${rig.store}-live.rdb`, `${rig.store}-stored.rdb`]
    for (const words of [[live], [stored, '--from', rig.store]]) {
      const { code, stderr } = await rig.slotcast(['export', '--lossy', '--out', ...words])
      assert.equal(code, 0, stderr)
    }
    for (const file of [null, live, stored]) {
      await rig.empty()
      if (file === null) await rig.restore()
      else assert.equal((await rig.slotcast(['migrate', 'import', file])).code, 0)
      await expectJobs(rig, 'q', some, 'done')
    }
  },
}
