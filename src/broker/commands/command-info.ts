// The descriptions of the commands that the broker answers itself, as COMMAND and COMMAND DOCS return them.
// machine/commands/command-info.ts explains the format.

import { readTable } from '../../machine/commands/command-info.ts'
import {
  LEADER_ADDRESS_WORD,
  LEADER_WORD,
  LEADERS_WORD,
  REPLICAOF_OLD_WORD,
  REPLICAS_OLD_WORD,
} from '../redis-words.ts'

/** By full name, such as `client|id`. */
export const COMMAND_INFO = readTable({
  connection: `
ping -1 1.0.0 fast, tips request_policy:all_shards response_policy:all_succeeded
  Returns the server's liveliness response.
echo 2 1.0.0 loading stale fast
  Returns the given string.
hello -1 6.0.0 noscript loading stale fast no_auth allow_busy, traits needsConnection
  Handshakes with the Redis server.
auth -2 1.0.0 noscript loading stale fast no_auth allow_busy, traits needsConnection
  Authenticates the connection.
select 2 1.0.0 loading stale fast, traits needsSession
  Changes the selected database.
quit -1 1.0.0 noscript loading stale fast no_auth allow_busy, traits givesUp needsConnection
  Closes the connection.
reset 1 6.2.0 noscript loading stale fast no_auth allow_busy, traits givesUp needsConnection
  Resets the connection.
readonly 1 3.0.0 loading stale fast, traits needsConnection
  Lets followers serve reads of this connection.
readwrite 1 3.0.0 loading stale fast, traits needsConnection
  Sends reads of this connection to leaders.
asking 1 3.0.0 fast, traits needsConnection
  Announces a command that follows an ASK.
client -2 2.4.0
  A container for client connection commands.
client|id 2 5.0.0 noscript loading stale, traits needsConnection
  Returns the unique ID of the connection.
client|setname 3 2.6.9 noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded, traits needsConnection
  Sets the name of the connection.
client|getname 2 2.6.9 noscript loading stale, traits needsConnection
  Returns the name of the connection.
client|setinfo 4 7.2.0 noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded, traits needsConnection
  Sets the name or version of the client library.
client|info 2 6.2.0 noscript loading stale, tips nondeterministic_output, traits needsConnection
  Returns information about the connection.
client|list -2 2.4.0 admin noscript loading stale, tips nondeterministic_output
  Lists open connections.
client|kill -3 2.4.0 admin noscript loading stale
  Closes open connections.
client|unblock -3 5.0.0 admin noscript loading stale
  Ends the wait of a blocked client.
client|reply 3 3.2.0 noscript loading stale, traits needsConnection
  Tells the server whether to reply.
client|no-evict 3 7.0.0 admin noscript loading stale, traits needsConnection
  Exempts the connection from eviction.
client|no-touch 3 7.2.0 noscript loading stale, traits needsConnection
  Keeps reads from updating access times.
client|tracking -3 6.0.0 noscript loading stale, traits needsConnection
  Turns invalidation messages for client-side caching on or off.
client|caching 3 6.0.0 noscript loading stale, traits needsConnection
  Says whether the keys of the next command are tracked.
client|pause -3 3.0.0 admin noscript loading stale
  Holds the commands of all clients until a timeout.
client|unpause 2 6.2.0 admin noscript loading stale
  Ends CLIENT PAUSE.
client|trackinginfo 2 6.2.0 noscript loading stale, traits needsConnection
  Returns the state of client tracking.
client|getredir 2 6.0.0 noscript loading stale, traits needsConnection
  Returns the client that gets invalidations.
client|help 2 5.0.0 noscript loading stale
  Print this help.
command -1 2.8.13 loading stale, categories connection, tips nondeterministic_output_order
  Returns information about all commands.
command|count 2 2.8.13 loading stale
  Returns a count of commands.
command|info -2 2.8.13 loading stale, tips nondeterministic_output_order
  Returns information about commands.
command|docs -2 7.0.0 loading stale, tips nondeterministic_output_order
  Returns the documentation of commands.
command|list -2 7.0.0 loading stale, tips nondeterministic_output_order
  Returns the names of commands.
command|getkeys -3 2.8.13 loading stale
  Extracts the keys of a full command.
command|getkeysandflags -3 7.0.0 loading stale
  Extracts the keys of a full command, with flags.
command|help 2 5.0.0 loading stale
  Print this help.
`,
  server: `
time 1 2.6.0 loading stale fast, tips nondeterministic_output
  Returns the time of the cluster: the median of its nodes' clocks.
role 1 2.8.12 noscript loading stale fast, categories admin dangerous
  Returns whether the node leads or follows.
shutdown -1 1.0.0 admin noscript loading stale no_multi allow_busy, traits needsConnection
  Shuts the node down gracefully.
failover -1 6.2.0 admin noscript stale
  Refused: the cluster moves leaders itself.
replicaof 3 5.0.0 admin noscript stale
  Refused: the cluster replicates itself.
${REPLICAOF_OLD_WORD} 3 1.0.0 admin noscript stale
  Refused: the cluster replicates itself.
sentinel -2 2.8.4
  A container for the commands by which clients find the leader of a cluster without slots.
sentinel|${LEADER_ADDRESS_WORD} 3 2.8.4 noscript loading stale
  Returns the address of the leader.
sentinel|${LEADER_WORD} 3 2.8.4 noscript loading stale
  Describes the leader.
sentinel|${LEADERS_WORD} 2 2.8.4 noscript loading stale
  Describes the leader under the configured name.
sentinel|replicas 3 5.0.0 noscript loading stale
  Describes the followers.
sentinel|${REPLICAS_OLD_WORD} 3 2.8.0 noscript loading stale
  Describes the followers.
sentinel|sentinels 3 2.8.4 noscript loading stale
  Describes the other nodes.
sentinel|ckquorum 3 2.8.4 noscript loading stale
  Returns whether enough nodes are up to elect a leader.
sentinel|myid 2 6.2.0 noscript loading stale
  Returns the ID of this node.
sentinel|failover 3 2.8.4 admin noscript stale no_multi
  Moves the leadership to a follower.
sentinel|help 2 6.2.0 loading stale
  Print this help.
sync 1 1.0.0 admin noscript no_async_loading no_multi
  Sends an RDB file of the shards that the node leads.
  O(N) where N is the size of the data.
psync -3 2.8.0 admin noscript no_async_loading no_multi
  Refused: there is no replication stream.
replconf -1 3.0.0 admin noscript loading stale allow_busy
  Asks SYNC for an RDB file without a replication stream.
monitor 1 1.0.0 admin noscript loading stale, traits needsConnection
  Shows the commands that this node runs, in real time.
save 1 1.0.0 admin noscript no_async_loading no_multi
  Writes all shards of the node as snapshots.
bgsave -1 1.0.0 admin noscript no_async_loading
  Writes all shards as snapshots in the background.
bgrewriteaof 1 1.0.0 admin noscript no_async_loading
  Writes all shards as snapshots in the background.
lastsave 1 1.0.0 loading stale fast, categories admin dangerous, tips nondeterministic_output
  Returns when all shards were last written.
acl -2 6.0.0
  A container for commands about users.
acl|cat -2 6.0.0 noscript loading stale
  Lists the categories, or the commands of one.
acl|deluser -3 6.0.0 admin noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Removes users and closes their connections.
acl|dryrun -4 7.0.0 admin noscript loading stale
  Returns whether a user may run a command.
acl|genpass -2 6.0.0 noscript loading stale
  Generates a random password.
acl|getuser 3 6.0.0 admin noscript loading stale
  Returns the permissions of a user.
acl|list 2 6.0.0 admin noscript loading stale
  Lists the users with their rules.
acl|load 2 6.0.0 admin noscript loading stale
  Refused: there is no ACL file.
acl|log -2 6.0.0 admin noscript loading stale
  Lists refused logins and commands of this node.
acl|quota -2 7.0.0 admin noscript loading stale
  Shows or changes the per-node quotas of a user.
acl|save 2 6.0.0 admin noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Refused: there is no ACL file.
acl|setuser -3 6.0.0 admin noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Creates a user, or changes its rules, on all nodes.
acl|users 2 6.0.0 admin noscript loading stale
  Lists the names of users.
acl|whoami 2 6.0.0 noscript loading stale
  Returns the user of the connection.
acl|help 2 6.0.0 loading stale
  Print this help.
config -2 2.0.0
  A container for server configuration commands.
config|get -3 2.0.0 admin noscript loading stale
  Returns the values of parameters.
config|set -4 2.0.0 admin noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Changes parameters until the process ends.
config|resetstat 2 2.0.0 admin noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Resets the statistics of INFO.
config|rewrite 2 2.8.0 admin noscript loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Refused: the node does not write its configuration file.
config|help 2 5.0.0 loading stale
  Print this help.
debug -2 1.0.0 admin noscript loading stale, traits needsConnection
  Helps tests and debugging.
info -1 1.0.0 loading stale, categories dangerous, tips nondeterministic_output request_policy:all_shards response_policy:special
  Returns information and statistics about the node.
latency -2 2.8.13
  A container for latency commands.
latency|doctor 2 2.8.13 admin noscript loading stale, tips nondeterministic_output request_policy:all_nodes response_policy:special
  Returns a readable report on latencies.
latency|graph 3 2.8.13 admin noscript loading stale, tips nondeterministic_output request_policy:all_nodes response_policy:special
  Draws the latencies of an event.
latency|history 3 2.8.13 admin noscript loading stale, tips nondeterministic_output request_policy:all_nodes response_policy:special
  Returns the samples of an event.
latency|latest 2 2.8.13 admin noscript loading stale, tips nondeterministic_output request_policy:all_nodes response_policy:special
  Returns the latest sample of each event.
latency|reset -2 2.8.13 admin noscript loading stale, tips request_policy:all_nodes response_policy:agg_sum
  Removes the samples of events.
latency|histogram -2 7.0.0 admin noscript loading stale, tips nondeterministic_output request_policy:all_nodes response_policy:special
  Returns latency histograms of commands.
latency|help 2 2.8.13 loading stale
  Print this help.
memory -2 4.0.0
  A container for memory commands.
memory|doctor 2 4.0.0, tips nondeterministic_output request_policy:all_shards response_policy:special
  Returns a readable report on memory.
memory|malloc-stats 2 4.0.0, tips nondeterministic_output request_policy:all_shards response_policy:special
  Returns that the allocator has no statistics.
memory|purge 2 4.0.0, tips request_policy:all_shards response_policy:all_succeeded
  Collects garbage, and returns free memory to the system.
memory|stats 2 4.0.0, tips nondeterministic_output request_policy:all_shards response_policy:special
  Returns what the node uses its memory for.
memory|help 2 4.0.0 loading stale
  Print this help.
slowlog -2 2.2.12
  A container for slow log commands.
slowlog|get -2 2.2.12 admin loading stale, tips request_policy:all_nodes nondeterministic_output
  Returns the slow log's newest entries.
slowlog|len 2 2.2.12 admin loading stale, tips request_policy:all_nodes response_policy:agg_sum nondeterministic_output
  Returns the length of the slow log.
slowlog|reset 2 2.2.12 admin loading stale, tips request_policy:all_nodes response_policy:all_succeeded
  Empties the slow log.
slowlog|help 2 6.2.0 loading stale
  Print this help.
`,
  generic: `
wait 3 3.0.0 blocking, categories connection, tips request_policy:all_shards response_policy:agg_min, traits needsSession
  Waits until replicas have the earlier writes.
waitaof 4 7.2.0 blocking, categories connection, tips request_policy:all_shards response_policy:agg_min, traits needsSession
  Waits until this node and replicas have the earlier writes on disk.
`,
  pubsub: `
subscribe -2 2.0.0 denyoom pubsub noscript loading stale, traits needsConnection
  Listens for messages published to channels.
  O(N) where N is the number of channels to subscribe to.
unsubscribe -1 2.0.0 pubsub noscript loading stale, traits needsConnection
  Stops listening to messages posted to channels.
  O(N) where N is the number of channels to unsubscribe.
psubscribe -2 2.0.0 denyoom pubsub noscript loading stale, traits needsConnection
  Listens for messages published to channels that match one or more patterns.
  O(N) where N is the number of patterns to subscribe to.
punsubscribe -1 2.0.0 pubsub noscript loading stale, traits needsConnection
  Stops listening to messages published to channels that match one or more patterns.
  O(N) where N is the number of patterns to unsubscribe.
publish 3 2.0.0 pubsub loading stale fast may_replicate, traits publishes
  Posts a message to a channel.
  O(N+M) where N is the number of clients subscribed to the receiving channel and M is the total number of subscribed patterns (by any client).
ssubscribe -2 7.0.0 denyoom pubsub noscript loading stale, traits needsConnection
  Listens for messages published to shard channels.
  O(N) where N is the number of shard channels to subscribe to.
sunsubscribe -1 7.0.0 pubsub noscript loading stale, traits needsConnection
  Stops listening to messages posted to shard channels.
  O(N) where N is the number of shard channels to unsubscribe.
spublish 3 7.0.0 pubsub loading stale fast may_replicate, traits publishes
  Posts a message to a shard channel.
  O(N) where N is the number of clients subscribed to the receiving shard channel.
pubsub -2 2.8.0
  A container for Pub/Sub commands.
  Depends on subcommand.
pubsub|channels -2 2.8.0 pubsub loading stale
  Returns the active channels.
  O(N) where N is the number of active channels, and assuming constant time pattern matching (relatively short channels and patterns)
pubsub|numpat 2 2.8.0 pubsub loading stale
  Returns a count of unique pattern subscriptions.
pubsub|numsub -2 2.8.0 pubsub loading stale
  Returns a count of subscribers to channels.
  O(N) for the NUMSUB subcommand, where N is the number of requested channels
pubsub|shardchannels -2 7.0.0 pubsub loading stale
  Returns the active shard channels.
  O(N) where N is the number of active shard channels, and assuming constant time pattern matching (relatively short shard channels).
pubsub|shardnumsub -2 7.0.0 pubsub loading stale
  Returns the count of subscribers of shard channels.
  O(N) for the SHARDNUMSUB subcommand, where N is the number of requested shard channels
pubsub|help 2 6.2.0 loading stale
  Print this help.
`,
  scripting: `
script -2 2.6.0
  A container for script commands.
script|exists -3 2.6.0 noscript, tips request_policy:all_shards response_policy:agg_logical_and
  Determines whether server-side Lua scripts exist in the script cache.
  O(N) with N being the number of scripts to check.
script|flush -2 2.6.0 noscript, tips request_policy:all_nodes response_policy:all_succeeded
  Removes all server-side Lua scripts from the script cache.
script|kill 2 2.6.0 noscript allow_busy, tips request_policy:all_shards response_policy:one_succeeded
  Ends only scripts without keys in a cluster with slots. Others stop at a work limit: UNKILLABLE.
script|load 3 2.6.0 noscript stale, tips request_policy:all_nodes response_policy:all_succeeded
  Loads a server-side Lua script to the script cache.
  O(N) with N being the length in bytes of the script body.
script|show 3 8.0.0 noscript
  Shows a server-side Lua script of the script cache.
script|help 2 2.6.0 noscript
  Print this help.
function -2 7.0.0
  A container for function commands.
function|delete 3 7.0.0 noscript no_multi, categories write, tips request_policy:all_shards response_policy:all_succeeded
  Removes a library and its functions.
function|dump 2 7.0.0 noscript
  Returns all libraries as a payload for FUNCTION RESTORE.
  O(N) where N is the size of the libraries.
function|flush -2 7.0.0 noscript, categories write, tips request_policy:all_shards response_policy:all_succeeded
  Removes all libraries.
function|kill 2 7.0.0 noscript allow_busy, tips request_policy:all_shards response_policy:one_succeeded
  The same as SCRIPT KILL.
function|list -2 7.0.0 noscript, tips nondeterministic_output_order
  Lists the libraries and their functions.
  O(N) where N is the number of functions.
function|load -3 7.0.0 denyoom noscript no_multi, categories write, tips request_policy:all_shards response_policy:all_succeeded
  Adds or replaces a library on all nodes.
  O(N) where N is the size of the library.
function|restore -3 7.0.0 denyoom noscript no_multi, categories write, tips request_policy:all_shards response_policy:all_succeeded
  Adds the libraries of a payload of FUNCTION DUMP.
  O(N) where N is the size of the libraries.
function|stats 2 7.0.0 noscript allow_busy, tips nondeterministic_output request_policy:all_shards response_policy:special
  Counts the libraries and their functions.
function|help 2 7.0.0 noscript
  Print this help.
`,
  transactions: `
multi 1 1.2.0 noscript loading stale fast allow_busy, traits needsConnection
  Starts a transaction.
exec 1 1.2.0 noscript loading stale skip_slowlog, traits needsConnection
  Executes all commands in a transaction.
  Depends on commands in the transaction
discard 1 2.0.0 noscript loading stale fast allow_busy, traits givesUp needsConnection
  Discards a transaction.
  O(N), when N is the number of queued commands
watch -2 2.2.0 noscript loading stale fast allow_busy, traits needsSession
  Monitors changes to keys to determine the execution of a transaction.
  O(1) for every key.
unwatch 1 2.2.0 noscript loading stale fast allow_busy, traits givesUp needsSession
  Forgets about watched keys of a transaction.
`,
  cluster: `
cluster -2 3.0.0
  A container for cluster commands.
cluster|info 2 3.0.0 loading stale, tips nondeterministic_output
  Returns information about the state of the cluster.
cluster|nodes 2 3.0.0 loading stale, tips nondeterministic_output
  Returns the nodes and the slots that they lead.
cluster|slots 2 3.0.0 loading stale, tips nondeterministic_output
  Returns the slots and their nodes.
cluster|shards 2 7.0.0 loading stale, tips nondeterministic_output
  Returns the slots and the followers of each leader.
cluster|keyslot 3 3.0.0 loading stale
  Returns the slot of a key.
cluster|myid 2 3.0.0 loading stale
  Returns the id of this node.
cluster|myshardid 2 7.2.0 loading stale, tips nondeterministic_output
  Returns the id of a shard that this node leads.
cluster|countkeysinslot 3 3.0.0 loading stale
  Returns the number of keys in a slot.
cluster|getkeysinslot 4 3.0.0 loading stale, tips nondeterministic_output
  Returns keys of a slot.
cluster|readmit 3 7.0.0 admin stale no_multi
  Readmits a node that lost its data directory.
cluster|replicas 3 5.0.0 admin loading stale, tips nondeterministic_output
  Lists the replicas of a node.
cluster|${REPLICAS_OLD_WORD} 3 3.0.0 admin loading stale, tips nondeterministic_output
  Lists the replicas of a node.
cluster|addslots -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|addslotsrange -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|bumpepoch -2 3.0.0 admin stale, tips nondeterministic_output
  Refused: this is automatic.
cluster|delslots -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|delslotsrange -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|failover -2 3.0.0 admin stale no_multi
  Waits until this node leads the shards whose home it is.
cluster|flushslots -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|forget 3 3.0.0 admin stale no_multi
  Drains and removes a node that leads no slots.
cluster|meet -2 3.0.0 admin stale
  Accepted only by a node that waits to join (node.join: wait).
cluster|replicate -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|reset -2 3.0.0 admin stale no_multi
  Waits until this node, which is being removed, has no replicas.
cluster|saveconfig -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|set-config-epoch -2 3.0.0 admin stale
  Refused: this is automatic.
cluster|setslot -4 3.0.0 admin stale no_multi
  Moves a slot to another node.
cluster|migration -3 8.4.0 admin stale no_multi
  Moves slots to this node, shows such requests, or cancels them.
cluster|recovery -2 7.0.0 admin stale no_multi
  Returns what a recovery may have lost, or acknowledges it.
cluster|help 2 5.0.0 loading stale
  Print this help.
slotcast -2 7.0.0
  A container for commands that operate the cluster.
slotcast|health 2 7.0.0 admin loading stale
  Returns what is wrong with the cluster, and what to do.
slotcast|nodes 2 7.0.0 admin loading stale
  Lists the nodes with their states.
slotcast|shards 2 7.0.0 admin loading stale
  Lists the shards with their replicas, sizes and load.
slotcast|slots 2 7.0.0 admin loading stale
  Lists the owners of all slots.
slotcast|moves 2 7.0.0 admin loading stale
  Returns the progress of slots and replicas that move.
slotcast|can-stop 3 7.0.0 admin loading stale
  Returns whether every shard keeps a majority without a node.
slotcast|plan -2 7.0.0 admin loading stale
  Returns what a rebalance would do.
slotcast|settings 2 7.0.0 admin loading stale
  Returns the settings of the cluster.
slotcast|level 2 7.0.0 admin loading stale
  Returns the cluster version, and what the next one needs.
slotcast|queues -2 7.0.0 readonly stale no_multi, categories stream list, tips nondeterministic_output
  Lists the streams and lists of the cluster, a page at a time.
  O(N) where N is the number of keys in the cluster, or of those after KEYS.
slotcast|groups -3 7.0.0 readonly stale no_multi, key 2 RO ACCESS, categories stream, tips nondeterministic_output
  Returns the state of the groups of a stream.
  O(N) where N is the number of its groups.
slotcast|findings -2 7.0.0 readonly stale no_multi, categories stream, tips nondeterministic_output
  Returns which groups are stuck, why, and what to do.
  O(N) where N is the number of groups that have changed or have findings.
slotcast|overview -2 7.0.0 readonly stale no_multi, categories stream list, tips nondeterministic_output
  Returns the totals of all streams and lists, and the load of each node.
  O(N) where N is the number of groups.
slotcast|history -2 7.0.0 readonly stale no_multi, categories stream list, tips nondeterministic_output
  Returns rates, lag and latency of the last hour.
slotcast|diagnose -3 7.0.0 admin loading stale no_multi
  Returns the last log lines, the configuration or the metrics of a node.
slotcast|backup -3 8.0.0 admin noscript stale no_multi
  Reads logs and snapshots for slotcast backup.
slotcast|export -4 7.0.0 admin noscript no_multi
  Reads the data of a node for slotcast export.
slotcast|token -2 7.0.0 admin stale no_multi
  Creates a token with which nodes can join.
slotcast|activate 3 7.0.0 admin stale no_multi
  Lets a node host replicas and lead shards again.
slotcast|maintenance 3 7.0.0 admin stale no_multi
  Moves the leaders of a node away.
slotcast|drain 3 7.0.0 admin stale no_multi
  Moves the leaders and replicas of a node away.
slotcast|remove 3 7.0.0 admin stale no_multi
  Removes a node that is drained or down.
slotcast|transfer 4 7.0.0 admin stale no_multi
  Makes a node the home of a shard.
slotcast|move-slots -4 7.0.0 admin stale no_multi
  Moves slots to a shard or a node.
slotcast|cancel 3 7.0.0 admin stale no_multi
  Cancels a request to move slots.
slotcast|rebalance -2 7.0.0 admin stale no_multi
  Starts or stops a rebalance.
slotcast|set -4 7.0.0 admin stale no_multi
  Changes settings of the cluster.
slotcast|upgrade 3 7.0.0 admin stale no_multi
  Holds, releases or upgrades the cluster version.
slotcast|load -3 8.0.0 admin stale no_multi
  Begins, feeds, shows, ends or aborts a load of keys.
  O(N) where N is the number of bytes that it puts.
slotcast|help 2 7.0.0 loading stale
  Print this help.
`,
})
