# Node 1's own. Addresses: listen is where it binds, advertise where others connect.
# Each may be overridden from the environment, as docker-compose.yml does:
# SLOTCAST_NODE_RESP_ADVERTISE=host:port.
node:
  id: n1
  host_label: node-1
  data_dir: /var/lib/slotcast
  resp: { listen: 0.0.0.0:7001, advertise: node-1:7001 }
  grpc: { listen: 0.0.0.0:7101, advertise: node-1:7101 }
  peer: { listen: 0.0.0.0:7201, advertise: node-1:7201 }
  admin: { listen: 0.0.0.0:7301, advertise: node-1:7301 }
  seeds: [n1=node-1:7201, n2=node-2:7202, n3=node-3:7203]
  log: { level: info }
