// Each page shows what commands answer, and each of its actions does what it says.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Overview } from '../../src/api/schemas/overview.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { Connection, fieldOf, listOf, pendingOf } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'
import {
  cells,
  confirm,
  figure,
  goTo,
  loaded,
  needsChromium,
  overflow,
  press,
  section,
  settles,
  submit,
  textOf,
} from './browser.ts'
import { Stage } from './stage.ts'

const stage = Stage.shared(own => own.configure('stuck-after-ms', 3_600_000))

const grouped = (value: unknown): string => Number(value).toLocaleString('en-US')
const run = (key: string, line: string) => stage().askFor(key, ...line.split(' '))

/** Entries with the IDs 1-0 to `length`-0. */
async function fill(key: string, length: number): Promise<void> {
  const { client } = stage()
  await Promise.all(
    Array.from({ length }, (_, i) => client.command('XADD', key, `${i + 1}-0`, 'n', i + 1)),
  )
}

test(
  'an empty cluster teaches the first step, and the first entry makes a stream',
  needsChromium,
  () =>
    stage().visit('', async page => {
      await page.getByText('There are no streams yet').waitFor()
      await press(page, 'Add an entry')
      await page.getByRole('button', { name: 'Another field' }).click()
      const values = {
        Stream: 'first',
        'Field 1': 'b',
        'Value 1': '1',
        'Field 2': 'a',
        'Value 2': 'x y',
      }
      const [id] = /\d+-\d+/.exec(await confirm(page, values)) ?? []
      assert.deepEqual(await run('first', 'XRANGE first - +'), [[id, ['b', '1', 'a', 'x y']]])
      await loaded(page, 'first')
      await press(page, 'Delete')
      await submit(page, { 'Type first to confirm': 'firs' })
      await page.getByRole('alert').getByText('Nothing was changed').waitFor()
      assert.equal(await run('first', 'EXISTS first'), 1)
      await confirm(page, { 'Type first to confirm': 'first' })
      assert.equal(await run('first', 'EXISTS first'), 0)
    }),
)

test(
  'the figures of the overview, the streams and a stream are those of commands',
  needsChromium,
  async () => {
    await fill('orders', 1_234)
    await fill('returns', 7)
    await run('orders', 'XGROUP CREATE orders billing 0')
    await run('orders', 'XGROUP CREATE orders audit 1200')
    await run('orders', 'XREADGROUP GROUP billing w1 COUNT 5 STREAMS orders >')
    await run('orders', 'XREADGROUP GROUP billing w2 COUNT 3 STREAMS orders >')
    const groups = listOf(await run('orders', 'XINFO GROUPS orders')).map(group =>
      ['name', 'lag', 'pending', 'consumers'].map((name, i) =>
        (i === 0 ? String : grouped)(fieldOf(group, name)),
      ),
    )
    const kiB = Number(await run('orders', 'MEMORY USAGE orders')) / 1024
    await stage().visit('', async page => {
      await settles(() => figure(page, 'Lag'), grouped(1_226 + 34))
      await page.getByText('of 2 streams and 0 lists, with 2 groups').waitFor()
      await page.getByRole('link', { name: 'All streams' }).click()
      const rows = () =>
        cells(page.locator('main'), 'Name', 'Length', 'Groups', 'Lag', 'Pending', 'Leader')
      const leader = async (key: string) => `n${await stage().cluster.leaderOf(key)}`
      await settles(rows, async () => [
        ['orders', '1,234', '2', '1,226', '8', await leader('orders')],
        ['returns', '7', '', '', '', await leader('returns')],
      ])
      await page.getByRole('searchbox').fill('turn')
      await settles(() => cells(page.locator('main'), 'Name'), [['returns']])
      await goTo(page, 'streams/orders')
      const shown = () => cells(section(page, 'Groups'), 'Name', 'Lag', 'Pending', 'Consumers')
      await settles(async () => (await shown()).sort(), groups.sort())
      assert.equal(await figure(page, 'Length'), grouped(await run('orders', 'XLEN orders')))
      assert.equal(await figure(page, 'Last entry ID'), '1234-0')
      assert.equal(await figure(page, 'Size'), `${Math.round(kiB)} KiB`)
      assert.equal(await figure(page, 'In memory'), `${Math.round(kiB)} KiB`)
      assert.equal(await figure(page, 'On disk'), '0 B')
    })
  },
)

fullTest('rates, CPU and memory stand under their titles, in their units', needsChromium, () =>
  stage().visit('streams', async page => {
    // Real figures change all the time. test/unit/broker/queue-monitor/load.test.ts compares them with INFO.
    const real = (await (await fetch(new URL('/v1/overview', page.url()))).json()) as Overview
    const load = {
      ...{ commandRate: 1_234.4, clients: 7, cpu: 0.256, uptimeMs: 90_000 },
      ...{ memoryBytes: 3 * 2 ** 20, memoryLimitBytes: 2 ** 31 },
      ...{ diskUsedBytes: 64 * 2 ** 20, diskFreeBytes: 5 * 2 ** 30, extentBytes: 48 * 2 ** 20 },
    }
    const json = {
      ...real,
      totals: { ...real.totals, writeRate: 200, deliveryRate: 2.5, writeP99Ms: 24 },
      nodes: [{ node: 'n1', up: true, state: 'active', leaders: 1, load }],
    }
    await page.route('**/v1/events', route => route.abort())
    await page.route('**/v1/overview', route => route.fulfill({ json }))
    await goTo(page, '')
    await page.reload()
    const titles = [
      'Commands',
      'Clients',
      'CPU',
      'Memory',
      'Disk used',
      'Extents',
      'Disk free',
      'Uptime',
    ]
    await settles(
      () => cells(section(page, 'Nodes'), ...titles),
      [['1,234/s', '7', '26 %', '3 MiB of 2 GiB', '64 MiB', '48 MiB', '5 GiB', '1.5 min']],
    )
    const charts = ['Written', 'Delivered', 'Write, p99'].map(title => figure(page, title))
    assert.deepEqual(await Promise.all(charts), ['200/s', '2.5/s', '24 ms'])
  }),
)

fullTest(
  'the overview shows what holds the memory, and the nearest limit',
  needsChromium,
  async () => {
    const value = 'x'.repeat(2 ** 20)
    await run('held', `XADD held DELAY 600000 * a ${value} b ${value}`)
    await run('held', `RPUSH {held}list ${value} ${value} ${value}`)
    await stage().visit('', async page => {
      const first = async (title: string, ...columns: string[]) =>
        (await cells(section(page, title), ...columns))[0]
      await settles(() => first('Memory', 'Delayed jobs'), ['2 MiB'])
      assert.match(String(await first('Memory', 'Other keys')), /^3(\.\d)? MiB$/)
      const json = (await (await fetch(new URL('/v1/overview', page.url()))).json()) as Overview
      Object.assign(json.nodes?.[0]?.load ?? {}, {
        nearestLimit: { name: 'resident', usedBytes: 220 * 2 ** 20, limitBytes: 230 * 2 ** 20 },
        memoryParts: { entries: 1, pending: 2, delayed: 3, keys: 4, clients: 5, cache: 6, rest: 7 },
      })
      await page.route('**/v1/events', route => route.abort())
      await page.route('**/v1/overview', route => route.fulfill({ json }))
      await page.reload()
      await settles(() => first('Nodes', 'Memory'), ['220 MiB of 230 MiB resident'])
      const titles = [
        'Entries',
        'Pending',
        'Delayed jobs',
        'Other keys',
        'Clients',
        'Cache',
        'Rest',
      ]
      assert.deepEqual(
        await first('Memory', ...titles),
        titles.map((_, i) => `${i + 1} B`),
      )
    })
    assert.equal(await run('held', 'DEL {held}:later {held}list'), 2)
  },
)

fullTest('entries are paged, found by ID, deleted and trimmed', needsChromium, async () => {
  await fill('paged', 60)
  await stage().visit('streams/paged', async page => {
    const entries = section(page, 'Entries')
    const first = async () => (await cells(entries, 'ID', 'Fields'))[0]
    await settles(first, ['60-0', 'n 60'])
    await entries.getByRole('button', { name: 'Next' }).click()
    await settles(first, ['35-0', 'n 35'])
    await entries.getByLabel('From an entry ID or a time').fill('50-0')
    await page.keyboard.press('Enter')
    await settles(first, ['50-0', 'n 50'])
    await entries.getByRole('button', { name: '50-0' }).click()
    await press(page, 'Delete the entry')
    await confirm(page)
    await settles(first, ['51-0', 'n 51'])
    await press(page, 'Trim')
    await submit(page, { 'Keep the newest': 'many' })
    await page.getByRole('alert').getByText('"many" is not a whole number').waitFor()
    assert.equal(await confirm(page, { 'Keep the newest': '4' }), 'Deleted 55 entries.')
    assert.equal(await run('paged', 'XLEN paged'), 4)
  })
})

fullTest('a list shows its items, and is deleted', needsChromium, async () => {
  await run('jobs', 'RPUSH jobs resize mail')
  await stage().visit('lists', async page => {
    await settles(() => cells(page.locator('main'), 'Name', 'Length'), [['jobs', '2']])
    await page.getByRole('link', { name: 'jobs' }).click()
    await settles(
      () => cells(section(page, 'Items'), 'Index', 'Value'),
      [
        ['0', 'resize'],
        ['1', 'mail'],
      ],
    )
    await press(page, 'Delete')
    await confirm(page, { 'Type jobs to confirm': 'jobs' })
    await page.getByText('There are no lists').waitFor()
  })
})

const pending = async () =>
  pendingOf(await run('work', 'XPENDING work g - + 100')).map(({ id, consumer, deliveries }) => [
    id,
    consumer || 'waiting for a worker',
    String(deliveries),
  ])

test('selected entries are claimed, acked, nacked and rejected', needsChromium, async () => {
  await fill('work', 6)
  await run('work', 'XGROUP CREATE work g 0')
  await run('work', 'XREADGROUP GROUP g w1 COUNT 4 STREAMS work >')
  await run('work', 'XREADGROUP GROUP g w2 COUNT 1 STREAMS work >')
  await stage().visit('streams/work/groups/g', async page => {
    const table = section(page, 'Pending entries')
    await settles(
      () => cells(section(page, 'Consumers'), 'Name', 'Pending'),
      [
        ['w1', '4'],
        ['w2', '1'],
      ],
    )
    assert.deepEqual([await figure(page, 'Lag'), await figure(page, 'Pending')], ['1', '5'])
    const steps = {
      '1-0': 'Claim',
      '2-0': 'Ack',
      '3-0': 'Nack',
      '4-0': 'Reject',
    }
    for (const [id, action] of Object.entries(steps)) {
      await table.getByLabel(`Select ${id}`).check()
      await press(table, action)
      await confirm(page)
      await settles(() => cells(table, 'Entry ID', 'Consumer', 'Deliveries'), pending)
      if (await table.getByLabel(`Select ${id}`).isVisible())
        await table.getByLabel(`Select ${id}`).uncheck()
    }
    const owners = (await pending()).map(([id, consumer]) => `${id} ${consumer}`)
    assert.deepEqual(owners, ['1-0 w2', '3-0 waiting for a worker', '5-0 w2'])
    await settles(() => cells(section(page, 'Dead letters'), 'Entry', 'Fields'), [['4-0', 'n 4']])
  })
})

fullTest(
  'its settings, pause, position and consumers are changed, and it is deleted',
  needsChromium,
  () =>
    stage().visit('streams/work/groups/g', async page => {
      const setting = async (name: string) =>
        fieldOf(await run('work', 'XINFO SETTINGS work g'), name)
      await press(page, 'Settings')
      await confirm(page, {
        Lease: '2 h',
        'First retry after': '250 ms',
        'Prefetch per consumer': '9',
      })
      assert.deepEqual(await Promise.all(['lease', 'backoff', 'prefetch'].map(setting)), [
        7_200_000,
        [250, 60_000],
        9,
      ])
      await settles(() => figure(page, 'Lease'), '2 h')
      await press(page, 'Pause')
      await confirm(page)
      assert.equal(await setting('paused'), 1)
      await press(page.locator('.verdict'), 'Resume')
      await confirm(page)
      assert.equal(await setting('paused'), 0)
      await press(page, 'Seek')
      await confirm(page, { 'Continue after': '$' })
      await press(section(page, 'Consumers').getByRole('row', { name: 'w1' }), 'Delete')
      await confirm(page)
      const [group] = listOf(await run('work', 'XINFO GROUPS work'))
      assert.deepEqual(
        [fieldOf(group, 'last-delivered-id'), fieldOf(group, 'consumers')],
        ['6-0', 1],
      )
      await press(page, 'Delete')
      await confirm(page, { 'Type g to confirm': 'g' })
      await page.getByText('This stream has no groups').waitFor()
      assert.deepEqual(
        [await run('work', 'XINFO GROUPS work'), await run('work', 'XLEN work')],
        [[], 6],
      )
    }),
)

test('channels, clients and the slow log are those of all nodes', needsChromium, async () => {
  const { cluster } = stage()
  const listeners = await Promise.all([2, 3].map(node => Connection.open(cluster.respPort(node))))
  await listeners[0]?.ask(['CLIENT', 'SETNAME', 'reporter'])
  for (const listener of listeners) await listener.ask(['SUBSCRIBE', 'news'])
  await stage().ask(3, 'CONFIG', 'SET', 'slowlog-log-slower-than', 0)
  await stage().ask(3, 'ECHO', 'a slow one')
  await stage().ask(1, 'SLOTCAST', 'OVERVIEW')
  await stage().ask(3, 'CONFIG', 'SET', 'slowlog-log-slower-than', -1)
  await stage().visit('channels', async page => {
    const main = page.locator('main')
    await settles(() => cells(main, 'Name', 'Subscribers', 'On nodes'), [['news', '2', 'n2, n3']])
    await goTo(page, 'clients?match=reporter')
    await settles(
      () => cells(main, 'Node', 'Protocol', 'Last command'),
      [['n2', 'RESP', 'subscribe subscribed']],
    )
    await press(page, 'Disconnect')
    await confirm(page)
    await settles(async () => listeners.map(({ isOpen }) => isOpen), [false, true])
    await goTo(page, 'slowlog')
    await main.getByRole('row', { name: /ECHO "a slow one".*n3/ }).waitFor()
    const reports = main.getByRole('row', { name: /SLOTCAST OVERVIEW.*LOCAL/ })
    assert.equal(await reports.count(), 0)
    await main.getByRole('button', { name: 'Show all' }).click()
    await reports.first().waitFor()
    await press(page, 'Clear')
    await confirm(page)
    assert.equal(await stage().ask(3, 'SLOWLOG', 'LEN'), 0)
  })
  for (const listener of listeners) listener.close()
})

fullTest('a gRPC connection with several calls is one client', needsChromium, async () => {
  // A consumer has a session beside that of the client's commands.
  await fill('calls', 1)
  await run('calls', 'XGROUP CREATE calls g 0')
  const consumer = stage().client.consume({ group: 'g', consumer: 'w', streams: ['calls'] })
  await consumer.next()
  await stage().visit('clients', async page => {
    const rows = () => cells(page.locator('main'), 'Node', 'Client', 'Protocol')
    await settles(
      async () => (await rows()).some(row => /^gRPC \d+ sessions$/.test(`${row[2]}`)),
      true,
    )
    const clients = (await rows()).map(([node, client]) => `${node} ${client}`)
    assert.deepEqual(clients, [...new Set(clients)])
  })
  await consumer.stop()
})

fullTest('the overview and the cluster page agree on what a node leads', needsChromium, () =>
  stage().visit('', async page => {
    await stage().cluster.awaitHome()
    const leads = async () => (await cells(section(page, 'Nodes'), 'Leads')).flat()
    await settles(leads, ['1 shard', '1 shard', '1 shard'])
    await goTo(page, 'cluster')
    await loaded(page, 'Cluster')
    const texts = await leads()
    assert.equal(texts.filter(text => /^1 shard \(#\d( \+ meta)?\)$/.test(text)).length, 3)
    assert.equal(texts.filter(text => text.includes('meta')).length, 1)
  }),
)

fullTest(
  'a group that has work and delivers nothing is not shown as flowing',
  needsChromium,
  async () => {
    await fill('slow', 1)
    await run('slow', 'XGROUP CREATE slow g 0')
    await run('slow', 'XREADGROUP GROUP g w1 STREAMS slow >')
    await run('slow', 'XCLAIM slow g w1 0 1-0 IDLE 74000 JUSTID')
    await stage().visit('streams?match=slow', async page => {
      await settles(() => cells(page.locator('main'), 'State', 'Pending'), [['waiting', '1']])
      await goTo(page, 'streams/slow')
      const groups = () => cells(section(page, 'Groups'), 'State', 'Oldest pending')
      await settles(async () => /^waiting,(\d+ s|[2-9] min)$/.test(`${await groups()}`), true)
    })
  },
)

fullTest(
  'jobs are counted, found, retried and removed, and their texts stay text',
  needsChromium,
  async () => {
    const { client } = stage()
    const markup = '<img src=x onerror=alert(1)>'
    const [id, data] = ['<b>a/b?c#d</b>', JSON.stringify(markup)]
    await client.command(
      'XADD',
      'pdf',
      'JOB',
      600_000,
      'DELAY',
      600_000,
      '*',
      'data',
      data,
      'id',
      id,
    )
    await run('pdf', 'XADD pdf EVERY nightly 86400000 * data 1')
    await stage().visit(`search?${new URLSearchParams({ match: id })}`, async page => {
      const jobs = section(page, 'Jobs')
      const list = (name: string) => jobs.getByRole('link', { name, exact: true }).click()
      await jobs.getByRole('link', { name: id }).click()
      await settles(() => figure(page, 'State'), 'delayed')
      await list('Schedules 1')
      await settles(() => cells(jobs, 'Job', 'Rule'), [['nightly', 'every 1 d']])
      await press(jobs, 'Remove')
      assert.equal(await confirm(page), 'Removed nightly.')
      await list('Delayed 1')
      await press(jobs, 'Retry')
      await confirm(page)
      await run('pdf', 'XGROUP CREATE pdf workers 0')
      await run('pdf', 'XGROUP CFGSET pdf workers MAXDELIVERIES 5')
      const [entry] =
        /\d+-\d+/.exec(`${await run('pdf', 'XREADGROUP GROUP workers w1 STREAMS pdf >')}`) ?? []
      await list('Running 1')
      await settles(
        async () => /^w1,[\d.]+ m?s$/.test(`${await cells(jobs, 'Worker', 'Running time')}`),
        true,
      )
      await client.command(
        'XNACK',
        'pdf',
        'workers',
        'FATAL',
        'IDS',
        1,
        `${entry}`,
        'REASON',
        markup,
      )
      await list('Dead 1')
      await settles(() => cells(jobs, 'Job', 'Data', 'Error'), [[id, data, markup]])
      await page.getByRole('link', { name: 'Groups and charts' }).click()
      await section(page, 'Entries')
        .getByRole('button', { name: `${entry}` })
        .click()
      await settles(
        () => cells(page.getByRole('dialog'), 'State'),
        [['not pending, outcome unknown']],
      )
      await page.keyboard.press('Escape')
      await jobs.getByRole('searchbox').fill(id)
      await settles(() => jobs.locator('.failure, pre').allTextContents(), [markup, data])
      await page.setViewportSize({ width: 375, height: 800 })
      await settles(() => overflow(page), 0)
      assert.equal(await jobs.locator('img').count(), 0)
      await press(jobs, 'Remove')
      await confirm(page)
      await jobs.getByText('The queue knows no such job').waitFor()
      assert.equal(await run('pdf', 'XLEN {pdf}:dead:workers'), 0)
    })
  },
)

fullTest(
  'a partitioned queue is created, mended, replayed and deleted by its name',
  needsChromium,
  () =>
    stage().visit('streams', async page => {
      const keys = partitionKeysOf('wide', 3)
      await press(page, 'Create a queue')
      await confirm(page, { Name: 'wide', Partitions: '3', 'Additional groups': 'search' })
      await press(page, 'Retention')
      await confirm(page, { Retention: '7 d' })
      for (const [i, key] of keys.entries()) {
        assert.equal(fieldOf(await run(key, `XINFO SETTINGS ${key}`), 'maxage'), 604_800_000)
        await run(key, `XGROUP CFGSET ${key} workers LEASE 600000`)
        await run(key, `XADD ${key} 1-0 data ${i}`)
        await run(key, `XREADGROUP GROUP workers w STREAMS ${key} >`)
      }
      await press(page, 'Add a job')
      assert.match(await confirm(page, { Data: '7', Order: 'a' }), /^Added the job \S+@0\./)
      for (const outcome of [/^Added the job later:/, /^Replaced the delayed job/]) {
        await press(page, 'Add a job')
        const job = { Data: '8', Id: 'b', 'If the id is known': 'replace', Delay: '1 h' }
        assert.match(await confirm(page, job), outcome)
      }
      await page.getByRole('button', { name: 'Show the partitions' }).click()
      await settles(
        () => cells(section(page, 'Partitions'), 'Stream', 'Waiting', 'Running'),
        keys.map((key, i) => [key, i === 0 ? '1' : '0', '1']),
      )
      await press(page, 'Add a group')
      await confirm(page, { Name: 'replay', From: '1 h' })
      await settles(
        async () => (await cells(section(page, 'Groups'), 'Name', 'Lag')).map(String).sort(),
        ['replay,1', 'search,4', 'workers,1'],
      )
      await press(page, 'Pause')
      await confirm(page)

      await section(page, 'Groups').getByRole('link', { name: 'workers' }).click()
      await settles(() => cells(section(page, 'Workers'), 'Name', 'Pending'), [['w', '3']])
      await press(page, 'Resume')
      await confirm(page)
      await press(page, 'Settings')
      await confirm(page, { Lease: '1 h' })
      await settles(() => figure(page, 'Lease'), '1 h')
      for (const id of ['1-0@0', '1-0@2']) await page.getByLabel(`Select ${id}`).check()
      await press(section(page, 'Pending jobs'), 'Reject')
      await confirm(page)
      const dead = section(page, 'Dead jobs')
      await settles(async () => (await cells(dead, 'Data')).sort(), [['0'], ['2']])
      await press(dead, 'Retry all')
      assert.equal(await confirm(page), 'Retried 2 jobs.')

      await goTo(page, 'streams/wide?partitions=shown')
      await page.setViewportSize({ width: 375, height: 800 })
      await loaded(page, /Streams \/ wide/)
      await settles(() => overflow(page), 0)
      await section(page, 'Partitions').getByRole('link', { name: 'wide:1' }).click()
      await page.getByText('This is partition 1 of').getByRole('link').click()
      await section(page, 'Partitions').waitFor()
      await press(page, 'Delete')
      await confirm(page, { 'Type wide to confirm': 'wide' })
      for (const key of ['wide', ...keys]) assert.equal(await run(key, `EXISTS ${key}`), 0)
    }),
)

test('a leader is transferred, slots move, and the picture follows', needsChromium, () =>
  stage().visit('cluster', async page => {
    const { cluster } = stage()
    // Otherwise the cluster may even the leaders out before the rebalance does.
    await press(page, 'Change')
    await confirm(page, { 'Auto-balance': 'off' })
    await cluster.awaitHome()
    const drawn = () =>
      page
        .locator('.slots > :not(.moving)')
        .evaluateAll(all => all.map(each => each.title.replace(/: shard \d+/, '')))
    const told = async () =>
      listOf(await stage().ask(1, 'CLUSTER', 'SLOTS'))
        .map(listOf)
        .map(
          ([first, last, leader]) =>
            `Slots ${first}–${last}, led by n${cluster.nodeAt(Number(listOf(leader)[1]))}`,
        )
    await settles(drawn, told)
    const to = (await told())[0]?.endsWith('n3') ? 'n2' : 'n3'
    await press(section(page, 'Shards').getByRole('row', { name: / 0–/ }), 'Transfer')
    await confirm(page, { 'New leader': to })
    await settles(async () => (await told())[0]?.slice(-2), to)
    await press(page, 'Move slots')
    await submit(page, { Slots: '100-109', To: 'shard 2' })
    await page.getByRole('heading', { name: 'Move 10 slots to shard 2' }).waitFor()
    await confirm(page)
    await settles(async () => (await drawn())[1]?.slice(0, 13), 'Slots 100–109')
    await settles(drawn, told)
    await press(page, 'Rebalance')
    await submit(page, { Balance: 'Only replicas and leaders' })
    await page.getByRole('dialog').getByRole('listitem').first().waitFor()
    await confirm(page)
    await cluster.awaitHome()
  }),
)

fullTest('a node is maintained, a token is made, and settings are changed', needsChromium, () =>
  stage().visit('cluster', async page => {
    const row = section(page, 'Nodes').getByRole('row', { name: 'n3' })
    for (const [action = '', state = ''] of [
      ['Start maintenance', 'maintenance'],
      ['Activate', 'active'],
    ]) {
      await row.getByRole('button', { name: 'Details' }).click()
      await page.getByText('n3 can stop now').waitFor()
      await press(page, action)
      await confirm(page)
      await row.getByText(state, { exact: true }).waitFor()
    }
    await press(page, 'Add a node')
    await submit(page)
    assert.match(
      await textOf(page.locator('dialog pre')),
      /join: 127\.0\.0\.1:\d+.*\n {2}join_token: \S{16}/,
    )
    await page.keyboard.press('Escape')
    await press(page, 'Change')
    await confirm(page, { 'Replace a node after': '2 h' })
    await settles(() => figure(page, 'Replace a node after'), '2 h')
    await press(page, 'Hold the version')
    await confirm(page)
    await settles(async () => (await figure(page, 'Cluster version')).endsWith('held'), true)
  }),
)
