// The way from a parked job to its children and back, and the signal that lets it go on.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parkFamily } from '../support/parked-family.ts'
import {
  cells,
  confirm,
  figure,
  needsChromium,
  overflow,
  press,
  section,
  settles,
  submit,
} from './browser.ts'
import { Stage } from './stage.ts'

test('a parked job shows its steps, links to its children, and takes a signal', needsChromium, () =>
  Stage.run(async stage => {
    const imports = stage.client.queue('imports')
    await imports.add({ file: 'a.csv' }, { id: 'i/7#', tenant: 'a&b' })
    await parkFamily(stage.cluster.grpcAddress(1))
    await stage.visit('queues/imports', async page => {
      const click = (name: string) => page.getByRole('link', { name, exact: true }).first().click()
      const steps = () => cells(section(page, 'Steps'), 'Kind', 'State', 'Value')
      await settles(() => cells(section(page, 'Jobs'), 'Waits for'), [['approval']])
      await page.getByLabel('Parked jobs').selectOption('Not parked')
      await settles(() => section(page, 'Jobs').locator('.id a').count(), 0)
      await page.getByLabel('Parked jobs').selectOption('Only parked')
      await section(page, 'Jobs').locator('.id a').click()
      await settles(steps, [
        ['step', 'done', '"<b>3 parts</b>"'],
        ['signal', 'waiting', ''],
        ['children', 'waiting', '1 of 3 done, 1 failed in parts · running · waiting · delayed'],
      ])
      assert.equal(await figure(page, 'Waits for'), 'approval')
      assert.equal(await section(page, 'Steps').locator('img, td b').count(), 0)
      assert.equal(await overflow(page), 0)

      await click('1 failed')
      await settles(() => cells(section(page, 'Jobs'), 'Error'), [['bad row']])
      await section(page, 'Jobs').locator('.id a').click()
      await page.getByRole('link', { name: /i\/7#/ }).click()
      await press(page, 'Signal')
      await submit(page, { Value: '{' })
      await page.getByText(/the value is not JSON/i).waitFor()
      assert.equal(await confirm(page, { Value: '{"by":"ann"}' }), 'The job has the signal.')
      await settles(async () => (await steps())[1], ['signal', 'done', '{"by":"ann"}'])
      await press(page, 'Signal')
      await submit(page, { Signal: 'approval', Value: 'false' })
      await page.getByText(/already has another value/).waitFor()
    })
    await stage.visit('queues', async page => {
      await press(page, 'Create a queue')
      await submit(page, { Name: 'imports' })
      await page.getByText(/the queue imports exists/i).waitFor()
    })
  }),
)
