# What all nodes share: the same file on every node. docs/reference/configuration.md explains each option.
cluster:
  name: demo
  shards: 3
  replicas_per_shard: 3
  replica_port_offset: 400       # node 1 is a replica to Redis clients at 7401
  raft:
    tick_ms: 50ms
    heartbeat_ticks: 2           # a heartbeat every 100 ms
    election_ticks: 20           # 1 s, randomised to 1..2 s; at least 10 heartbeats
# cluster/make-secrets makes these files once. Every node needs a copy.
node:
  security:
    password_file: /etc/slotcast/password      # of the user `default`
  peer:
    secret_file: /etc/slotcast/peer-secret     # by which the nodes recognise each other
