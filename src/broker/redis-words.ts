// Words of Redis' protocol that this project does not use itself.
//
// Clients compare them byte for byte. They are in this file only, so that all other code says leader and follower.

/** A leader in HELLO, ROLE, INFO and CLUSTER. */
export const LEADER_WORD = 'master'
/** A follower in ROLE and CLUSTER NODES. Elsewhere Redis says `replica`. */
export const FOLLOWER_ROLE_WORD = 'slave'
/** The old name of CLUSTER REPLICAS, and of a client type in CLIENT LIST. */
export const REPLICAS_OLD_WORD = 'slaves'
/** INFO's field for the number of connected replicas. */
export const CONNECTED_REPLICAS_FIELD = 'connected_slaves'
export const REPLICATION_OFFSET_FIELD = 'master_repl_offset'
/** The error of a wait that ended because the node lost its leadership. */
export const UNBLOCKED_TEXT =
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)'
/** INFO's field for one replica. A number follows. */
export const REPLICA_LINE_FIELD = 'slave'
/** MEMORY STATS' field for the memory of links to followers. */
export const CLIENTS_OF_FOLLOWERS_STAT = 'clients.slaves'
/** The old name of REPLICAOF. */
export const REPLICAOF_OLD_WORD = 'slaveof'
/** INFO's fields about failover and replication ids. */
export const FAILOVER_STATE_FIELD = 'master_failover_state'
export const REPLICATION_ID_FIELD = 'master_replid'
export const FORMER_REPLICATION_ID_FIELD = 'master_replid2'
/** Sentinel's subcommands that have such a word. */
export const LEADER_ADDRESS_WORD = 'get-master-addr-by-name'
export const LEADERS_WORD = 'masters'
/** Sentinel's channel for a new leader. */
export const SWITCH_CHANNEL = '+switch-master'
/** The error of a read at a follower that reaches no leader. */
export const LEADER_DOWN_TEXT =
  "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
