// The sections of INFO about the node: server, clients, memory, disk, traffic, CPU.
//
// Fields about features that only Redis has (forks, replication backlogs, evictions) are missing, except for those that
// clients and tools look for. These are 0.

import type { Ms } from '../../base/types.ts'
import type { ScriptTable } from '../../machine/scripts/script-table.ts'
import { clusterNodeId } from '../../topology/slot-map.ts'
import type { BrokerContext } from '../broker-context.ts'
import { datasetBytes } from '../memory/memory-parts.ts'
import { nearestLimit } from '../memory/nearest-limit.ts'
import type { ShardsContext } from '../ports.ts'
import { RECEIVED_CUTS, UNREAD_CUTS } from '../sessions/byte-budget.ts'
import { type ClientsContext, clientBytes, isBlocked } from './client-line.ts'
import { REDIS_VERSION } from './connection.ts'

/** The parts whose state INFO shows. */
export type InfoContext = ShardsContext &
  ClientsContext &
  Pick<
    BrokerContext,
    | 'tracking'
    | 'settings'
    | 'startedAt'
    | 'tally'
    | 'commandRate'
    | 'errorCounts'
    | 'meter'
    | 'users'
    | 'pubsub'
    | 'scripts'
    | 'memoryParts'
  >

export type InfoFields = readonly (readonly [string, string | number])[]

const KiB = 1024
const PERCENT = 100

/** Bytes in the human-readable form of Redis: `1.50M`. */
export function human(bytes: number): string {
  if (bytes < KiB) return `${bytes}B`
  let value = bytes
  for (const unit of ['K', 'M', 'G', 'T']) {
    value /= KiB
    if (value < KiB || unit === 'T') return `${value.toFixed(2)}${unit}`
  }
  return ''
}

function percent(part: number, whole: number): string {
  return `${(whole === 0 ? 0 : (part * PERCENT) / whole).toFixed(2)}%`
}

function seconds(ms: Ms): number {
  return Math.floor(ms / 1000)
}

export function server(context: InfoContext): InfoFields {
  const { clock, directory, options, process, self } = context.ports
  const node = directory.map().nodes.get(self)
  const uptime = seconds(clock.monotonic() - context.startedAt)
  return [
    ['redis_version', REDIS_VERSION],
    ['redis_mode', options.mode === 'cluster' ? 'cluster' : 'standalone'],
    ['server_name', 'slotcast'],
    ['slotcast_version', options.version],
    ['slotcast_open_to', context.users.openTo],
    ['os', process.os],
    ['arch_bits', 64],
    ['multiplexing_api', 'libuv'],
    ['engine_version', process.engine],
    ['process_id', process.pid],
    ['process_supervised', 'no'],
    ['run_id', node === undefined ? '' : clusterNodeId(node)],
    ['tcp_port', node?.resp.port ?? 0],
    ['server_time_usec', Math.floor(clock.now() * 1000)],
    ['uptime_in_seconds', uptime],
    ['uptime_in_days', Math.floor(uptime / 86_400)],
    ['executable', process.executable],
    ['config_file', ''],
  ]
}

export function clients(context: InfoContext): InfoFields {
  const all = [...context.sessions.values()]
  let input = 0
  let output = 0
  for (const { client } of all) {
    const buffers = client.buffers?.() ?? { input: 0, output: 0 }
    input = Math.max(input, buffers.input)
    output = Math.max(output, buffers.output)
  }
  let keys = 0
  let onNoKey = 0
  for (const { replica } of context.shards()) {
    const blocking = replica.requests.blockingKeys()
    keys += blocking.all
    onNoKey += blocking.onNoKey
  }
  return [
    ['connected_clients', all.length],
    ['cluster_connections', 0],
    ['maxclients', context.settings.clientsMax],
    ['client_recent_max_input_buffer', input],
    ['client_recent_max_output_buffer', output],
    ['blocked_clients', all.filter(session => isBlocked(context, session)).length],
    ['tracking_clients', context.tracking.clients],
    ['pubsub_clients', context.pubsub.subscriptions.subscribers],
    ['watching_clients', all.filter(({ watch }) => (watch?.count ?? 0) > 0).length],
    ['clients_in_timeout_table', 0],
    ['total_blocking_keys', keys],
    ['total_blocking_keys_on_nokey', onNoKey],
  ]
}

function scriptTables({ scripts, shards }: InfoContext): readonly ScriptTable[] {
  return [scripts.texts.cache, ...shards().map(({ machine }) => machine.scripts)]
}

/** The tables of a node mostly have the same scripts, so the highest figure counts. */
function mostScripts({ scripts }: InfoContext, figure: 'size' | 'evicted'): number {
  return scripts.texts.tables.reduce((most, table) => Math.max(most, table[figure]), 0)
}

export function memory(context: InfoContext): InfoFields {
  const { process } = context.ports
  const { resident, heap, heapReserved, buffers } = process.memory()
  const used = heap + buffers
  context.tally.peakMemoryBytes = Math.max(context.tally.peakMemoryBytes, used)
  const bound = context.settings.memoryBytesMax
  const parts = context.memoryParts(used)
  const dataset = datasetBytes(parts)
  const nearest = nearestLimit(process, bound)
  return [
    ['used_memory', used],
    ['used_memory_human', human(used)],
    ['used_memory_rss', resident],
    ['used_memory_rss_human', human(resident)],
    ['used_memory_peak', context.tally.peakMemoryBytes],
    ['used_memory_peak_human', human(context.tally.peakMemoryBytes)],
    ['used_memory_peak_perc', percent(used, context.tally.peakMemoryBytes)],
    ['used_memory_overhead', used - dataset],
    ['used_memory_dataset', dataset],
    ['used_memory_dataset_perc', percent(dataset, used)],
    ...Object.entries(parts).map(([part, bytes]) => [`used_memory_${part}`, bytes] as const),
    ['allocator_allocated', used],
    ['allocator_active', heapReserved + buffers],
    ['allocator_resident', resident],
    ['total_system_memory', process.machineBytes],
    ['total_system_memory_human', human(process.machineBytes)],
    ['used_memory_scripts', scriptTables(context).reduce((sum, { bytes }) => sum + bytes, 0)],
    ['number_of_cached_scripts', mostScripts(context, 'size')],
    ['maxmemory', bound],
    ['maxmemory_human', human(bound)],
    ['maxmemory_policy', 'noeviction'],
    ['oom_refusing', Number(context.ports.memoryFull(null))],
    ['oom_limit', nearest.name],
    ['oom_limit_bytes', nearest.limitBytes],
    ['oom_used_bytes', nearest.usedBytes],
    ['oom_used_perc', percent(nearest.usedBytes, nearest.limitBytes)],
    ['mem_fragmentation_ratio', (resident / Math.max(1, used)).toFixed(2)],
    ['mem_fragmentation_bytes', resident - used],
    ['mem_clients_normal', clientBytes(context)],
    ['mem_allocator', 'libc'],
    ['lazyfree_pending_objects', 0],
  ]
}

/** A standalone node is loading until it leads its shard. A cluster node answers CLUSTERDOWN instead. */
export function persistence(context: InfoContext): InfoFields {
  const { options, snapshots } = context.ports
  const ready = options.mode !== 'standalone' || context.ledShards().length > 0
  return [
    ['loading', ready ? 0 : 1],
    ['async_loading', 0],
    ['rdb_bgsave_in_progress', snapshots?.running === true ? 1 : 0],
    ['rdb_last_save_time', seconds(snapshots?.lastAt ?? 0)],
    ['rdb_last_bgsave_status', snapshots?.lastOk === false ? 'err' : 'ok'],
    ['rdb_saves', snapshots?.taken ?? 0],
    ['slotcast_log_bytes_since_snapshots', snapshots?.bytesSince ?? 0],
    ['aof_enabled', 1],
    // Snapshots take the place of Redis' AOF rewrites.
    ['aof_rewrite_in_progress', snapshots?.running === true ? 1 : 0],
    ['aof_rewrite_scheduled', 0],
    ['aof_last_bgrewrite_status', 'ok'],
    // A failed write ends the process.
    ['aof_last_write_status', 'ok'],
  ]
}

/** The value of a metric that another part of the node keeps. */
function counted(context: InfoContext, name: string): number {
  return context.ports.metrics.read(name)
}

const EXTENT_METRICS = [
  'extents',
  'extent_bytes',
  'extent_bytes_dropped',
  'extent_bytes_unwritten',
  'extent_cache_bytes',
  'extent_cache_pinned_bytes',
  'extent_cache_hits_total',
  'extent_cache_misses_total',
  'extent_unforeseen_reads_total',
  'apply_waited_seconds_total',
  'extents_missing',
  'extents_repaired_total',
  'extent_scrubbed_bytes_total',
  'snapshot_extents_received_total',
]

/** A section that Redis does not have: the entries of streams on this node's disk. */
export function extents(context: InfoContext): InfoFields {
  return EXTENT_METRICS.map(name => [name, Number(counted(context, name).toFixed(3))])
}

/** Keys that expired in the shards that this node leads, since it has had their replicas. */
function expired(context: InfoContext): number {
  return context.ledShards().reduce((sum, { machine }) => sum + machine.keyspace.shared.expired, 0)
}

export function stats(context: InfoContext): InfoFields {
  const { tally } = context
  let input = tally.bytesIn
  let output = tally.bytesOut
  for (const { bytesIn, bytesOut } of context.sessions.values()) {
    input += bytesIn
    output += bytesOut
  }
  return [
    ['total_connections_received', tally.connections],
    ['total_commands_processed', tally.commands],
    ['instantaneous_ops_per_sec', Math.round(context.commandRate.perSecond)],
    ['total_net_input_bytes', input],
    ['total_net_output_bytes', output],
    ['rejected_connections', counted(context, 'resp_rejected_total')],
    ['expired_keys', expired(context)],
    ['evicted_keys', 0],
    ['evicted_clients', counted(context, RECEIVED_CUTS) + counted(context, UNREAD_CUTS)],
    ['keyspace_hits', tally.keyHits],
    ['keyspace_misses', tally.keyMisses],
    ['evicted_scripts', mostScripts(context, 'evicted')],
    ['pubsub_channels', context.pubsub.subscriptions.channels.size],
    ['pubsub_patterns', context.pubsub.subscriptions.patterns.size],
    ['pubsubshard_channels', context.pubsub.subscriptions.shardChannels.size],
    ['latest_fork_usec', 0],
    ['total_forks', 0],
    ['tracking_total_keys', context.tracking.keys.size],
    ['tracking_total_items', context.tracking.keys.items],
    ['tracking_total_prefixes', context.tracking.prefixes.size],
    ['unexpected_error_replies', 0],
    ['total_error_replies', tally.errors],
    [
      'client_output_buffer_limit_disconnections',
      counted(context, 'resp_output_limit_total') +
        counted(context, 'grpc_output_limit_total') +
        counted(context, UNREAD_CUTS),
    ],
    ['client_query_buffer_limit_disconnections', counted(context, RECEIVED_CUTS)],
    ['acl_access_denied_auth', counted(context, 'acl_denied_auth_total')],
    ['acl_access_denied_cmd', counted(context, 'acl_denied_command_total')],
    ['acl_access_denied_key', counted(context, 'acl_denied_key_total')],
    ['acl_access_denied_channel', counted(context, 'acl_denied_channel_total')],
    ['slotcast_refused_commands', tally.refused],
    ['slotcast_redirects', counted(context, 'broker_redirects_total')],
    ['slotcast_in_doubt', counted(context, 'broker_in_doubt_total')],
    ['slotcast_internal_errors', counted(context, 'internal_errors_total')],
  ]
}

export function cpu(context: InfoContext): InfoFields {
  const { user, system } = context.ports.process.cpu()
  return [
    ['used_cpu_sys', system.toFixed(6)],
    ['used_cpu_user', user.toFixed(6)],
    ['used_cpu_sys_children', '0.000000'],
    ['used_cpu_user_children', '0.000000'],
  ]
}

export function commandStats(context: InfoContext): InfoFields {
  return context.meter.stats.all().map(stats => {
    const { name, calls, rejected, failed } = stats
    const micros = Math.round(stats.micros)
    const mean = (calls === 0 ? 0 : stats.micros / calls).toFixed(2)
    return [
      `cmdstat_${name}`,
      `calls=${calls},usec=${micros},usec_per_call=${mean},rejected_calls=${rejected},failed_calls=${failed}`,
    ]
  })
}

export function errorStats(context: InfoContext): InfoFields {
  return context.errorCounts.all().map(([word, count]) => [`errorstat_${word}`, `count=${count}`])
}

export function latencyStats(context: InfoContext): InfoFields {
  const { percentiles } = context.settings
  return context.meter.stats.all().flatMap(({ name, latency }) => {
    if (latency === null) return []
    const values = percentiles.map(
      percent => `p${percent}=${(latency.percentile(percent) / 1000).toFixed(3)}`,
    )
    return [[`latency_percentiles_usec_${name}`, values.join(',')] as const]
  })
}
