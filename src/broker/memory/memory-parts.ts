// What holds a node's memory, for INFO, the metrics and the console. The parts add up to `used_memory`.

import type { Clock } from '../../base/clock.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { BrokerPorts, Shard } from '../ports.ts'
import {
  CENSUS_FIGURES,
  type Census,
  DATA_KINDS,
  type DataBytes,
  DataCensus,
  noData,
} from './data-census.ts'
import { usedBytes } from './memory-limit.ts'

/** Keys of all replicas that are counted before a reply, in a few milliseconds. */
const UNITS_AT_ONCE = 16_384

/** Bytes. `rest` is the program, the buffers of the log and of links, spare capacity, and garbage. */
export type MemoryParts = Readonly<DataBytes & Record<'clients' | 'cache' | 'rest', number>>

export function datasetBytes(parts: DataBytes): number {
  return DATA_KINDS.reduce((sum, kind) => sum + parts[kind], 0)
}

/** @returns the function that counts the keys of all replicas */
export function nodeCensus(clock: Clock, shards: () => readonly Shard[]): () => Census {
  const censuses = new WeakMap<Keyspace, DataCensus>()
  return () => {
    const sums = noData()
    const all = shards()
    for (const { machine, replica } of all) {
      const keyspace = machine.databases[0] as Keyspace
      const census = censuses.get(keyspace) ?? new DataCensus(clock, keyspace)
      censuses.set(keyspace, census)
      const figures = census.read(replica.applied, UNITS_AT_ONCE / all.length)
      for (const name of CENSUS_FIGURES) sums[name] += figures[name]
    }
    return sums
  }
}

/** @returns the function that measures the parts of `used` bytes */
export function memoryParts(
  { process, metrics }: Pick<BrokerPorts, 'process' | 'metrics'>,
  census: () => Census,
): (used?: number) => MemoryParts {
  return (used = usedBytes(process)) => {
    const { streams: _, ...data } = census()
    const clients =
      metrics.read('clients_received_bytes') +
      metrics.read('clients_unread_bytes') +
      metrics.read('producer_memory_bytes')
    const cache = metrics.read('extent_cache_bytes')
    // An old or extrapolated count may be more than there is.
    const scale = Math.min(1, Math.max(0, used - clients - cache) / Math.max(1, datasetBytes(data)))
    for (const kind of DATA_KINDS) data[kind] = Math.floor(data[kind] * scale)
    return {
      ...data,
      clients,
      cache,
      rest: Math.max(0, used - datasetBytes(data) - clients - cache),
    }
  }
}
