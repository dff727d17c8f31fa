// Races of parents that the model of the queue API has found.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { callJobs } from './job-callers.ts'
import { children, HandlerSite } from './job-handlers.ts'

test('a parent looks for its children while their deleted queue gets partitions again', () => {
  const site = new HandlerSite('partitioned meanwhile')
  let onRun = (): void => {}
  site.work('q', function* ({ id }) {
    onRun()
    yield children('c', `of-${id}`, [{}], { partitions: 2 })
  })
  for (let delayUs = 0; delayUs <= 6_000; delayUs += 500) {
    const [id, queue] = [`p${delayUs}`, `of-p${delayUs}`]
    const configure = (): void =>
      callJobs(
        site.cluster,
        site.leader(),
        'configure',
        { queue, partitions: 2, settings: {} },
        () => {},
      )
    onRun = () => {}
    site.start(id)
    site.reaches(id, 'parked')
    site.call('delete', { queue })
    onRun = () => site.scheduler.after(delayUs, 0, 'configure', configure)
    site.call('retry', { by: 'id', name: id })
    assert.match(site.reaches(id, 'dead').error, /child 0 \(lost\)/)
  }
})
