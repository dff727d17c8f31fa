// The metrics of a node's extents that are read from its parts at each scrape (docs/reference/metrics.md).

import type { Metrics } from '../base/metrics.ts'
import type { NodeExtents } from '../control/extents/node-extents.ts'

export function addExtentMetrics(metrics: Metrics, extents: NodeExtents): void {
  const { cache, writer, repairs } = extents
  const add = (name: string, help: string, read: () => number): void =>
    metrics.gauge({ name, help, read })
  add('extents', 'Files with old entries of streams.', () => extents.figures.count)
  add('extent_bytes', 'Size of those files.', () => extents.figures.bytes)
  add(
    'extent_bytes_dropped',
    'Size of the extents that no stream needs, and that wait for a snapshot.',
    () => extents.figures.droppedBytes,
  )
  add('extent_bytes_unwritten', 'Size of the extents that wait for the disk.', () => writer.bytes)
  add('extent_cache_bytes', 'Memory for what was read from extents.', () => cache.bytes)
  add('extent_cache_pinned_bytes', 'The part of it that commands hold.', () => cache.pinnedBytes)
  add('extent_cache_hits_total', 'Parts that were in the cache.', () => cache.counts.hits)
  add('extent_cache_misses_total', 'Parts that commands waited for.', () => cache.counts.misses)
  add(
    'extent_unforeseen_reads_total',
    'Reads of extents during which the node did nothing else.',
    () => cache.counts.unforeseen,
  )
  add(
    'apply_waited_seconds_total',
    'Time for which log entries have waited for extents.',
    () => extents.stalledMs / 1000,
  )
  add('extents_missing', 'Extents that are absent or damaged here.', () => repairs.size)
  add(
    'extents_unrepaired',
    'Those of them that no replica that is up has whole.',
    () => extents.unrepaired,
  )
}
