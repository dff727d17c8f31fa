apiVersion: v1
kind: ConfigMap
metadata:
  name: slotcast
data:
  # So many pods found the cluster, and all others join it. Set it to "0" once the cluster exists.
  founders: "3"
  # What all nodes share (docs/reference/configuration.md). The script `start` adds names and addresses.
  slotcast.yaml: |
    cluster:
      name: slotcast
      shards: 16
      replicas_per_shard: 3
      join_token_file: /etc/slotcast/secrets/join-token
    node:
      data_dir: /var/lib/slotcast/data
      resp: { listen: 0.0.0.0:7001 }
      grpc: { listen: 0.0.0.0:7101 }
      peer: { listen: 0.0.0.0:7201, secret_file: /etc/slotcast/secrets/peer-secret }
      admin: { listen: 0.0.0.0:7301 }
      security: { password_file: /etc/slotcast/secrets/password }
