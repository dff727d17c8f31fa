// Configure changes only the settings that it is given.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'

const DAY_MS = 86_400_000

for (const partitions of [undefined, 2]) {
  const kind = partitions ? 'a partitioned queue' : 'a plain queue'
  const start = (name: string) => {
    const site = new Site(name)
    const configure = (settings, queue = 'q') => {
      assert.equal(site.call('configure', { queue, partitions, settings }), null)
      return site.call('describe', { queue }).settings
    }
    const keys = () => (partitions ? site.call('locate') : ['q'])
    return { site, configure, keys }
  }

  test(`a retention of 0 leaves the jobs that keepFinished keeps in ${kind}`, () => {
    const { site, configure, keys } = start('history')
    configure({ keepFinished: 1000 })
    site.put(numbered(100))
    const worker = site.worker({ concurrency: 100 })
    site.nth(worker, 100)
    worker.finishAll(worker.jobs, done())
    site.until('all are done', () => worker.unconfirmed.size === 0)
    assert.equal(configure({ retentionMs: 0 }).keepFinished, 1000)
    site.pass(1_000)
    assert.equal(
      keys().reduce((sum, key) => sum + site.redis(`XLEN ${key}`), 0),
      100,
    )
  })

  test(`a retention comes and goes in ${kind}, and suspends keepFinished meanwhile`, () => {
    const { configure } = start('retentions')
    for (const [i, [first, during, after]] of [
      [{ keepFinished: 1000 }, -1, 1000],
      [{ keepFinished: -1 }, -1, -1],
      [{ keepFinished: -1, retentionMs: 5 * DAY_MS }, -1, -1],
      [{ keepFinished: 7, retentionMs: 5 * DAY_MS }, -1, 7],
      [{ keepFinished: 0 }, -1, 0],
      [{ retentionMs: 5 * DAY_MS }, -1, 0],
      [{}, -1, 0],
    ].entries()) {
      configure(first, `q${i}`)
      const kept = [DAY_MS, 0, 0].map(
        retentionMs => configure({ retentionMs }, `q${i}`).keepFinished,
      )
      assert.deepEqual(kept, [during, after, after], JSON.stringify(first))
    }
  })

  test(`a retention keeps more jobs than an earlier keepFinished in ${kind}`, () => {
    const { site, configure, keys } = start('by age')
    const length = () => keys().reduce((sum, key) => sum + site.redis(`XLEN ${key}`), 0)
    configure({ keepFinished: 10 })
    configure({ retentionMs: DAY_MS })
    if (partitions) site.redis(`DEL ${keys()[0]}`)
    site.put(numbered(100))
    const worker = site.worker({ concurrency: 100 })
    site.nth(worker, 100)
    worker.finishAll(worker.jobs, done())
    site.until('all are done', () => worker.unconfirmed.size === 0)
    site.pass(1_000)
    assert.equal(length(), 100)
    configure({ retentionMs: 0 })
    site.pass(1_000)
    assert.equal(length(), 10 * keys().length)
  })

  test(`no setting of ${kind} changes another, also in a partition that is made again`, () => {
    const { site, configure, keys } = start('absent settings')
    const tenants = { concurrency: 3, rate: [2, 50], weight: 2, paused: false }
    const all = {
      ...{ leaseMs: 900, maxDeliveries: 2, backoffMs: [3, 4], keepFinished: 50, timeoutMs: 700 },
      ...{
        paused: true,
        retentionMs: DAY_MS,
        groups: ['audit'],
        rate: partitions ? [0, 0] : [5, 100],
        maxRunning: partitions ? 0 : 9,
        tenants,
      },
    }
    const changes = {
      ...{ leaseMs: 1, maxDeliveries: 0, backoffMs: [0, 0], timeoutMs: 0, paused: false },
      ...{ retentionMs: 0, rate: [0, 0], keepFinished: -1, maxRunning: 0 },
      tenants: { ...tenants, concurrency: 0 },
    }
    for (const [name, value] of Object.entries(changes)) {
      assert.deepEqual(configure(all), all)
      assert.deepEqual(configure({ [name]: value }), { ...all, [name]: value })
      if (!partitions) continue
      site.redis(`DEL ${keys()[0]}`)
      assert.deepEqual(configure({}), { ...all, [name]: value })
    }
  })
}

test("a worker's keepFinished of -1 outlasts a retention", () => {
  const site = new Site('kept by a worker')
  site.call('configure', { settings: { retentionMs: DAY_MS } })
  site.worker({ settings: { keepFinished: -1 } })
  assert.deepEqual(site.worker({ settings: { keepFinished: -1 } }).warnings, [])
  site.call('configure', { settings: { retentionMs: 0 } })
  assert.equal(site.call('describe').settings.keepFinished, -1)
})
