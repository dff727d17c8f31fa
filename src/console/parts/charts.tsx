// A row of charts from one request for the history.

import type { Query } from '../../api/operations.ts'
import { useResource } from '../state/resource.ts'
import { compact, count, duration, rate } from '../text/format.ts'
import { Chart } from './chart.tsx'

/** The node records a value this often. */
const EVERY_MS = 10_000

// biome-ignore format: a table
const SERIES = {
  writeRate: { title: 'Written', hint: 'Entries added per second', format: rate, brief: compact },
  deliveryRate: { title: 'Delivered', hint: 'Entries delivered to consumers per second', format: rate, brief: compact },
  length: { title: 'Length', hint: 'Stored entries', format: count, brief: compact },
  lag: { title: 'Lag', hint: 'Entries that no consumer has received yet', format: count, brief: compact },
  pending: { title: 'Pending', hint: 'Entries that were delivered and not acknowledged', format: count, brief: compact },
  writeP99Ms: { title: 'Write, p99', hint: 'p99 latency: 99% of writes are answered within this time', format: duration },
}

type Props = {
  of: Query<'getHistory'>
  /** The present value of each series that is shown. */
  now: { readonly [Name in keyof typeof SERIES]?: number | null }
  alarming?: keyof typeof SERIES | null
}

export function Charts({ of, now, alarming }: Props) {
  const { data } = useResource('getHistory', {}, { query: of, everyMs: EVERY_MS })
  const names = Object.keys(now) as (keyof typeof SERIES)[]
  return (
    <div class="charts">
      {names.map(name => (
        <Chart
          key={name}
          {...SERIES[name]}
          now={now[name]}
          times={data?.times}
          values={data?.series[name]}
          isAlarming={name === alarming}
        />
      ))}
    </div>
  )
}
