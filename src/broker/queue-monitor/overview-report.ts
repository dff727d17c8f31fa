// SLOTCAST OVERVIEW: the totals of the cluster, and the load of each node.

import { usedBytes } from '../memory/memory-limit.ts'
import { nearestLimit } from '../memory/nearest-limit.ts'
import { ALL_KEYS } from './key-visibility.ts'
import type { Load } from './node-meter.ts'
import { largest, type PartContext, type Report, sumOf } from './report.ts'
import { type NodeLoad, OVERVIEW, type Overview, type Totals } from './reports.ts'
import type { Sliced } from './slices.ts'
import { countQueues, sumGroups, sumRates } from './sums.ts'

function* loadOf({ cpu, commandRate }: Load, partContext: PartContext): Sliced<NodeLoad> {
  const { context, trackers, slicer, now, node } = partContext
  const { ports, settings, sessions, startedAt } = context
  return {
    ...{ node, cpu, commandRate },
    ...(yield* sumRates(trackers, ALL_KEYS, flow => flow.rate(now), slicer)),
    version: ports.options.version,
    uptimeMs: ports.clock.monotonic() - startedAt,
    memoryBytes: usedBytes(ports.process),
    memoryLimitBytes: settings.memoryBytesMax,
    nearestLimit: nearestLimit(ports.process, settings.memoryBytesMax),
    memoryParts: context.memoryParts(),
    diskFreeBytes: ports.disk?.freeBytes ?? 0,
    diskUsedBytes: ports.disk?.usedBytes ?? 0,
    extentBytes: ports.metrics.read('extent_bytes'),
    clients: sessions.size,
  }
}

function* partOf(partContext: PartContext): Sliced<Overview> {
  const { trackers, visibility, slicer, now } = partContext
  const load = partContext.seesNodes ? partContext.context.queues.meter.recent() : null
  const counts = { streams: 0, lists: 0 }
  for (const tracker of trackers) {
    const { streams, lists } = yield* countQueues(tracker, visibility, now, slicer)
    counts.streams += streams
    counts.lists += lists
  }
  const sums = yield* sumGroups(trackers, visibility, slicer)
  const { groups, lag, pending, deadLetters } = sums
  const totals = {
    ...{ ...counts, groups, lag, pending, deadLetters },
    ...(yield* sumRates(trackers, visibility, flow => flow.rate(now), slicer)),
    commandRate: load?.commandRate ?? null,
    writeP99Ms: load?.writeP99Ms ?? null,
    oldestPendingMs: sums.oldestPendingMs(now),
  }
  return { totals, nodes: load === null ? [] : [yield* loadOf(load, partContext)], missing: [] }
}

function merge(parts: readonly Overview[], missing: readonly string[]): Overview {
  const sum = (of: keyof Totals): number => sumOf(parts, ({ totals }) => totals[of] ?? 0)
  const most = (of: keyof Totals): number | null => largest(parts.map(({ totals }) => totals[of]))
  const nodes = parts.flatMap(part => part.nodes)
  const totals = {
    writeRate: sum('writeRate'),
    deliveryRate: sum('deliveryRate'),
    commandRate: nodes.length === 0 ? null : sum('commandRate'),
    writeP99Ms: most('writeP99Ms'),
    streams: sum('streams'),
    lists: sum('lists'),
    groups: sum('groups'),
    lag: sum('lag'),
    pending: sum('pending'),
    deadLetters: sum('deadLetters'),
    oldestPendingMs: most('oldestPendingMs'),
  }
  return { totals, nodes, missing }
}

export const OVERVIEW_REPORT: Report<Overview> = {
  name: 'overview',
  first: 2,
  optionNames: [],
  shape: OVERVIEW,
  parse: () => ({ part: partOf, merge }),
}
