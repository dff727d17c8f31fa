// Restores beside an application that has made its queues again, in whichever form.

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { Client } from '../../../src/client/client.ts'
import { Load, LoadError } from '../../../src/load/load.ts'
import { WITHIN_MS } from '../../support/backup/asking.ts'
import { command } from '../../support/backup/command-line.ts'
import { DAY_MS } from '../../support/backup/samples.ts'
import { variants } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { beforeKeysArrive } from './partitions.ts'
import { awaitReply, upTo, withClient } from './queues.ts'
import type { Cases, Rig } from './rig.ts'

const JOBS = 18
const ORDERS = 3
/** The partitions in the backup, and in the new application. */
const FORMS = [
  [4, 0],
  [0, 3],
  [4, 6],
  [4, 4],
  [0, 0],
] as const
const ALL = ['--keys', '*']

const queueOf = (client: Client, partitions: number) =>
  client.queue<string>('orders', partitions === 0 ? {} : { partitions })

/** Gives `orders` jobs in each state. Their data and ids begin with `side`. */
async function fill(client: Client, partitions: number, side: string): Promise<void> {
  const queue = queueOf(client, partitions)
  await queue.configure({ maxDeliveries: 1, groups: ['audit', side] })
  const handle = ({ data }: { data: string }): string => {
    if (data.endsWith('dead')) throw new Error('broken')
    return data
  }
  const worker = queue.work(handle, { onFailure: () => {} })
  await queue.run(`${side}-done`, { id: `${side}-done`, waitMs: WITHIN_MS })
  await queue.add(`${side}-dead`, { id: `${side}-dead`, order: 'x' })
  const hasDied = async () => (await queue.get(`${side}-dead`))?.state === 'dead'
  await until(hasDied, 'the job dies', WITHIN_MS)
  await worker.close()
  await Promise.all(
    upTo(JOBS).map(n =>
      queue.add(`${side}-${n}`, { order: `o${n % ORDERS}`, ...(n % 2 && { id: `${side}-${n}` }) }),
    ),
  )
  await queue.add(`${side}-later`, { id: `${side}-later`, order: 'y', delayMs: DAY_MS })
  for (const name of [side, 'both']) await queue.add(side, { every: { name, rule: DAY_MS } })
}

/** Runs the jobs of a group, until `count` are done. */
async function drained(client: Client, count: number, group = 'workers'): Promise<string[]> {
  const done: string[] = []
  const worker = queueOf(client, 0).work(({ data }) => void done.push(data), { group })
  await until(() => done.length >= count, `${group} runs ${count} jobs`, WITHIN_MS)
  await worker.close()
  return done
}

async function checkBothSides(client: Client, partitions: number): Promise<void> {
  const queue = queueOf(client, 0)
  const { counts, partitions: all } = await queue.describe()
  assert.deepEqual(
    [all.length, counts.waiting, counts.delayed, counts.dead, counts.schedules],
    [partitions, 2 * JOBS, 2, 2, 3],
  )
  const schedules = (await queue.schedules()).map(({ name, data }) => `${name} ${data}`)
  assert.deepEqual(schedules.sort(), ['both new', 'new new', 'old old'])
  assert.equal((await queue.get('old-done'))?.result, 'old-done')
  const waiting = await queue.get('old-5')
  assert.deepEqual([waiting?.state, waiting?.data], ['waiting', 'old-5'])
  await queue.add('duplicate', { id: 'old-5', order: `o${5 % ORDERS}` })
  for (const id of ['old-dead', 'old-later', 'new-later']) assert.ok(await queue.retry(id), id)
  const done = await drained(client, 2 * JOBS + 3)
  for (const side of ['old', 'new'])
    for (const order of upTo(ORDERS)) {
      const own = upTo(JOBS).flatMap(n => (n % ORDERS === order ? `${side}-${n}` : []))
      assert.deepEqual(
        done.filter(data => own.includes(data)),
        own,
      )
    }
  const others = done.filter(data => !/\d$/.test(data)).sort()
  assert.deepEqual(others, ['new-later', 'old-dead', 'old-later'])
  assert.equal((await queue.get('old-5'))?.state, 'done')
  assert.equal((await queue.describe()).counts.waiting, 0)
  const audited = await drained(client, 2 * (JOBS + 3), 'audit')
  assert.equal(new Set(audited).size, audited.length)
}

async function lose(rig: Rig, partitions: number): Promise<void> {
  await rig.empty()
  await withClient(rig, client => fill(client, partitions, 'old'))
  await rig.backUp()
  await rig.empty()
}

/** Lets a restore fail when it has waited `count` times for its keys. @returns whether it came so far */
async function interrupted(rig: Rig, count: number): Promise<boolean> {
  const original = Load.prototype.flush
  let left = count
  const flush = mock.method(Load.prototype, 'flush', async function (this: Load) {
    await original.call(this)
    if (--left === 0) throw new LoadError('interrupted')
  })
  const { code, stderr } = await command('restore', rig.store, ...rig.address, ...ALL)
  flush.mock.restore()
  assert.equal(code, left === 0 ? 1 : 0, stderr)
  return left === 0
}

export const NEW_APPLICATION: Cases = {
  async 'jobs in each state join a queue of any form, once'(_, rig) {
    for (const [old, live] of variants(FORMS, 2)) {
      await lose(rig, old)
      await withClient(rig, async client => {
        await fill(client, live, 'new')
        const foretold = await rig.restore(...ALL, '--dry-run')
        const { complete, warnings, merged } = await rig.restore(...ALL)
        assert.deepEqual([complete, warnings.length], [true, Number(old !== live)], `${warnings}`)
        assert.deepEqual([foretold.warnings, foretold.merged], [warnings, merged])
        assert.equal((await command('restore', rig.store, ...rig.address, ...ALL)).code, 10)
        await checkBothSides(client, live)
      })
    }
  },

  async 'a name that is taken during the restore gets the old jobs'(_, rig) {
    for (const [old, live] of variants(FORMS, 1)) {
      await lose(rig, old)
      await withClient(rig, async client => {
        beforeKeysArrive(() => fill(client, live, 'new'))
        assert.equal((await rig.restore(...ALL)).complete, true)
        await checkBothSides(client, live)
      })
    }
  },

  async 'a key of another type is named and left out, and all others are restored'(_, rig) {
    await rig.lines('XADD mail * data 1', 'XADD taken * data 1', 'SET newer old')
    await rig.backUp()
    await rig.lines('FLUSHALL', 'HSET taken a 1', 'SET newer new')
    const { code, stdout, stderr } = await command('restore', rig.store, ...rig.address, ...ALL)
    assert.equal(code, 12)
    assert.match(stderr, /left out: taken: the name is taken by a hash\. --rename/)
    assert.match(stdout, /Restored 1 key.*\nNot all is restored.*newer.*do not fit: taken/s)
    assert.deepEqual([await rig.lines('XLEN mail'), `${await rig.lines('GET newer')}`], [1, 'new'])
  },

  async 'a schedule that was added again with another order exists once'(_, rig) {
    const schedule = (client: Client, partitions: number, side: string, shift: number) =>
      Promise.all(
        upTo(8).map(n =>
          queueOf(client, partitions).add(side, {
            every: { name: `s${n + shift}`, rule: DAY_MS },
            order: `${side}${n}`,
          }),
        ),
      )
    for (const [old, live] of FORMS.slice(1, 4)) {
      await rig.empty()
      await withClient(rig, client => schedule(client, old, 'old', 0))
      await rig.backUp()
      await rig.empty()
      await withClient(rig, async client => {
        await schedule(client, live, 'new', 1)
        await rig.restore(...ALL)
        const all = (await queueOf(client, 0).schedules()).map(
          ({ name, data }) => `${name} ${data}`,
        )
        assert.deepEqual(all.sort(), ['s0 old', ...upTo(8).map(n => `s${n + 1} new`)])
      })
    }
  },

  async 'a queue that is too large to be rearranged is left out, and comes with more memory'(
    _,
    rig,
  ) {
    for (const [old, live] of FORMS.slice(0, 3)) {
      await rig.empty()
      await withClient(rig, client => fill(client, old, 'old'))
      await rig.lines('XADD mail * data 1')
      await rig.backUp()
      await rig.empty()
      await withClient(rig, async client => {
        await fill(client, live, 'new')
        const memory = mock.method(process, 'availableMemory', () => 4_096)
        const omitted = await rig.incomplete(rig, ...ALL).finally(() => memory.mock.restore())
        assert.deepEqual(Object.keys(omitted), ['orders'])
        assert.match(`${Object.values(omitted)}`, /too little memory/)
        const { counts } = await queueOf(client, 0).describe()
        assert.deepEqual([await rig.lines('XLEN mail'), counts.waiting], [1, JOBS])
        await rig.restore('--keys', 'orders')
        await checkBothSides(client, live)
      })
    }
  },

  async 'a restore that is interrupted at any step doubles no job'(_, rig) {
    for (const [old, live] of FORMS.slice(0, 4))
      for (let step = 1, goesOn = true; goesOn; step += 1) {
        await lose(rig, old)
        await withClient(rig, async client => {
          const isEarly = old !== live
          if (isEarly) await fill(client, live, 'new')
          goesOn = await interrupted(rig, step)
          if (goesOn) await rig.restore(...ALL)
          if (isEarly) await checkBothSides(client, live)
          else assert.equal((await queueOf(client, 0).describe()).counts.waiting, JOBS)
        })
      }
  },

  async 'a restore with --before that is interrupted in any shard skips no key'(_, rig) {
    const { drain } = Load.prototype
    for (const count of [10, 40, 75]) {
      await rig.empty()
      await rig.lines(...upTo(80).map(n => (n < 12 ? `XADD s${n} * n ${n}` : `SET k${n} ${n}`)))
      const before = await rig.contents()
      await rig.backUp()
      await rig.lines('FLUSHALL')
      await rig.backUp()
      const { stdout } = await command('backup', 'find', rig.store, '--command', 'FLUSHALL')
      const byShard = Map.groupBy(stdout.match(/^\d+\/\d+\+\d+/gm) ?? [], at => at.split('/')[0])
      const flags = [...ALL, '--before', ...Array.from(byShard.values(), all => `${all.at(-1)}`)]
      assert.ok(byShard.size > 1)
      const sent = mock.method(Load.prototype, 'endKey')
      const isFull = mock.getter(Load.prototype, 'isFull', () => true)
      const cut = mock.method(Load.prototype, 'drain', async function (this: Load) {
        if (sent.mock.callCount() < count) return
        for (const mocked of [sent, isFull, cut]) mocked.mock.restore()
        await drain.call(this)
        await this.flush()
        throw new LoadError('interrupted')
      })
      const { code, stderr } = await command('restore', rig.store, ...rig.address, ...flags)
      assert.deepEqual([code, stderr.endsWith('interrupted\n')], [1, true], stderr)
      await rig.restore(...flags)
      assert.deepEqual(await rig.contents(), before, `after ${count} keys`)
    }
  },

  async 'a queue that was only configured gets its partitions back, and keeps its new settings'(
    _,
    rig,
  ) {
    await lose(rig, 4)
    await withClient(rig, async client => {
      const queue = queueOf(client, 0)
      await queue.configure({ leaseMs: 7_000, groups: ['fresh'] })
      assert.equal((await rig.restore(...ALL)).complete, true)
      const { partitions, settings, counts } = await queue.describe()
      assert.deepEqual(
        [partitions.length, settings?.leaseMs, settings?.maxDeliveries, counts.waiting],
        [4, 7_000, 1, JOBS],
      )
      assert.deepEqual(settings?.groups.toSorted(), ['audit', 'fresh', 'old'])
    })
  },

  async 'a queue with a rate, or with only a delayed job, stays plain'(_, rig) {
    for (const line of [
      'XJOB DEFINE orders {"rate":[900,1]}',
      `XADD orders DELAY ${DAY_MS} * data 1`,
    ]) {
      await lose(rig, 4)
      await rig.lines(line)
      assert.equal((await rig.restore(...ALL)).complete, true)
      await withClient(rig, async client => {
        const { partitions, counts } = await queueOf(client, 0).describe()
        const delayed = line.includes('DELAY') ? 2 : 1
        assert.deepEqual([partitions.length, counts.waiting, counts.delayed], [0, JOBS, delayed])
      })
    }
  },

  async 'running jobs of both sides keep their attempts and their order'(_, rig) {
    const hold = async (client: Client, partitions: number, side: string) => {
      const queue = queueOf(client, partitions)
      await queue.configure({ leaseMs: 500, backoffMs: [0, 0], keepFinished: 100 })
      for (const n of upTo(JOBS)) await queue.add(`${side}-${n}`, { order: `o${n % ORDERS}` })
      const keys = (await queue.describe()).partitions.map(({ key }) => key)
      for (const key of keys.length > 0 ? keys : ['orders'])
        await rig.lines(`XREADGROUP GROUP workers gone COUNT 99 STREAMS ${key} >`)
    }
    for (const [old, live] of FORMS) {
      await rig.empty()
      await withClient(rig, client => hold(client, old, 'old'))
      await rig.backUp()
      await rig.empty()
      await withClient(rig, async client => {
        await hold(client, live, 'new')
        await rig.restore(...ALL)
        const done = await drained(client, 2 * JOBS)
        for (const side of ['old', 'new'])
          for (const order of upTo(ORDERS)) {
            const own = upTo(JOBS).flatMap(n => (n % ORDERS === order ? `${side}-${n}` : []))
            assert.deepEqual(
              done.filter(data => own.includes(data)),
              own,
            )
          }
      })
    }
  },

  async 'a backlog on disk is rearranged as well'(rig) {
    const all = upTo(20_000).map(n => `${n} ${'x'.repeat(200)}`)
    await withClient(rig, async client => {
      const queue = queueOf(client, 2)
      for (let at = 0; at < all.length; at += 500)
        await Promise.all(all.slice(at, at + 500).map(data => queue.add(data)))
    })
    const hasExtents = async () => /^slotcast_extents\S* [1-9]/m.test(await rig.cluster.metrics(1))
    await until(hasExtents, 'entries move to disk', WITHIN_MS)
    await rig.backUp()
    await rig.empty()
    await withClient(rig, async client => {
      await queueOf(client, 0).add('new')
      await rig.restore(...ALL)
      const done: string[] = []
      queueOf(client, 0).work(({ data }) => void done.push(data), { concurrency: 200 })
      await until(() => done.length > all.length, 'all jobs run', WITHIN_MS)
      assert.deepEqual(done.sort(), [...all, 'new'].sort())
    })
  },

  async 'a queue that is too large to be held claims its name at the start'(rig) {
    const data = 'x'.repeat(1024 * 1024)
    await withClient(rig, async client => {
      for (const _ of upTo(72)) await queueOf(client, 4).add(data)
    })
    await rig.backUp()
    await rig.empty()
    // The first wait comes before the list, and the second after it.
    assert.ok(await interrupted(rig, 2))
    await withClient(rig, async client => {
      await queueOf(client, 0).add('new')
      assert.equal((await queueOf(client, 0).describe()).counts.waiting, 1)
      await rig.restore(...ALL)
      const { partitions, counts } = await queueOf(client, 0).describe()
      assert.deepEqual([partitions.length, counts.waiting], [4, 73])
    })
  },

  async 'a worker of a plain queue gets the jobs of old partitions'(_, rig) {
    await lose(rig, 4)
    await withClient(rig, async client => {
      const done: string[] = []
      queueOf(client, 0).work(({ data }) => void done.push(data))
      await queueOf(client, 0).add('new')
      await until(() => done.length === 1, 'the new job runs', WITHIN_MS)
      await awaitReply(rig, 'XLEN orders', 0)
      await rig.restore(...ALL)
      await until(() => done.length > JOBS, 'the old jobs run', WITHIN_MS)
      assert.deepEqual(done.toSorted(), ['new', ...upTo(JOBS).map(n => `old-${n}`)].sort())
    })
  },
}
