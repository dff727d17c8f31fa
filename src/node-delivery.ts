// What the shards of a node share for delivery: the calendar, and the metrics (docs/delivery.md).

import type { Clock } from './base/clock.ts'
import type { Metrics } from './base/metrics.ts'
import { DeliveryCounters } from './machine/delivery/counters.ts'
import { type GroupReport, reportGroups } from './machine/delivery/figures.ts'
import type { HostedShard } from './node-replicas.ts'

/** Groups with gauges of their own on one node. Each series costs memory in Prometheus. */
const GROUPS_MAX = 1_000
/** Names are cut at this length in labels. */
const LABEL_MAX = 256
/** The gauges of one scrape share a report. */
const REPORT_MS = 100

const GROUP_GAUGES: readonly (readonly [string, string, (group: GroupReport) => number])[] = [
  ['lag', 'Entries that a managed group has yet to receive.', ({ lag }) => lag],
  ['leased', 'Entries that the consumers of a managed group have.', ({ leased }) => leased],
  ['held', 'Entries that ORDERBY holds back.', ({ held }) => held],
  ['dead', 'Length of the dead-letter stream of a managed group.', ({ dead }) => dead],
  [
    'oldest_seconds',
    'Age of the oldest entry that a managed group has not settled.',
    ({ oldest }) => Math.max(0, oldest) / 1000,
  ],
]

/** @returns the counters for the machines of this node */
export function deliveryMetrics(
  metrics: Metrics,
  clock: Clock,
  shards: () => Iterable<HostedShard>,
): DeliveryCounters {
  const delays = metrics.histogram('due_delay_seconds', 'How late a lease or an entry has ended.')
  const counters = new DeliveryCounters(delay => delays.observe(delay / 1000))
  const total = (name: string, help: string, read: () => number): void =>
    metrics.gauge({ name: `${name}_total`, help, read })
  const totals = (
    name: string,
    help: string,
    label: string,
    counts: Record<string, number>,
  ): void =>
    metrics.gauge({
      name: `${name}_total`,
      help,
      label,
      read: () => new Map(Object.entries(counts)),
    })
  totals('deliveries', 'Entries that XREADGROUP has delivered.', 'kind', counters.deliveries)
  totals('failures', 'Deliveries of managed groups that have failed.', 'cause', counters.failures)
  totals('ends', 'Entries whose TTL or delay has ended.', 'how', counters.ends)
  total('dead_letters', 'Entries that have become dead letters.', () => counters.deadLetters)
  total('redriven', 'Dead letters that were given back to their group.', () => counters.redriven)
  total('moves_refused', 'Entries that their target stream could not take.', () => counters.refused)
  groupGauges(metrics, clock, shards)
  return counters
}

function labelOf(name: string): string {
  return Buffer.from(name.slice(0, LABEL_MAX), 'latin1').toString('utf8')
}

function groupGauges(metrics: Metrics, clock: Clock, shards: () => Iterable<HostedShard>): void {
  let reports: readonly GroupReport[] = []
  let madeAt = Number.NEGATIVE_INFINITY
  const report = (): readonly GroupReport[] => {
    if (clock.monotonic() - madeAt < REPORT_MS) return reports
    const now = Math.floor(clock.now())
    let all: readonly GroupReport[] = []
    for (const { replica, machine } of shards())
      if (replica.isLeader)
        all = all.concat(reportGroups(machine.keyspace, now, GROUPS_MAX - all.length))
    reports = all
    madeAt = clock.monotonic()
    return all
  }
  for (const [name, help, figure] of GROUP_GAUGES)
    metrics.series({
      name: `group_${name}`,
      help,
      read: () =>
        report().map(group => [
          { stream: labelOf(group.key), group: labelOf(group.name) },
          figure(group),
        ]),
    })
}
