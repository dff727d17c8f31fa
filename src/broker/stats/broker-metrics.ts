// The broker's metrics that are read at each scrape. Prometheus gets those whose name ends in `_total` as counters.
// Other counters are beside the code that counts, and the histogram of commands is in reply-time-metrics.ts.

import type { BrokerContext } from '../broker-context.ts'
import type { Gate } from '../dispatch/gate.ts'
import { usedBytes } from '../memory/memory-limit.ts'
import { nearestLimit, shareOf } from '../memory/nearest-limit.ts'
import type { ShardsContext } from '../ports.ts'
import { exposeQueues } from '../queue-monitor/queue-metrics.ts'
import type { Sessions } from '../sessions/sessions.ts'

type MetricsContext = ShardsContext &
  Pick<BrokerContext, 'sessions' | 'tally' | 'settings' | 'queues' | 'memoryParts'>

export function exposeMetrics(context: MetricsContext, clients: Sessions, gate: Gate): void {
  const { ports, tally, sessions } = context
  const gauge = (name: string, help: string, read: () => number): void =>
    ports.metrics.gauge({ name, help, read })
  const sumProducers = (of: 'size' | 'bytes' | 'memoryBytes') => (): number =>
    context.shards().reduce((sum, { machine }) => sum + machine.producers[of], 0)
  gauge(
    'clients_received_bytes',
    'Bytes that clients sent and the node keeps',
    () => clients.received.bytes,
  )
  gauge(
    'clients_unread_bytes',
    'Bytes that wait for clients to read them',
    () => clients.unread.bytes,
  )
  gauge('producers', 'Producers that the shards of this node remember', sumProducers('size'))
  gauge(
    'producer_reply_bytes',
    'Bytes of replies that are remembered for producers',
    sumProducers('bytes'),
  )
  gauge(
    'producer_memory_bytes',
    'Memory of producer sessions, their replies, and the tombstones of retired ones',
    sumProducers('memoryBytes'),
  )
  gauge(
    'broker_commands_total',
    'Commands received since the start or CONFIG RESETSTAT',
    () => tally.commands,
  )
  gauge('broker_commands', 'Older name of slotcast_broker_commands_total', () => tally.commands)
  gauge(
    'resp_carry_bytes',
    'Older name of slotcast_clients_received_bytes',
    () => clients.received.bytes,
  )
  gauge(
    'resp_output_bytes',
    'Older name of slotcast_clients_unread_bytes',
    () => clients.unread.bytes,
  )
  gauge('keyspace_hits_total', 'Reads that found their key', () => tally.keyHits)
  gauge('keyspace_misses_total', 'Reads that did not find their key', () => tally.keyMisses)
  gauge(
    'memory_used_bytes',
    'Memory that counts toward the limit: objects and buffers, including garbage',
    () => usedBytes(ports.process),
  )
  gauge(
    'memory_limit_bytes',
    'The limit of that memory (maxmemory); 0: none',
    () => context.settings.memoryBytesMax,
  )
  gauge('memory_full', '1 while commands that add data are refused, because memory is full', () =>
    Number(ports.memoryFull(null)),
  )
  gauge(
    'memory_used_ratio',
    'Use of the nearest limit: data, heap or resident memory. OOM begins above 1',
    () => shareOf(nearestLimit(ports.process, context.settings.memoryBytesMax)),
  )
  ports.metrics.gauge({
    name: 'memory_part_bytes',
    help: 'What holds the used memory',
    label: 'part',
    read: () => new Map(Object.entries(context.memoryParts())),
  })
  exposeQueues(context)
  gauge('broker_sessions', 'Clients that are connected', () => sessions.size)
  gauge('broker_in_flight', 'Commands without a reply', () => gate.inFlight)
}
