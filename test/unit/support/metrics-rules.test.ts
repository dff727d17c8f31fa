// The check of metrics sees what it is for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { metricsFaults } from '../../support/metrics-rules.ts'

const head = (name: string, type: string): string =>
  `# HELP ${name} Help.\n# TYPE ${name} ${type}\n`

const GOOD = `${head('a_total', 'counter')}a_total 1
${head('b', 'gauge')}b{peer="x\\"y"} 1
${head('d_seconds', 'summary')}d_seconds{quantile="1"} 0.5
${head('c_seconds', 'histogram')}c_seconds_bucket{le="1"} 1
c_seconds_bucket{le="+Inf"} 1
c_seconds_sum 1
c_seconds_count 1
`

test('a good text has no faults', () => {
  assert.deepEqual(metricsFaults(GOOD), [])
})

const BAD: readonly (readonly [text: string, fault: RegExp])[] = [
  [`${head('a', 'gauge')}a{quantile="1"} 1\n`, /no summary/],
  [`${head('a', 'counter')}a 1\n`, /a is a counter/],
  [`${head('a_total', 'gauge')}a_total 1\n`, /a_total is a gauge/],
  [`${head('a_ms', 'gauge')}a_ms 1\n`, /seconds/],
  [`${head('a', 'gauge')}a 1\na 2\n`, /a\{\} is there twice/],
  [`${head('a', 'gauge')}a 1\n${head('a', 'gauge')}`, /a is there twice/],
  [`${GOOD}${head('c_seconds_count', 'gauge')}c_seconds_count 1\n`, /collides/],
  ['# TYPE a gauge\na 1\n', /no help/],
  [`${head('a', 'gauge')}b 1\n`, /b stands under a/],
  [`${head('a', 'gauge')}a x\n`, /no sample/],
  [`${head('a', 'gauge')}a{b=1} 1\n`, /malformed/],
  [`${head('a', 'gauge')}a 1`, /does not end/],
]
for (const [text, fault] of BAD) {
  test(`${JSON.stringify(text.replaceAll(/# HELP.*\n/g, ''))} has a fault`, () => {
    assert.match(metricsFaults(text).join('; '), fault)
  })
}
