// Jobs that would wait for each other: the call that closes the circle fails, or the findings name them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { useSmallWindows } from '../support/small-windows.ts'
import { children, HandlerSite, waitFor } from './job-handlers.ts'
import { kill } from './pop-faults.ts'

/** A job is a list of `[queue, order]`: its child, the child of that one, and so on. Roots wait for a signal first. */
function siteOf(name, partitions = undefined) {
  const site = new HandlerSite(name, { shards: 3 })
  for (const queue of ['q', 'r', 's']) {
    site.call('configure', { queue, partitions, settings: {} })
    site.work(queue, function* ({ id, data: [first, ...rest] }) {
      if (id.length === 1) yield waitFor('go')
      if (first === undefined) return 'end'
      const [result] = yield children('next', first[0], [{ order: first[1], data: rest }])
      return result
    })
  }
  return site
}

/** @param roots each is `[id, queue, order, descendants]`. All hold their keys before any has a child */
function begin(site, roots, tenant = undefined) {
  for (const [id, queue, order, line] of roots) site.start(id, line, { order, tenant }, queue)
  for (const [id, queue] of roots) site.reaches(id, 'parked', { queue, tenant })
  for (const [id, queue] of roots) site.signal(id, 'go', 1, { queue, tenant })
  site.pass(3_000)
}

function reportOf(site) {
  const objectOf = items =>
    Object.fromEntries(
      Array.from({ length: items.length / 2 }, (_, i) => items.slice(2 * i, 2 * i + 2)),
    )
  const report = objectOf(site.redis('SLOTCAST FINDINGS'))
  return { ...report, findings: report.findings.map(objectOf) }
}

const circlesOf = site => reportOf(site).findings.filter(({ cause }) => cause === 'circle')

for (const [partitions, tenant] of [[], [4], [4, 'acme']]) {
  const kind = `${partitions ?? 'no'} partitions and ${tenant ?? 'no tenant'}`

  test(`a child cannot have the order of any ancestor in that one's queue, with ${kind}`, () => {
    const site = siteOf(`ancestors ${kind}`, partitions)
    begin(
      site,
      [
        ['a', 'q', 'änn', [['r'], ['q', 'änn']]],
        [
          'b',
          'q',
          undefined,
          [
            ['r', 'bob'],
            ['s', 'bob'],
            ['q', 'bob'],
            ['r', 'bob'],
          ],
        ],
        [
          'c',
          'q',
          'cy',
          [
            ['r', 'cy'],
            ['q', 'other'],
            ['s', 'cy'],
          ],
        ],
      ],
      tenant,
    )
    assert.match(site.reaches('a', 'dead', { tenant }).error, /order of an ancestor/)
    site.reaches('b', 'dead', { tenant })
    assert.equal(site.resultOf('c', { tenant }), 'end')
    const [child] = site.call('list', { queue: 'r', listed: 'dead' }).jobs
    assert.match(child.parent.id, /^[ab]$/)
  })

  test(`the findings name jobs that wait for each other until one is removed, with ${kind}`, () => {
    const site = siteOf(`circles ${kind}`, partitions)
    begin(
      site,
      [
        ['A', 'q', 'A', [['q', 'B']]],
        ['B', 'q', 'B', [['q', 'A']]],
        ['C', 'r', 'C', [['q'], ['s', 'D']]],
        ['D', 's', 'D', [['r', 'C']]],
        ['E', 'q', 'E', [['q', 'A']]],
      ],
      tenant,
    )
    kill(site, site.leader())
    site.pass(10_000)
    const [long, short, ...others] = circlesOf(site)
    assert.deepEqual([long.count, short.count, others], [3, 2, []])
    assert.match(
      long.text,
      /^3 jobs wait for each other in a circle: job \S+:0 .* of q, job D .* of s, job C .* of r$/,
    )
    assert.match(short.text, /job A .* job B|job B .* job A/)
    assert.deepEqual([short.key, short.severity, reportOf(site).stuck], ['q', 'stuck', 1])
    site.call('remove', { by: 'entry', name: short.entry_id })
    site.call('remove', { queue: 'r', by: 'id', name: 'C', tenant })
    assert.equal(site.resultOf('D', { queue: 's', tenant }), 'end')
    assert.equal(site.resultOf('E', { tenant }), 'end')
    assert.deepEqual(circlesOf(site), [])
  })
}

test('parents that wait in a line are no circle', () => {
  const site = siteOf('line')
  site.start('Z', [], { order: 'Z' })
  begin(site, [
    ['A', 'q', 'A', [['q', 'B']]],
    ['B', 'q', 'B', [['r'], ['q', 'Z']]],
  ])
  site.pass(45_000)
  assert.deepEqual(reportOf(site).findings, [])
  site.signal('Z', 'go', 1)
  assert.equal(site.resultOf('A'), 'end')
})

test('children leave a backlog in which a flood waits for the order of their parent', t => {
  t.after(useSmallWindows({ jobs: 2 }))
  const site = new HandlerSite('flood')
  const of = { tenant: 't' }
  for (let i = 0; i < 40; i += 1) site.start(`j${i}`, null, { ...of, order: 'o' })
  const parts = Array.from({ length: 9 }, (_, i) => ({ data: i, order: i % 2 ? 'odd' : undefined }))
  site.work('q', function* ({ id, data }) {
    if (id !== 'j0') return data
    const results = yield children('parts', 'q', parts)
    yield waitFor('go')
    return results
  })
  site.pass(5_000)
  assert.equal(site.job('j0', of).waitsFor, 'go')
  assert.ok(site.redis('XLEN {q}:@tenant:t') > 30)
  site.signal('j0', 'go', 1, of)
  assert.deepEqual(site.resultOf('j0', of), [...parts.keys()])
  site.reaches('j39', 'done', of)
})

test('the findings name a circle whose children wait in a backlog behind a flood', t => {
  t.after(useSmallWindows({ jobs: 2 }))
  const site = siteOf('circle in a backlog')
  const of = { tenant: 't' }
  site.start('A', [['q', 'B']], { ...of, order: 'A' })
  site.start('B', [['q', 'A']], { ...of, order: 'B' })
  for (const id of 'AB') site.reaches(id, 'parked', of)
  for (let i = 0; i < 20; i += 1) site.start(`j${i}`, [], { ...of, order: 'A' })
  site.signal('A', 'go', 1, of)
  site.pass(3_000)
  assert.deepEqual(circlesOf(site), [])
  site.signal('B', 'go', 1, of)
  site.pass(3_000)
  assert.match(site.job('j19', of).entry, /^b64=|:/, 'the flood is in the backlog')
  const [circle] = circlesOf(site)
  assert.match(circle?.text ?? '', /job A .* job B/)
  site.call('remove', { by: 'id', name: 'A', ...of })
  assert.equal(site.resultOf('B', of), 'end')
  assert.deepEqual(circlesOf(site), [])
})
