// MEMORY: what the node uses its memory for, as far as the engine reports it.

import { memoryUsage } from '../../machine/keys/commands/memory.ts'
import { type Reply, text } from '../../machine/replies/reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import { usedBytes } from '../memory/memory-limit.ts'
import { datasetBytes } from '../memory/memory-parts.ts'
import { nearestLimit, shareOf } from '../memory/nearest-limit.ts'
import { purge } from '../memory/purge.ts'
import type { NodeCommand, RunCommand } from '../node-command.ts'
import type { ShardsContext } from '../ports.ts'
import { record } from '../record.ts'
import { CLIENTS_OF_FOLLOWERS_STAT } from '../redis-words.ts'
import { type ClientsContext, clientBytes } from './client-line.ts'
import { container } from './define.ts'

type MemoryContext = ShardsContext &
  ClientsContext &
  Pick<BrokerContext, 'settings' | 'tally' | 'memoryParts'>

/** Below this, MEMORY DOCTOR reports nothing, as in Redis. */
const SMALL_BYTES = 5 * 1024 * 1024
/** The doctor reports a process whose resident memory is this many times what is in use. */
const LOOSE = 3

/** A fraction. Redis sends it as text in RESP2. */
function ratio(value: number): Reply {
  return text(Number.isFinite(value) ? String(value) : '0')
}

const stats: RunCommand<MemoryContext> = context => {
  const { process } = context.ports
  const { resident, heap, heapReserved, buffers } = process.memory()
  const used = heap + buffers
  context.tally.peakMemoryBytes = Math.max(context.tally.peakMemoryBytes, used)
  const keys = context.ledShards().reduce((sum, { machine }) => sum + machine.size, 0)
  const clients = clientBytes(context)
  const dataset = datasetBytes(context.memoryParts(used))
  const stored = context.shards().reduce((sum, { machine }) => sum + machine.size, 0)
  return record({
    'peak.allocated': context.tally.peakMemoryBytes,
    'total.allocated': used,
    'replication.backlog': 0,
    [CLIENTS_OF_FOLLOWERS_STAT]: 0,
    'clients.normal': clients,
    'keys.count': keys,
    'keys.bytes-per-key': stored === 0 ? 0 : Math.floor(dataset / stored),
    'dataset.bytes': dataset,
    'dataset.percentage': ratio((dataset * 100) / used),
    'peak.percentage': ratio((used * 100) / context.tally.peakMemoryBytes),
    'heap.used': heap,
    'heap.reserved': heapReserved,
    'allocator.resident': resident,
    fragmentation: ratio(resident / used),
    'fragmentation.bytes': resident - used,
  })
}

const doctor: RunCommand<MemoryContext> = context => {
  const { resident } = context.ports.process.memory()
  const used = usedBytes(context.ports.process)
  if (used < SMALL_BYTES)
    return {
      kind: 'verbatim',
      text: "Hi Sam, this instance is empty or is using very little memory, my issues detector can't be used in these conditions. Please, leave for your mission on Earth and fill it with some data. The new Sam and I will be back to our programming as soon as I finished rebooting.\n",
    }
  const found: string[] = []
  const nearest = nearestLimit(context.ports.process, context.settings.memoryBytesMax)
  if (shareOf(nearest) > 0.9)
    found.push(
      ` * Close to the limit: ${nearest.usedBytes} of ${nearest.limitBytes} bytes are used (${nearest.name}). At the limit, commands that add data are refused. Trim streams, or raise maxmemory.`,
    )
  if (resident > used * LOOSE)
    found.push(
      ` * Much unused memory: the process has ${resident} bytes, of which ${used} are in use. MEMORY PURGE or a restart returns the rest.`,
    )
  return {
    kind: 'verbatim',
    text:
      found.length === 0
        ? "Hi Sam, I can't find any memory issue in your instance. I can only account for what occurs on this base.\n"
        : `Sam, I detected a few issues in this Slotcast node's memory:\n\n${found.join('\n\n')}\n\nI'm here to keep you safe, Sam. I want to help you.\n`,
  }
}

export const MEMORY_COMMAND = container<MemoryContext>('memory', {
  doctor,
  'malloc-stats': () => ({
    kind: 'verbatim',
    text: 'Stats not supported for the current allocator',
  }),
  purge,
  stats,
  usage: memoryUsage as NodeCommand<MemoryContext>,
})
