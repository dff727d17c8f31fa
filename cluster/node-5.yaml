# Node 5's own. Addresses: listen is where it binds, advertise where others connect.
# Each may be overridden from the environment, as docker-compose.yml does:
# SLOTCAST_NODE_RESP_ADVERTISE=host:port.
node:
  host_label: node-5
  data_dir: /var/lib/slotcast
  resp: { listen: 0.0.0.0:7005, advertise: node-5:7005 }
  grpc: { listen: 0.0.0.0:7105, advertise: node-5:7105 }
  peer: { listen: 0.0.0.0:7205, advertise: node-5:7205 }
  admin: { listen: 0.0.0.0:7305, advertise: node-5:7305 }
  # It joins the cluster of nodes 1 to 3 and gets its name there. It needs node.join_token or cluster.join_token.
  join: node-1:7201, node-2:7202, node-3:7203
  log: { level: info }
