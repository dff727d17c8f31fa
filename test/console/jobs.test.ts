// The way from the overview to the stack of a dead job, and what can be done about dead jobs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect } from 'node:util'
import type { Page } from 'playwright-core'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import {
  cells,
  confirm,
  figure,
  goTo,
  logIn,
  needsChromium,
  overflow,
  PATIENCE_MS,
  press,
  section,
  settles,
  textOf,
} from './browser.ts'
import { Stage } from './stage.ts'

const stage = Stage.shared(own => own.configure('stuck-after-ms', 3_600_000))

const FAILURE = {
  type: 'PaymentError',
  message: 'cannot charge',
  stack: '    at charge (billing.js:12:9)',
  causes: [{ type: 'IOError', message: 'connection reset', stack: '    at read (socket.js:3:1)' }],
  truncated: false,
}

/** Leases the waiting jobs of a stream to the worker `w1`. @returns their entries */
async function take(key: string, group = 'workers'): Promise<string[]> {
  const read = await stage().client.command('XREADGROUP', 'GROUP', group, 'w1', 'STREAMS', key, '>')
  return inspect(read, { depth: null, maxArrayLength: null }).match(/\d+-\d+/g) ?? []
}

/** Lets the waiting jobs of the group fail, as soon as there is one. */
async function fail(
  queue: string,
  mode: string,
  failure?: object,
  group = 'workers',
): Promise<void> {
  const ids: string[] = []
  await until(async () => ids.push(...(await take(queue, group))) > 0, 'a job', PATIENCE_MS)
  const story = failure === undefined ? [] : ['FAILURE', JSON.stringify(failure)]
  const words = [queue, group, mode, 'IDS', ids.length, ...ids, 'REASON', `${mode} reason`]
  await stage().client.command('XNACK', ...words, ...story)
}

async function create(
  name: string,
  jobs: readonly (string | null)[],
  groups: string[] = [],
): Promise<void> {
  const queue = stage().client.queue(name)
  await queue.configure({ backoffMs: [1, 1], groups })
  for (const id of jobs) await queue.add({ n: 1 }, id === null ? {} : { id })
}

const click = (page: Page, name: string): Promise<void> =>
  page.getByRole('link', { name, exact: true }).click()
const errorOn = (page: Page): Promise<string[]> =>
  section(page, 'Error').locator('.failure :is(p, pre)').allTextContents()

test(
  'three clicks lead from the overview to a stack, whose link opens in a new page',
  needsChromium,
  async () => {
    const [name, id] = ['pay/ü?#%', '../a&b=c#']
    await create(name, ['older'])
    await fail(name, 'FATAL')
    await create(name, [id])
    await fail(name, 'FAIL', { ...FAILURE, message: 'first try' })
    await fail(name, 'FATAL', FAILURE)
    await create(name, [null])
    const whole = [
      ...['PaymentError: cannot charge', FAILURE.stack],
      ...['Caused by IOError: connection reset', '    at read (socket.js:3:1)'],
    ]
    await stage().visit(
      '',
      async page => {
        await settles(
          async () =>
            (await cells(section(page, 'Busiest queues'), 'Name', 'State')).find(
              ([key]) => key === name,
            ),
          [name, '2 dead'],
        )
        await click(page, 'Queues')
        await settles(
          () => cells(page.locator('main'), 'Name', 'Waiting', 'Running', 'Delayed', 'Dead'),
          [[name, '1', '0', '0', '2']],
        )
        await click(page, name)
        await settles(
          () => cells(section(page, 'Jobs'), 'Job', 'Error'),
          [
            [`"${id}"`, whole[0]],
            ['older', 'FATAL reason'],
          ],
        )
        assert.match(
          `${await cells(section(page, 'Jobs'), 'Ended')}`,
          /\d\d:\d\d:\d\d,.*\d\d:\d\d:\d\d$/,
        )
        await click(page, `"${id}"`)
        await settles(() => errorOn(page), whole)
        assert.deepEqual(await cells(section(page, 'Failed attempts'), 'Worker', 'Reason'), [
          ['w1', 'FAIL reason'],
          ['w1', 'FATAL reason'],
        ])
        await page.getByRole('button', { name: 'Copy' }).click()
        await page.getByText('Copied the error.').waitFor()
        assert.equal(
          await page.evaluate('navigator.clipboard.readText()'),
          whole.join('\n').replace('Caused by', 'Caused by:'),
        )

        const other = await page.context().newPage()
        await other.goto(page.url())
        await settles(() => errorOn(other), whole)
        await press(other, 'Retry')
        await confirm(other)
        await other.reload()
        await other
          .getByText('The job has moved on since this link was made. It is waiting.')
          .waitFor()
        await other.close()
      },
      { permissions: ['clipboard-read', 'clipboard-write'] },
    )
  },
)

fullTest(
  'tabs and jobs without an id survive a reload and the way back',
  needsChromium,
  async () => {
    await create('tabs', [null])
    await fail('tabs', 'FATAL')
    await create('tabs', [null])
    await stage().visit('queues/tabs', async page => {
      const openJob = (): Promise<void> => section(page, 'Jobs').locator('tbody a').click()
      await openJob()
      await page.getByText('There is no stack.').waitFor()
      await page.goBack()
      await click(page, 'Waiting 1')
      await page.reload()
      await openJob()
      await settles(() => figure(page, 'State'), 'waiting')
      await page.goBack()
      await page.goBack()
      await settles(() => textOf(page.locator('.switch [aria-current=true]')), 'Dead 1')
    })
  },
)

test('a crash is told in a sentence, and in the words for jobs', needsChromium, async () => {
  const crashed = 'The worker stopped answering, and has probably crashed.'
  const queue = stage().client.queue('crashing')
  await queue.configure({ maxDeliveries: 1, leaseMs: 100 })
  await queue.add(1, { id: 'big' })
  await take('crashing')
  await stage().visit('findings', async page => {
    const row = page.getByRole('listitem').filter({ hasText: 'crashing' })
    await row.getByText('1 job has failed for good, and is dead.').waitFor()
    await row.getByRole('link', { name: 'Show the dead jobs' }).click()
    await settles(() => cells(section(page, 'Jobs'), 'Job', 'Error'), [['big', crashed]])
    await section(page, 'Jobs').getByRole('link', { name: 'big' }).click()
    await section(page, 'Error').getByText(crashed).waitFor()
    await settles(() => cells(section(page, 'Failed attempts'), 'Reason'), [[crashed]])
    assert.equal(await figure(page, 'Attempts'), '1')
    await goTo(page, 'streams/crashing/groups/workers')
    await settles(() => cells(section(page, 'Dead jobs'), 'Error'), [[crashed]])
    assert.doesNotMatch(
      await textOf(page.locator('main')),
      /letter|redriv|deliver|consumer|entries/i,
    )
  })
  await queue.delete()
})

test('the page of a queue shows its ids, and shortens their time', needsChromium, async () => {
  await create('remembering', ['a', 'b'])
  await stage().visit('queues/remembering', async page => {
    const ids = section(page, 'Ids')
    assert.match(await textOf(ids), /Remembered\s*2\s*Memory/)
    await press(ids, 'Shorten')
    assert.match(await confirm(page, { Time: '1 ms' }), /^The present ids expire 1.ms after/)
    const again = await stage()
      .client.queue('remembering')
      .addMany([{ data: 1, id: 'a' }])
    assert.equal(again[0]?.duplicate, false)
  })
})

test('"Retry all" retries each dead job once, although they die again', needsChromium, async () => {
  const jobs = 1_200
  const queue = stage().client.queue('doomed', { partitions: 2 })
  await queue.configure({ maxDeliveries: 1 })
  await queue.addMany(Array.from({ length: jobs }, (_, data) => ({ data })))
  const kill = async (key: string): Promise<void> => {
    const ids = await take(key)
    if (ids.length > 0)
      await stage().client.command('XNACK', key, 'workers', 'FATAL', 'IDS', ids.length, ...ids)
  }
  const killAll = (): Promise<unknown> => Promise.all(partitionKeysOf('doomed', 2).map(kill))
  await killAll()
  await stage().visit('queues/doomed?state=dead', async page => {
    let steps = 0
    await page.route('**/queue/retry*', async route => {
      steps += 1
      await killAll()
      await route.continue()
    })
    await press(page, 'Retry all')
    assert.equal(await confirm(page), 'Retried 1,200 jobs.')
    assert.ok(steps > 1)
  })
})

fullTest(
  'the dead jobs of a further group are counted, shown and retried',
  needsChromium,
  async () => {
    const [name, group] = ['audited', 'audit & <b>']
    await create(name, [null, 'second'], [group])
    await fail(name, 'FATAL', FAILURE, group)
    await stage().visit('queues', async page => {
      await click(page, `2 dead in ${name}`)
      await click(page, 'workers 0')
      await page.getByText('No dead jobs were found').waitFor()
      await page.locator('.switch a', { hasText: 'audit' }).click()
      await page.reload()
      await section(page, 'Jobs')
        .getByRole('link', { name: /^dead:/ })
        .click()
      await page.reload()
      await page.getByText('at charge (billing.js:12:9)').waitFor()
      await press(page, 'Retry')
      await confirm(page)
      await page.getByText(/The job has moved on|It was retried/).waitFor()
      await page.goBack()
      await settles(() => cells(section(page, 'Jobs'), 'Job'), [['second']])
      await press(page, 'Retry all')
      assert.equal(await confirm(page), 'Retried 1 job.')
      await page.getByText('No dead jobs were found').waitFor()
    })
    assert.equal((await stage().client.queue(name).describe()).counts.waiting, 2)
  },
)

test(
  'a stack stays text, says when it is cut, and is only for those who may read its queue',
  needsChromium,
  async t => {
    const markup = '<img src=x onerror=alert(1)>'
    const frames = Array.from({ length: 200 }, (_, i) => `at frame${i} (${'x'.repeat(70)})`)
    const stack = [`${markup}\u001b[31m\u202e\u0000`, ...frames].join('\n')
    await create('secret', ['j'])
    await fail('secret', 'FATAL', {
      ...FAILURE,
      type: markup,
      message: '</pre><script>alert(1)</script>',
      stack,
    })
    const setUser = (line: string) => stage().client.command('ACL', 'SETUSER', ...line.split(' '))
    await setUser('reader on >pw ~* +@read')
    await setUser('stranger on >pw ~other* +@read')
    await stage().setPassword('other')
    t.after(() => stage().setPassword(null))
    await stage().visit('queues/secret?state=dead', async page => {
      await logIn(page, 'reader', 'pw')
      const link = section(page, 'Jobs').getByRole('link', { name: 'j', exact: true })
      await link.waitFor()
      assert.equal(await page.locator('[data-changes]').count(), 0)
      await link.click()
      await page.getByText('parts of it are left out').waitFor()
      const [headline, shown] = await errorOn(page)
      assert.equal(headline, `${markup}: </pre><script>alert(1)</script>`)
      assert.match(`${shown}`, /^<img src=x onerror=alert\(1\)>\\\w+\[31m\\u202e\\\w+\nat frame0 /)
      assert.equal(await page.locator('main :is(img, script, [data-changes])').count(), 0)
      await page.setViewportSize({ width: 375, height: 800 })
      await settles(() => overflow(page), 0)

      await page.getByRole('button', { name: 'Log out' }).click()
      await logIn(page, 'stranger', 'pw')
      await page.getByText('You do not have permission to see this').waitFor()
      assert.doesNotMatch(await page.content(), /frame0/)
      await goTo(page, 'queues')
      await page.getByText('There are no queues of jobs').waitFor()
    })
  },
)

test(
  'a tenant with a hostile name is listed, paused, filtered and removed',
  needsChromium,
  async () => {
    const tenant = '<img src=x>/?#%:"@1\n'
    const shown = JSON.stringify(tenant)
    const queue = stage().client.queue('tenants')
    await create('tenants', [])
    await queue.add(1, { tenant: 'acme', id: 'same' })
    await fail('tenants', 'FATAL')
    await Promise.all(Array.from({ length: 1_001 }, () => queue.add(2, { tenant })))
    await queue.add(3, { tenant, id: 'same' })
    await stage().visit('queues/tenants', async page => {
      const [tenants, jobs] = [section(page, 'Tenants'), section(page, 'Jobs')]
      const table = (): Promise<string[][]> =>
        cells(tenants, 'Tenant', 'State', 'Waiting', 'Dead', 'Concurrency', 'Weight')
      await press(jobs, 'Limits')
      await confirm(page, { 'Max running': '7', Concurrency: '5' })
      await press(tenants, 'Limits')
      await confirm(page, { Weight: '3' })
      await press(tenants, 'Pause')
      assert.equal(await confirm(page), `Paused the tenant ${shown}.`)
      await settles(table, [
        [shown, 'paused', '1,002', '0', '5', '3'],
        ['acme', '', '0', '1', '5', '1'],
      ])
      assert.match(await textOf(jobs.locator('h2')), /at most 7 running/)
      assert.equal(await overflow(page), 0)

      await click(page, `1,002 waiting of the tenant ${shown}`)
      await jobs.getByLabel('Id begins with').fill('sa')
      await settles(() => cells(jobs, 'Job', 'Tenant', 'Data'), [['same', shown, '3']])
      await click(page, 'same')
      await settles(() => figure(page, 'Tenant'), shown)
      assert.match(await figure(page, 'Entry ID'), /^tenant:<img.*\\n:\d+-\d+$/)
      await page.goBack()
      await jobs.getByLabel('Id begins with').fill('')
      await settles(async () => (await cells(jobs, 'Job')).length, 15)
      await press(jobs, 'Remove all that match')
      assert.ok((await textOf(page.getByRole('dialog'))).includes(`whose tenant is ${shown} are`))
      assert.equal(await confirm(page), 'Removed 1,002 jobs.')
      await press(tenants, 'Resume')
      await confirm(page)

      await click(page, '1 dead of the tenant acme')
      await press(jobs, 'Retry all that match')
      assert.equal(await confirm(page), 'Retried 1 job.')
      await press(page, 'Add a job')
      await confirm(page, { Data: '4', Tenant: 'acme', Id: 'new' })
      await jobs.getByLabel('Find a job by its id').fill('new')
      await settles(() => figure(page, 'Tenant'), 'acme')
      await settles(table, [
        [shown, '', '0', '0', '5', '3'],
        ['acme', '', '2', '0', '5', '1'],
      ])
      assert.equal(await page.locator('main img').count(), 0)
    })
  },
)
