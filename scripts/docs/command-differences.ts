// How commands differ from Redis, for docs/reference/commands.md.

import { MONITORS_MAX } from '../../src/broker/monitors.ts'
import { limits } from '../../src/base/limits.ts'
import { REPLICAOF_OLD_WORD } from '../../src/broker/redis-words.ts'

const COMBINED = 'It is refused if it would go through too many members ([semantics.md](semantics.md#sorted-sets)).'
const ALL_SHARDS = 'Runs on every shard that the node leads, and returns one combined reply.'
const NO_RDB =
  'Always refused, so `redis-cli --rdb` and `--replica` end with an error that says what to use instead.'
const CLUSTER_ITSELF =
  'Refused in a cluster, as in Redis Cluster. A standalone node has no replicas to choose from. Without slots, use `SENTINEL FAILOVER`.'
const SNAPSHOTS =
  'Not needed for durability: every write is on disk before its reply. It writes a snapshot of each shard with changes, which shortens the log and the next start.'

const DRAINS = 'Allowed when the memory is full, because workers use it to drain queues.'

const NO_FUNCTIONS =
  'There are no functions. This command succeeds for clients that always call it first. `FCALL` and the other subcommands are unknown.'
const SCRIPTS =
  'Every replica runs the script. It is stopped by a bound on its work, not by time. In a cluster all keys that it uses must have the slot of its `KEYS` ([scripts.md](scripts.md)).'
const ALL_LED =
  'Concerns all shards that this node leads. Scripts are part of their state, and outlast restarts and changes of the leader.'
const PUT_BACK =
  'If the client has left in the meantime, the elements are put back at their end of the list (decisions/0004).'

const ADDED_BACK =
  'If the client has left in the meantime, the members are put back, unless they were added again (decisions/0004).'

const SORTS = `Reads at most ${limits.sortReadsMax} elements and keys, which together must fit a reply. ALPHA compares bytes, whatever the locale is. With a BY pattern that names no key, a set is sorted alphabetically. In a cluster a pattern needs the hash tag of the sorted key before its \`*\`, as in Redis 7.4.`

const ANSWERED =
  'Claims only as many entries as fit into one reply. The next call claims the rest.'

/** By the command's full name. */
export const DIFFERENCES: ReadonlyMap<string, string> = new Map([
  ['blpop', PUT_BACK],
  ['brpop', PUT_BACK],
  ['blmpop', PUT_BACK],
  ['bzpopmin', ADDED_BACK],
  ['bzpopmax', ADDED_BACK],
  ['bzmpop', ADDED_BACK],
  ['dbsize', ALL_SHARDS],
  ['keys', ALL_SHARDS],
  ['randomkey', ALL_SHARDS],
  ['zrandmember', 'With a negative count it returns at most 1048576 members, as SRANDMEMBER does.'],
  ['zadd', 'A score of -0 is stored as 0, as in the small sorted sets of Redis.'],
  ...['sunion', 'sinter', 'sdiff', 'zunion', 'zinter', 'zdiff'].flatMap(name => [[name, COMBINED] as const, [`${name}store`, COMBINED] as const]),
  ['bitfield', 'It takes at most 4096 operations. It needs the rights to read and to write its key, even with only `GET`.'],
  ['sintercard', COMBINED],
  ['zintercard', COMBINED],
  ['zrangestore', COMBINED],
  ['hrandfield', 'With a negative count it returns at most 1048576 fields, as SRANDMEMBER does.'],
  [
    'hscan',
    'A cursor is the same on every replica, so a scan continues after a failover. One call returns whole pages of up to 64 fields, or all of a small hash.',
  ],
  ['sort', SORTS],
  ['sort_ro', SORTS],
  [
    'srandmember',
    'With a negative count, which may repeat members, it returns at most 1048576 of them. Otherwise the size of the reply would have no limit.',
  ],
  [
    'sscan',
    'A cursor is an unsigned number: a position among the hashes of the members. It is the same on every replica, so a scan continues after a failover.',
  ],
  [
    'scan',
    'Scans the shards that the node leads, one after the other. A cursor remains valid after a failover. Each key that exists during the whole scan is returned exactly once.',
  ],
  ['xclaim', ANSWERED],
  ['xautoclaim', ANSWERED],
  [
    'copy',
    'Refused with `OOM` if the copy would exceed `cluster.limits.memory_bytes_max`. In a pipeline it waits for the earlier commands.',
  ],
  ['lmove', DRAINS],
  ['rpoplpush', DRAINS],
  ['blmove', DRAINS],
  ['brpoplpush', DRAINS],
  ['lmovem', DRAINS],
  ['blmovem', DRAINS],
  [
    'multi',
    'Refused over gRPC, where replies may come in any order. A transaction belongs to one slot, so in a cluster it may not contain commands about all keys (`DBSIZE`, `KEYS`, `SCAN`). When the memory is full, only commands that add data are refused between MULTI and EXEC.',
  ],
  [
    'exec',
    `A transaction is one command in the log, so a majority has all of it or nothing. It may have ${limits.transactionCommandsMax} commands and ${limits.transactionBytesMax} bytes. It is refused if the leader estimates more than ${limits.transactionWorkMsMax} ms of work. Commands that need no shard run after the others, and their replies are in the usual places.`,
  ],
  [
    'watch',
    `A connection can watch at most ${limits.watchedKeysMax} keys with ${limits.watchedBytesMax} bytes.`,
  ],
  [
    'object|idletime',
    'Each node knows only its own reads since its start.',
  ],
  [
    'dump',
    `Hashes and sorted sets have the format of Redis, which restores them. Other types have a format of their own. A value of more than ${limits.valueBytesMax} bytes is refused, because no command could restore it.`,
  ],
  [
    'restore',
    'Accepts dumps of Slotcast, and those of Redis up to 8.4 of strings, lists, sets, sorted sets, and hashes without expiring fields. Compressed strings may together stand for as many bytes as a value may have. FREQ is checked and ignored. An expiry time above 64 bits is refused, while Redis treats it as expired.',
  ],
  [
    'xread',
    'Without COUNT it returns as many entries as fit into one reply. The next call continues from there.',
  ],
  [
    'xreadgroup',
    'Without COUNT, or with a COUNT above 1000, the reply takes at most a quarter of `cluster.limits.unread_bytes_max`, unless MAXSIZE is given. The next call returns the rest.',
  ],
  [
    'xinfo|groups',
    '`lag` is always exact. Redis returns nil after entries before the end were deleted.',
  ],
  [
    'subscribe',
    `The name of a channel may have ${limits.channelBytesMax} bytes, a client ${limits.subscriptionsPerClientMax} subscriptions, and a node ${limits.subscribedNamesMax} different channels and patterns. Available over RESP and with the PubSubService of gRPC, but not in sessions of the CommandService.`,
  ],
  [
    'psubscribe',
    `A pattern may have ${limits.patternBytesMax} bytes. The time for a match is at most proportional to its length times that of the channel's name.`,
  ],
  [
    'ssubscribe',
    'Served only by the leader of the slot, even after READONLY. When the leader or the slot changes, the client gets a `sunsubscribe` for each channel. Refused in a transaction, as in Redis.',
  ],
  [
    'publish',
    'Sent only to nodes with subscribers. The reply counts the subscriptions on this node, as in Redis Cluster. Delivery is at most once: messages that a link cannot take are dropped and counted (`pubsub_peer_dropped_messages_total`). The command waits for earlier commands in the pipeline. A client gets its own message after the reply, or after the reply to EXEC, as in Redis 7.2.',
  ],
  [
    'spublish',
    'Reaches only subscribers on the leader of the slot. The command waits for earlier commands in the pipeline.',
  ],
  [
    'wait',
    'Every acknowledged write is already on the disks of a majority, so the command never waits for half of the other voters. For a higher number it waits for all committed writes in the shards that this node leads, not only for those of this connection.',
  ],
  [
    'waitaof',
    'Works like WAIT, because no copy is only in memory. The first number is 1 on a leader.',
  ],
  [
    'client|list',
    'Sizes of buffers that exist only in Redis are 0. `qbuf`, `obl`, `omem` and `tot-mem` count the bytes that wait in the connection. `fd` is -1.',
  ],
  [
    'client|tracking',
    'ON is refused, because no invalidations are sent. If it returned OK, clients would serve stale data from their caches.',
  ],
  [
    'client|no-evict',
    'Stored and shown, but has no effect: the client that holds the most memory is disconnected anyway ([Limits](#limits)).',
  ],
  [
    'client|no-touch',
    'Affects only reads. Writes always update the access time of their keys, because every replica applies them.',
  ],
  [
    'client|pause',
    'Delays commands that arrive during the pause. Commands that were already waiting for data may be served.',
  ],
  [
    'acl|setuser',
    'Not between MULTI and EXEC. The reply comes when the change is committed: `INDOUBT` if that is unknown.',
  ],
  [
    'config|get',
    'Shows the parameters that have a meaning here. `appendonly` is yes and `appendfsync` is always, because replies have this guarantee.',
  ],
  [
    'config|set',
    'Changes these parameters on this node until it stops: `maxmemory`, `maxmemory-clients` (half of it for what clients have sent, half for what they have not read; 0: derived from the node’s memory), `maxclients`, `timeout`, `loglevel`, `client-output-buffer-limit` (at most `cluster.limits.session_output_bytes_max`), `notify-keyspace-events` (the leader publishes events on its own node, as in Redis Cluster), `slowlog-log-slower-than`, `slowlog-max-len`, `latency-tracking`, `latency-tracking-info-percentiles` and `latency-monitor-threshold`. `lazyfree-lazy-*`, `list-compress-depth`, `list-max-listpack-size`, `set-max-*` and `aof-use-rdb-preamble` are stored but have no effect. `stream-node-max-entries` is set by a command in the logs of the shards that the node leads, because all replicas must divide streams equally, and it is kept with their data. `stream-node-max-bytes` is fixed. Other parameters accept only their present value.',
  ],
  [
    'config|rewrite',
    'Refused: a node never writes its configuration files.',
  ],
  [
    'memory|usage',
    'An estimate for this implementation. Redis returns other numbers for the same key.',
  ],
  [
    'memory|stats',
    'Has the figures of the JavaScript engine: `dataset.bytes` is the size of buffers outside of the heap, `heap.used` and `heap.reserved` describe the heap. Figures of jemalloc and of forks are missing.',
  ],
  ['memory|purge', 'Collects garbage, which blocks the node for tens of milliseconds.'],
  ['memory|malloc-stats', 'The allocator has no statistics.'],
  [
    'slowlog|get',
    'The time is that of executing the command, without waiting for disks and other nodes. Fast commands are timed in groups of 16. If a group is slow, its longest command is logged, and each command of this kind is timed separately for the next ten seconds. For a read that waited long, only the name may be known.',
  ],
  [
    'latency|histogram',
    'Fast commands are timed in groups, and each counts with an equal share of the group’s time.',
  ],
  [
    'latency|latest',
    'The only events are `command` and `fast-command`, because there are no forks and no evictions.',
  ],
  ['latency|doctor', 'The analysis is that of Redis. The advice is about Slotcast.'],
  [
    'info',
    'Fields about forks, modules and replication backlogs are missing. `# Shards` shows the progress of each replica on this node. `used_memory` is the size of the JavaScript heap and of all buffers.',
  ],
  [
    'debug',
    'Only with `--enable-debug-command`. RELOAD and LOADAOF write each shard that the node leads as a snapshot, load it again and compare. Subcommands that crash the server are missing.',
  ],
  ['eval', SCRIPTS],
  ['evalsha', SCRIPTS],
  ['eval_ro', SCRIPTS],
  ['evalsha_ro', SCRIPTS],
  ['script|load', ALL_LED],
  ['script|exists', ALL_LED],
  ['script|flush', ALL_LED],
  ['script|kill', 'Always answers `NOTBUSY`: a node answers no command while a script runs.'],
  ['function|flush', NO_FUNCTIONS],
  ['save', `${SNAPSHOTS} The reply comes when they are on disk. Other clients are served meanwhile.`],
  ['bgsave', SNAPSHOTS],
  ['bgrewriteaof', `${SNAPSHOTS} The log itself is never rewritten.`],
  [
    'lastsave',
    'The time of the last successful SAVE, BGSAVE or BGREWRITEAOF, or of the node’s start. Snapshots that the node takes by itself do not count, because each covers one shard.',
  ],
  [
    'shutdown',
    'Leaderships are handed to other nodes first. NOSAVE, NOW and FORCE have no effect, because every acknowledged write is on disk. A supervisor (`slotcast dev`, a container engine) may restart the node. ABORT never finds a shutdown in progress.',
  ],
  [
    'monitor',
    `Shows the commands that this node runs or hands to a shard that it serves, from all protocols and from other nodes that forward them. To see a whole cluster, monitor each node. A command is shown before it is committed, also if it fails then, as a transaction does whose watched key has changed. An argument is cut after 4 KiB, a command after 16 KiB, and a transaction after 256 KiB. A node takes ${MONITORS_MAX} monitors, on RESP only. They have the output limits of the class \`pubsub\`, and are closed when their user loses the right.`,
  ],
  ['sync', NO_RDB],
  ['psync', NO_RDB],
  ['replconf', NO_RDB],
  ['failover', CLUSTER_ITSELF],
  [
    'sentinel|get-master-addr-by-name',
    '`SENTINEL` exists only in a cluster without slots, on the port of every node, and for any name ([no-slots.md](no-slots.md)). Only `SENTINEL FAILOVER` is an administrative command.',
  ],
  ['replicaof', CLUSTER_ITSELF],
  [REPLICAOF_OLD_WORD, CLUSTER_ITSELF],
  [
    'role',
    'A node leads some shards and follows others. It reports itself as a leader if it leads any, and lists no replicas. See `CLUSTER SHARDS`. Without slots it answers as in Redis ([no-slots.md](no-slots.md)).',
  ],
  [
    'asking',
    'Accepted without effect, because a slot never has two owners.',
  ],
  [
    'readonly',
    'Lets this node answer reads from its own replicas, which may be behind. `XREAD BLOCK` also waits here, even if the leader changes, and is answered when the entry arrives.',
  ],
  [
    'cluster|nodes',
    'Lists every node as a leader with its slots. After the leaders it lists each node again, under another ID, as a replica of each node that it follows. In Redis a node is either a leader or a replica; here it is both.',
  ],
  [
    'cluster|slots',
    'With `cluster.replica_port_offset`, all followers that are up are listed as replicas, under a separate port. Without it, only nodes that never lead are listed: clients take an address for either a leader or a replica, and a node that is both would redirect them. `CLUSTER SHARDS` lists all.',
  ],
  [
    'cluster|countkeysinslot',
    'Counts on the leader of the slot, and after READONLY on its followers. Other nodes answer 0.',
  ],
  [
    'cluster|getkeysinslot',
    'Answers on the same nodes as `CLUSTER COUNTKEYSINSLOT`.',
  ],
  [
    'cluster|setslot',
    'MIGRATING moves the slot with its keys, and answers when the named node serves it. IMPORTING and STABLE do nothing. NODE only confirms that the slot is on that node. There is no `ASK`.',
  ],
  [
    'cluster|migration',
    'Every node lists and cancels all requests for slots. An open one has the state `in_progress`. `source` names only one source. `end_time` is always -1 and `write_pause_ms` 0, because they are not stored.',
  ],
  [
    'cluster|forget',
    'Takes effect for the whole cluster, and for good: the replicas of the node move away, and then it is removed.',
  ],
  [
    'cluster|reset',
    'Deletes nothing. It is refused unless the node is being removed.',
  ],
  [
    'cluster|failover',
    'Leaders return to their homes by themselves, so it only waits for that. FORCE and TAKEOVER are refused. `SLOTCAST TRANSFER` changes a home.',
  ],
  [
    'slotcast|help',
    'Redis has no SLOTCAST. [scaling.md](scaling.md#the-same-from-programs) has the arguments of its subcommands.',
  ],
  ['flushall', `${ALL_SHARDS} ASYNC and SYNC do the same, which is always fast.`],
  ['flushdb', ALL_SHARDS],
  ['select', 'A cluster with slots has one database, as in Redis Cluster. Without slots there are sixteen.'],
])
