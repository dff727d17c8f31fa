// The steps and signals of jobs go wherever the jobs go, and a parent finds its children again.

import assert from 'node:assert/strict'
import { Layout } from '../../../src/broker/jobs/layout.ts'
import { mapOf } from '../../support/delivery/answers.ts'
import { until } from '../../support/until.ts'
import type { Cases, Rig } from './rig.ts'

const ADD = 'JOB 3600000 TABLE'
const IDS = ['parked', 'dead', 'delayed']

type Job = { readonly key: string; readonly entry: string; readonly delivery: string }

async function take(rig: Rig, key: string): Promise<Job> {
  const read = await rig.lines(`XREADGROUP GROUP workers w COUNT 1 BLOCK 9000 STREAMS ${key} >`)
  const entry = /\d+-\d+/.exec(JSON.stringify(read))?.[0] ?? assert.fail('a job is ready')
  const [[, , , count]] = await rig.lines(`XPENDING ${key} workers ${entry} ${entry} 1`)
  return { key, entry, delivery: String(count) }
}

function on(rig: Rig, command: string, { key, entry, delivery }: Job, ...words: string[]) {
  return rig.ask('XJOB', command, key, 'w', entry, delivery, ...words)
}

/** Each of IDS has the cell `kept`, whose value is `of-` and its id. */
async function fill(rig: Rig, key: string): Promise<void> {
  await rig.lines(`XJOB DEFINE ${key} {} NX`)
  for (const id of ['parked', 'dead']) {
    await rig.lines(`XADD ${key} ${ADD} * data x id ${id}`)
    const job = await take(rig, key)
    await on(rig, 'OPEN', job, 'kept', 'step', `of-${id}`)
    if (id === 'dead') await rig.lines(`XNACK ${key} workers FATAL IDS 1 ${job.entry}`)
    else {
      await on(rig, 'OPEN', job, 'go', 'signal', '')
      await on(rig, 'PARK', job, '1', 'go')
    }
  }
  await rig.lines(
    `XADD ${key} ${ADD} DELAY 3600000 * data x id delayed`,
    `XJOB SIGNAL ${key} ID delayed kept of-delayed`,
  )
}

/** Those of IDS that have their own cell in one of `keys`. */
async function keeping(rig: Rig, ...keys: string[]): Promise<string[]> {
  const ids: string[] = []
  for (const id of IDS)
    for (const key of keys) {
      const job = await rig.lines(`XJOB GET ${key} ID ${id}`)
      const cells = job && (await rig.lines(`XJOB CELLS ${key} ${mapOf(job).entry} 0`))
      if (JSON.stringify(cells).includes(`of-${id}`)) ids.push(id)
    }
  return ids
}

async function assertWakes(rig: Rig, key: string): Promise<void> {
  await rig.lines(`XJOB SIGNAL ${key} ID parked go yes`)
  const cell = await on(rig, 'CELL', await take(rig, key), 'kept', 'step')
  assert.match(JSON.stringify(cell), /of-parked/)
}

export const JOURNALS: Cases = {
  async 'journals come back with a cluster, with a queue, and in place of newer ones'(_, rig) {
    await fill(rig, 'q')
    await rig.backUp()
    for (const flags of [[], ['--keys', 'q'], ['--keys', 'q', '--replace', '--yes']]) {
      if (!flags.includes('--replace')) await rig.empty()
      if (flags.length === 2) await rig.lines('XJOB DEFINE q {}')
      assert.equal((await rig.restore(...flags)).complete, true)
      assert.deepEqual(await keeping(rig, 'q'), IDS)
      assert.equal(await rig.lines('XREADGROUP GROUP workers w STREAMS q >'), null)
      await assertWakes(rig, 'q')
    }
    await rig.restore('--keys', 'q', '--rename', '{%k}:old')
    await assertWakes(rig, '{q}:old')
  },

  async 'a part of a queue that was lost alone comes back with its journals'(rig) {
    const mistakes = ['DEL {q}:dead:workers', 'DEL {q}:later', 'DEL {q}:@cells', 'DEL q']
    for (const mistake of [...mistakes, 'XTRIM q MAXLEN 0']) {
      await rig.empty()
      await fill(rig, 'q')
      await rig.backUp()
      await rig.lines(mistake)
      const told = await rig.restore('--keys', 'q', '--merge')
      assert.deepEqual([told.omitted_keys, told.warnings], [[], []], mistake)
      assert.deepEqual(await keeping(rig, 'q'), IDS, mistake)
      await assertWakes(rig, 'q')
    }
  },

  async 'cells that the sweep has dropped come back into a table that has stayed'(rig) {
    await fill(rig, 'q')
    await rig.backUp()
    const length = await rig.lines('XLEN {q}:@cells')
    await rig.lines('XTRIM q MAXLEN 0')
    await until(async () => (await rig.lines('XLEN {q}:@cells')) < length, 'the sweep', 30_000)
    await rig.restore('--keys', 'q', '--merge')
    assert.deepEqual(await keeping(rig, 'q'), IDS)
  },

  async 'journals go into another number of partitions'(_, rig) {
    await fill(rig, 'q')
    await rig.backUp()
    await rig.lines('FLUSHALL', 'XJOB CREATE q 3 {}')
    assert.equal((await rig.restore('--keys', 'q')).complete, true)
    const layout = new Layout('q', 3)
    assert.deepEqual(await keeping(rig, ...layout.keys), IDS)
    await assertWakes(rig, layout.keys[layout.indexOf('parked')])
  },

  async 'a restored child tells its restored parent'(_, rig) {
    await rig.lines('XJOB DEFINE q {}', 'XJOB DEFINE kids {}', `XADD q ${ADD} * data x id p`)
    const open = (job: Job) => on(rig, 'OPEN', job, 'all', 'children', ' 1 0 t kids')
    const parent = await take(rig, 'q')
    const link = (await open(parent))[0].at(-1)
    await rig.ask(...`XADD kids ${ADD} * data x id t:0 @parent`.split(' '), link)
    await on(rig, 'SEAL', parent, 'all')
    await on(rig, 'PARK', parent, '1', 'all')
    await rig.backUp()
    await rig.empty()
    await rig.restore('--keys', '*')
    const woken = await take(rig, 'q')
    assert.equal((await open(woken))[0][6], 'look')
    await on(rig, 'PARK', woken, '1', 'all')
    await rig.lines(`XACK kids workers ${(await take(rig, 'kids')).entry}`)
    assert.equal((await open(await take(rig, 'q')))[0][0], 'done')
  },
}
