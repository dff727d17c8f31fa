// The one table of options: key, kind, default, range, unit and a paragraph for each.
//
// Types, checks, environment variables, `--help` and docs/reference/configuration.md are derived from it. A new
// option of a section needs one row here, any other also a line in config.ts. Keys are those of the YAML
// files; names end in the unit.
//
// `agreed` options are equal on all nodes that found a cluster. Their hash, the fingerprint, is written into the data
// directory, and two nodes compare it until both know the id of the cluster. Timings and sizes are not `agreed`,
// so they can be changed node by node while the cluster runs.

import { limits } from '../base/limits.ts'
import type { Option } from './option.ts'

const KiB = 1024
const MiB = 1024 * KiB
const GiB = 1024 * MiB

export const OPTIONS = {
  'cluster.name': {
    kind: 'text',
    default: 'slotcast',
    shape: /^[a-z0-9][a-z0-9._-]{0,62}$/,
    agreed: true,
    doc: 'Name of the cluster. Nodes refuse peers with another name, so a wrong address cannot mix two clusters.',
  },
  'cluster.enabled': {
    kind: 'flag',
    default: true,
    agreed: true,
    doc: 'Whether clients see slots and redirects. False: one shard, `cluster_enabled:0`, no CROSSSLOT. With one seed that is a standalone node. With three or more it is a cluster without slots, whose leader clients find as with Redis Sentinel ([no-slots.md](no-slots.md)).',
  },
  'cluster.sentinel_name': {
    kind: 'text',
    default: 'mymaster',
    shape: /^[!-~]{1,128}$/,
    doc: 'Without slots: the name under which `SENTINEL MASTERS` lists the leader. redis-py looks its service name up in that list. All other commands of Sentinel answer for any name.',
  },
  'cluster.forward_writes': {
    kind: 'flag',
    default: false,
    doc: 'Without slots: a follower passes the writes of RESP clients on to the leader, and does not answer `READONLY`. It is for clients that know one address, which may lead to any node.',
  },
  'cluster.redeliver_pops': {
    kind: 'flag',
    default: true,
    doc: 'Without slots: a new leader puts back what `BLPOP`, `BRPOP` and the other blocking pops took, or a script that pops from a sorted set, unless it knows that the last leader wrote the reply. Few cases then lose an element, and a failover may deliver twice what was popped just before it. False: it is never delivered twice, and is lost with its reply ([no-slots.md](no-slots.md#blocking-pops)).',
  },
  'cluster.redeliver_window_ms': {
    kind: 'integer',
    default: 100,
    range: [0, 5000],
    doc: 'With `cluster.redeliver_pops`: how long a client has to store a job that it has popped. A new leader also puts back the pops that were answered within this many milliseconds before the last leader failed. The window ends sooner when the clients pop again. Each change of the leader may then deliver these jobs twice. 0: there is no window.',
  },
  'cluster.redeliver_window_for': {
    kind: 'choice',
    default: 'relayed',
    choices: ['relayed', 'all'],
    doc: 'The pops that have that window. `relayed`: those of Celery, and scripts that take due jobs from a sorted set, as those of Sidekiq and Huey do. `all`: every blocking pop, too. Celery needs `all` if its options `sep` or `priority_steps` are changed.',
  },
  'cluster.shards': {
    kind: 'integer',
    default: 0,
    range: [0, limits.shardsMax],
    agreed: true,
    doc: 'Number of shards (Raft groups) that share the 16,384 slots. 0: as many as there are seeds, at least 3 and at most 16; 1 if `cluster.enabled` is false.',
  },
  'cluster.replicas_per_shard': {
    kind: 'integer',
    default: 0,
    range: [0, limits.votersMax],
    agreed: true,
    doc: 'Replicas of each shard, an odd number. Three survive the loss of one node, five the loss of two. 0: 3 if there are at least three seeds, otherwise 1; without slots, 5 if there are at least five.',
  },
  'cluster.join_token': {
    kind: 'secret',
    default: '',
    guards: true,
    doc: 'A token with which any number of nodes may join at this node, at any time: 16 to 256 random characters. It is for Compose and Kubernetes, where nobody runs `slotcast ctl token`. A node that joins shows it if it has no `node.join_token`. Better kept in a file.',
  },
  'cluster.join_token_file': {
    kind: 'text',
    default: '',
    doc: 'File with `cluster.join_token` on its only line. It is read at the start.',
  },
  'cluster.replica_port_offset': {
    kind: 'integer',
    default: 0,
    range: [0, 60_000],
    doc: 'Lets Redis clients read from followers. Redis clients take an address for either a leader or a replica, but a node here is both. So every node also listens on its RESP port plus this offset, and CLUSTER SLOTS, SHARDS and NODES list it there as a replica. Clients must be able to reach these ports. 0: no such port, and CLUSTER SLOTS lists only nodes that never lead as replicas.',
  },
  'cluster.raft.tick_ms': {
    kind: 'integer',
    default: 50,
    range: [10, 1000],
    doc: 'Unit of time of the Raft groups, in milliseconds.',
  },
  'cluster.raft.heartbeat_ticks': {
    kind: 'integer',
    default: 2,
    range: [1, 100],
    doc: 'A leader sends a heartbeat this often, in ticks. An idle node may wait for half of the election timeout.',
  },
  'cluster.raft.election_ticks': {
    kind: 'integer',
    default: 20,
    range: [10, 10_000],
    doc: 'A follower that has not heard from a leader for this many ticks starts an election. The time is randomised up to twice as many. At least 10 heartbeats. If the process of a leader dies, its connections close and it is replaced much sooner.',
  },
  'cluster.raft.inflight_messages_max': {
    kind: 'integer',
    default: 256,
    range: [1, 4096],
    doc: 'Unacknowledged appends to one follower, per shard.',
  },
  'cluster.raft.inflight_bytes_max': {
    kind: 'integer',
    default: 16 * MiB,
    range: [64 * KiB, GiB],
    doc: 'Bytes of unacknowledged entries to one follower, per shard. One append is always allowed, however large it is.',
  },
  'cluster.raft.append_bytes_max': {
    kind: 'integer',
    default: 1 * MiB,
    range: [4 * KiB, 8 * MiB],
    doc: 'Bytes of entries in one append. A single larger entry is sent alone.',
  },
  'cluster.raft.uncommitted_bytes_max': {
    kind: 'integer',
    default: 64 * MiB,
    range: [1 * MiB, 4 * GiB],
    doc: 'Bytes of uncommitted commands that a leader accepts, per shard. Beyond this limit clients get TRYAGAIN.',
  },
  'cluster.raft.apply_bytes_max': {
    kind: 'integer',
    default: 4 * MiB,
    range: [64 * KiB, GiB],
    doc: 'Bytes of committed entries that one shard applies per turn, so that catching up does not block the event loop.',
  },
  'cluster.raft.apply_ms_max': {
    kind: 'integer',
    default: 10,
    range: [0, 1000],
    doc: 'Milliseconds for which one shard applies commands before other shards, peers and clients get their turn. A large transaction takes several turns; no client sees a part of it.',
  },
  'cluster.limits.connections_max': {
    kind: 'integer',
    default: 10_000,
    range: [1, 1_000_000],
    doc: 'RESP connections of one node. Further connections get an error and are closed. The limit of open files (`ulimit -n`) also applies to RESP and gRPC clients together. A part of it is reserved for the log, other nodes and the HTTP port. The node logs a warning at its start if that leaves room for fewer clients.',
  },
  'cluster.limits.session_output_bytes_max': {
    kind: 'integer',
    default: 0,
    range: [0, 64 * GiB],
    doc: 'Unread bytes of one client before it is disconnected. 0: only `cluster.limits.unread_bytes_max` applies.',
  },
  'cluster.limits.unread_bytes_max': {
    kind: 'integer',
    default: 0,
    range: [0, 64 * GiB],
    doc: 'Unread bytes of replies and messages of all clients of a node. Beyond this limit the client with the most is disconnected. A client that has more unread than there is room left has to wait with its next commands, so it may send a long pipeline first and read afterwards. A single reply may take half of the limit. 0: an eighth of the memory that the node may use, from 128 to 512 MiB. `CONFIG SET maxmemory-clients` changes it until the node stops.',
  },
  'cluster.limits.received_bytes_max': {
    kind: 'integer',
    default: 0,
    range: [0, 64 * GiB],
    doc: 'Bytes that a node keeps for what all clients have sent: incomplete commands, transactions before EXEC, commands that wait or are in progress, watched keys, subscriptions. Beyond this limit the client with the most is disconnected. 0: an eighth of the memory that the node may use, from 128 to 512 MiB. `CONFIG SET maxmemory-clients` changes it until the node stops.',
  },
  'cluster.limits.memory_bytes_max': {
    kind: 'integer',
    default: null,
    range: [0, 1024 * GiB],
    doc: 'Bytes of memory (`used_memory` of INFO) above which a node refuses commands that add data (OOM). The leaders of the shards that it follows refuse them too. Reads, acks, pops, trims and deletes still work. It is checked ten times per second. `auto`: 60% of what `node.memory_bytes` has above 128 MiB, or three quarters of the heap if the flags of Node.js make that less, and at least 160 MiB. 0: no limit. `CONFIG SET maxmemory` changes it until the node stops.',
  },
  'cluster.grpc.keepalive_ms': {
    kind: 'integer',
    default: 20_000,
    range: [0, 86_400_000],
    doc: 'A gRPC connection that is silent for this time is pinged, in milliseconds. Pings detect clients whose machine has vanished, and end their waits. 0: never.',
  },
  'cluster.grpc.keepalive_timeout_ms': {
    kind: 'integer',
    default: 10_000,
    range: [100, 600_000],
    doc: 'A gRPC connection is closed if nothing arrives for this many milliseconds after a ping. Any data counts as an answer, because on a slow link the answer itself may be queued after a large message.',
  },
  'cluster.grpc.streams_max': {
    kind: 'integer',
    default: 10_000,
    range: [1, 1_000_000],
    doc: 'Concurrent calls on one gRPC connection, including waits and streams. A client delays further calls or gets an error.',
  },
  'cluster.grpc.message_bytes_max': {
    kind: 'integer',
    default: limits.commandBytesMax + MiB,
    range: [64 * KiB, limits.commandBytesMax + MiB],
    doc: 'Largest message from a gRPC client, in bytes. A larger one ends its call with RESOURCE_EXHAUSTED. The default fits the largest command. Messages to clients are limited by the request.',
  },
  'cluster.storage.segment_bytes': {
    kind: 'integer',
    default: 64 * MiB,
    range: [1 * MiB, GiB],
    doc: 'Size of a preallocated segment of the write-ahead log.',
  },
  'cluster.storage.snapshot_log_bytes': {
    kind: 'integer',
    default: 256 * MiB,
    range: [1 * MiB, 64 * GiB],
    doc: 'A shard writes a snapshot when its log has grown by this much since the last one, or by the size of the last snapshot if that is more. Limits the disk space. A shard also writes one when the log since the last one took two seconds to apply, and five times as long as that snapshot took. Both rules limit the duration of a restart.',
  },
  'cluster.storage.log_tail_bytes': {
    kind: 'integer',
    default: 16 * MiB,
    range: [0, 64 * GiB],
    doc: 'Log that is kept before a snapshot, per shard. A follower that is only a little behind gets these entries instead of the snapshot.',
  },
  'cluster.storage.cache_bytes': {
    kind: 'integer',
    default: 4 * MiB,
    range: [64 * KiB, 64 * GiB],
    doc: 'Newest log entries kept in memory, per shard. Older ones are read from disk when a follower needs them.',
  },
  'cluster.storage.disk_reserve_bytes': {
    kind: 'integer',
    default: 32 * MiB,
    range: [0, 64 * GiB],
    doc: 'Free disk space, in bytes, below which a node refuses commands that add data (MISCONF). Reads, acks and trims still work.',
  },
  'cluster.peers.buffer_bytes_max': {
    kind: 'integer',
    default: 32 * MiB,
    range: [1 * MiB, 4 * GiB],
    doc: 'Bytes that wait to be sent to one peer. Beyond this limit messages are dropped; Raft sends them again. Pub/sub may use half as much in addition, and does not repeat dropped messages.',
  },
  'node.id': {
    kind: 'text',
    default: '',
    shape: /^n[1-9][0-9]{0,3}$/,
    doc: 'Name of the node: n1, n2, ... It is stored in the data directory and cannot change. Required, unless the node joins: then it gets the next number. A name is never used twice in a cluster.',
  },
  'node.host_label': {
    kind: 'text',
    default: '',
    shape: /^[\x21-\x7e]{0,128}$/,
    doc: 'Name of what may fail together with this node: its machine, rack or zone. Replicas of a shard are placed on different labels. Empty: the node itself.',
  },
  'node.data_dir': {
    kind: 'text',
    default: './data',
    doc: 'Directory for the log, the snapshots and the identity. Only one node may use it.',
  },
  'node.resp.listen': {
    kind: 'address',
    default: '127.0.0.1:7001',
    doc: 'Address for Redis clients.',
  },
  'node.resp.advertise': {
    kind: 'address',
    default: null,
    doc: 'Address that clients connect to, as in MOVED and CLUSTER SLOTS. Empty: the listen address.',
  },
  'node.grpc.listen': {
    kind: 'address',
    default: '127.0.0.1:7101',
    doc: 'Address for gRPC clients.',
  },
  'node.grpc.advertise': {
    kind: 'address',
    default: null,
    doc: 'Address that gRPC clients connect to. Empty: the listen address.',
  },
  'node.peer.listen': {
    kind: 'address',
    default: '127.0.0.1:7201',
    doc: 'Address for other nodes. Without `node.peer.secret` or `node.peer.tls.certificate`, everybody who reaches it is trusted.',
  },
  'node.peer.advertise': {
    kind: 'address',
    default: null,
    doc: 'Address that other nodes connect to. Empty: the address among the seeds, otherwise the listen address.',
  },
  'node.peer.secret': {
    kind: 'secret',
    default: '',
    guards: true,
    doc: 'Secret of the cluster: at least 32 random characters without spaces, the same on all nodes, as `openssl rand -hex 32` makes them. Nodes prove to each other that they know it, and encrypt what they send ([security.md](security.md#between-nodes)). Several secrets, separated by spaces: all are accepted, and the first one is used. Better kept in a file. Not used if there is a certificate.',
  },
  'node.peer.secret_file': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the secret of the cluster, or with several, one per line. A changed file is used within seconds, without a restart.',
  },
  'node.peer.tls.certificate': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the certificate that the node shows to other nodes, in PEM format, with those between it and the root. It must be valid for the host under which the other nodes know this one, or for the name of the node, such as `n1`. A changed file is used within seconds, without a restart.',
  },
  'node.peer.tls.key': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the private key of `node.peer.tls.certificate`, in PEM format, without a passphrase.',
  },
  'node.peer.tls.ca': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the certificates of the authorities that sign certificates of nodes, in PEM format. Use an authority that signs nothing else.',
  },
  'node.peer.tls.refused': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the SHA-256 fingerprints of certificates that are refused although they are valid, one per line, as `openssl x509 -noout -fingerprint -sha256` prints them. Links that use them are closed. A changed file is used within seconds, without a restart.',
  },
  'node.peer.mode': {
    kind: 'choice',
    default: 'required',
    choices: ['required', 'optional'],
    doc: 'Whether peers without the secret or a certificate are refused. `optional` is for the time in which a running cluster is changed over: everybody who reaches the port is still trusted.',
  },
  'node.admin.listen': {
    kind: 'address',
    default: '127.0.0.1:7301',
    doc: 'Address for HTTP: /healthz, /readyz, /metrics, /v1/topology, and streams for browsers and curl under /v1/streams (docs/http.md).',
  },
  'node.admin.advertise': {
    kind: 'address',
    default: null,
    doc: 'Address that HTTP clients connect to, as in redirects of /v1/streams. Empty: the listen address, or if that is a wildcard, the host of `node.resp.advertise` with its port.',
  },
  'node.admin.allow_origins': {
    kind: 'origins',
    default: null,
    doc: 'Origins of web pages that may use the HTTP port, such as `https://board.example.org, http://localhost:3000`. Scheme, host and port must match; `http://localhost:*` matches every port. `*`: all origins, so any page that a user opens in a browser can read and write streams. Empty: only pages served by this port. `slotcast dev` and the compose file allow pages served by the browser’s own machine. Clients that are not browsers are not restricted.',
  },
  'node.admin.allow_hosts': {
    kind: 'names',
    default: null,
    doc: 'Further host names under which clients may use the HTTP port, such as `broker.example.org`. `*.example.org` matches all names below `example.org`, `*` every name. IP addresses, `localhost`, and the names in the addresses of this node always work. Requests with another name get 403, because a website could make its own name point to this machine (docs/http.md).',
  },
  'node.security.password': {
    kind: 'secret',
    default: '',
    doc: 'Password of the user `default`, as `requirepass` of Redis. A new cluster is made with it, and `ACL SETUSER` changes it. In a cluster that has data it has no effect. Give all nodes the same one. It is not logged, but other programs may see the environment; a file is better.',
  },
  'node.security.password_file': {
    kind: 'text',
    default: '',
    doc: 'File with `node.security.password` on its only line. Empty: there is none.',
  },
  'node.security.open': {
    kind: 'flag',
    default: false,
    doc: 'Whether clients on other machines are served although the user `default` needs no password. If false, only clients on the same machine are, and a node without `node.security.password` does not start with an address that others can reach. If true, everybody who can reach a port can read, change and delete all data, and `/readyz`, `slotcast ctl status` and INFO say so. Only for networks in which you trust everybody.',
  },
  'node.tls.certificate': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the certificate that the node shows to clients, in PEM format, with those between it and the root. It turns TLS on for RESP, gRPC and HTTP ([security.md](security.md)). A changed file is used within seconds, without a restart. Empty: no TLS.',
  },
  'node.tls.key': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the private key of `node.tls.certificate`, in PEM format, without a passphrase.',
  },
  'node.tls.ca': {
    kind: 'text',
    default: '',
    guards: true,
    doc: 'File with the certificates of the authorities that sign certificates of clients, in PEM format.',
  },
  'node.tls.client_certificates': {
    kind: 'choice',
    default: 'no',
    choices: ['no', 'optional', 'required'],
    doc: 'Whether clients show a certificate of `node.tls.ca`. `required`: others are disconnected; it needs `node.tls.mode: required`. `optional`: a certificate of another authority counts as none.',
  },
  'node.tls.certificate_user': {
    kind: 'choice',
    default: 'off',
    choices: ['off', 'name'],
    doc: 'Whether a certificate logs its client in. `name`: the client is the user whose name is the common name of its certificate, and needs no password, so the authorities of `node.tls.ca` must give that name to nobody else. `off`: clients log in as without a certificate.',
  },
  'node.tls.mode': {
    kind: 'choice',
    default: 'required',
    choices: ['required', 'optional'],
    doc: 'Whether connections without TLS are refused. `optional` is for the time in which clients are changed over: the same ports serve connections with and without TLS.',
  },
  'node.tls.min_version': {
    kind: 'choice',
    default: 'TLSv1.2',
    choices: ['TLSv1.2', 'TLSv1.3'],
    doc: 'Oldest version of TLS that clients may use.',
  },
  'node.tls.ciphers': {
    kind: 'text',
    default: '',
    doc: 'Ciphers in the format of OpenSSL, such as `TLS_AES_128_GCM_SHA256:ECDHE-ECDSA-AES128-GCM-SHA256`. Empty: the defaults of Node.js.',
  },
  'node.seeds': {
    kind: 'seeds',
    default: null,
    doc: 'The nodes that create the cluster, including this one, with their peer addresses: `n1=node-1:7201, n2=node-2:7202`. Empty: this node alone. Once the cluster exists, nodes also find each other by the addresses in the map, and the list may change.',
  },
  'node.join': {
    kind: 'members',
    default: null,
    doc: 'Makes a new node join a cluster that exists: the peer addresses of one or more members, such as `node-1:7201, node-2:7202`. `wait`: the node waits for `CLUSTER MEET`, as `redis-cli --cluster add-node` sends it. It has no effect on a node that has joined, or that `node.seeds` names.',
  },
  'node.join_token': {
    kind: 'secret',
    default: '',
    doc: 'The token that lets this node join, from `slotcast ctl token`. It is not needed once the node has joined.',
  },
  'node.join_token_file': {
    kind: 'text',
    default: '',
    doc: 'File with `node.join_token` on its only line.',
  },
  'node.slow_log.slower_than_us': {
    kind: 'integer',
    default: 10_000,
    range: [0, 2 ** 31 - 1],
    doc: 'Execution time, in microseconds, from which a command is added to the slow log. Waiting for disks and other nodes does not count. `CONFIG SET slowlog-log-slower-than` changes it until the node stops.',
  },
  'node.slow_log.length_max': {
    kind: 'integer',
    default: 128,
    range: [0, 100_000],
    doc: 'Entries of the slow log. The oldest are removed first. `CONFIG SET slowlog-max-len` changes it until the node stops.',
  },
  'node.queues.stuck_after_ms': {
    kind: 'integer',
    default: 30_000,
    range: [1, 2 ** 31 - 1],
    doc: 'How long entries wait for a consumer before their group counts as stuck ([stuck-groups.md](stuck-groups.md#findings)). `CONFIG SET stuck-after-ms` changes it until the node stops.',
  },
  'node.queues.series_max': {
    kind: 'integer',
    default: 1_000,
    range: [1, 10_000],
    doc: 'Groups with metrics of their own on this node, and as many streams and lists. `CONFIG SET queue-series-max` changes it until the node stops.',
  },
  'node.enable_debug_command': {
    kind: 'choice',
    default: 'no',
    choices: ['no', 'yes', 'local'],
    doc: 'DEBUG can block a node for a while. This setting allows it to no clients, to all clients, or to clients on the same machine. `slotcast node --enable-debug-command` and `slotcast dev --enable-debug-command` set it.',
  },
  'node.memory_bytes': {
    kind: 'integer',
    default: null,
    range: [128 * MiB, 1024 * GiB],
    doc: 'Memory that this node may use in total, in bytes. Node.js gets four fifths of it for its heap. `auto`: all memory of the machine or the container. Nodes that share a machine each need a part of it; `slotcast dev` sets that.',
  },
  'node.log.level': {
    kind: 'choice',
    default: 'info',
    choices: ['debug', 'info', 'warn', 'error'],
    doc: 'Least severe level that is logged. The log has one JSON object per line on standard output.',
  },
  'node.tracing.endpoint': {
    kind: 'text',
    default: '',
    shape: /^https?:\/\/(?:[\w.-]+|\[[\da-f:]+\])(?::\d{1,5})?(?:\/[\w./-]*)?$/,
    doc: 'An OpenTelemetry collector that takes OTLP over HTTP, such as `http://collector:4318`. It switches on traces of commands (docs/tracing.md). Empty: `OTEL_EXPORTER_OTLP_ENDPOINT`, and without that no traces.',
  },
  'node.tracing.sample_ratio': {
    kind: 'fraction',
    default: null,
    doc: 'Share of the commands that are traced, of those without a trace context of their client. `auto`: `OTEL_TRACES_SAMPLER_ARG`, and without that 1.',
  },
} as const satisfies Record<string, Option>

export type OptionKey = keyof typeof OPTIONS

export const OPTION_KEYS = Object.keys(OPTIONS) as readonly OptionKey[]

/** What an environment variable of this key is called: `node.resp.listen` is SLOTCAST_NODE_RESP_LISTEN. */
export function environmentName(key: OptionKey): string {
  return `SLOTCAST_${key.replaceAll('.', '_').toUpperCase()}`
}
