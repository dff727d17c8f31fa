// What holds a node's memory, for INFO, the metrics and the console. The parts add up to `used_memory`.

import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { BrokerPorts, Shard } from '../ports.ts'
import { DATA_KINDS, type DataBytes, DataCensus, noData } from './data-census.ts'
import { usedBytes } from './memory-limit.ts'

/** Keys of all replicas that are counted before a reply, in a few milliseconds. */
const UNITS_AT_ONCE = 16_384

/** Bytes. `rest` is the program, the buffers of the log and of links, spare capacity, and garbage. */
export type MemoryParts = Readonly<DataBytes & Record<'clients' | 'cache' | 'rest', number>>

export function datasetBytes(parts: DataBytes): number {
  return DATA_KINDS.reduce((sum, kind) => sum + parts[kind], 0)
}

/** @returns the function that measures the parts of `used` bytes */
export function memoryParts(
  { clock, process, metrics }: Pick<BrokerPorts, 'clock' | 'process' | 'metrics'>,
  shards: () => readonly Shard[],
): (used?: number) => MemoryParts {
  const censuses = new WeakMap<Keyspace, DataCensus>()
  return (used = usedBytes(process)) => {
    const data = noData()
    const all = shards()
    for (const { machine, replica } of all) {
      const census = censuses.get(machine.keyspace) ?? new DataCensus(clock, machine.keyspace)
      censuses.set(machine.keyspace, census)
      const bytes = census.read(replica.applied, UNITS_AT_ONCE / all.length)
      for (const kind of DATA_KINDS) data[kind] += bytes[kind]
    }
    const clients =
      metrics.read('clients_received_bytes') +
      metrics.read('clients_unread_bytes') +
      metrics.read('producer_reply_bytes')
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
