# Node 2's own. Addresses: listen is where it binds, advertise where others connect.
# Each may be overridden from the environment, as docker-compose.yml does:
# SLOTCAST_NODE_RESP_ADVERTISE=host:port.
node:
  id: n2
  host_label: node-2
  data_dir: /var/lib/slotcast
  resp: { listen: 0.0.0.0:7002, advertise: node-2:7002 }
  grpc: { listen: 0.0.0.0:7102, advertise: node-2:7102 }
  peer: { listen: 0.0.0.0:7202, advertise: node-2:7202 }
  admin: { listen: 0.0.0.0:7302, advertise: node-2:7302 }
  seeds: [n1=node-1:7201, n2=node-2:7202, n3=node-3:7203]
  log: { level: info }
