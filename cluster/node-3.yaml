# Node 3's own. Addresses: listen is where it binds, advertise where others connect.
# Each may be overridden from the environment, as docker-compose.yml does:
# SLOTCAST_NODE_RESP_ADVERTISE=host:port.
node:
  id: n3
  host_label: node-3
  data_dir: /var/lib/slotcast
  resp: { listen: 0.0.0.0:7003, advertise: node-3:7003 }
  grpc: { listen: 0.0.0.0:7103, advertise: node-3:7103 }
  peer: { listen: 0.0.0.0:7203, advertise: node-3:7203 }
  admin: { listen: 0.0.0.0:7303, advertise: node-3:7303 }
  seeds: [n1=node-1:7201, n2=node-2:7202, n3=node-3:7203]
  log: { level: info }
