# Node 4's own. Addresses: listen is where it binds, advertise where others connect.
# Each may be overridden from the environment, as docker-compose.yml does:
# SLOTCAST_NODE_RESP_ADVERTISE=host:port.
node:
  host_label: node-4
  data_dir: /var/lib/slotcast
  resp: { listen: 0.0.0.0:7004, advertise: node-4:7004 }
  grpc: { listen: 0.0.0.0:7104, advertise: node-4:7104 }
  peer: { listen: 0.0.0.0:7204, advertise: node-4:7204 }
  admin: { listen: 0.0.0.0:7304, advertise: node-4:7304 }
  # It joins the cluster of nodes 1 to 3 and gets its name there. It needs node.join_token or cluster.join_token.
  join: node-1:7201, node-2:7202, node-3:7203
  log: { level: info }
