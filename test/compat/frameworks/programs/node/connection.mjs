// The target of a program, from its environment, in the terms of ioredis.

const { FLOW_MODE, FLOW_ADDRESSES, FLOW_MASTER, FLOW_DATABASE, FLOW_PREFIX } = process.env

export const isCluster = FLOW_MODE === 'cluster'

export const addresses = FLOW_ADDRESSES.split(',').map(address => {
  const [host, port] = address.split(':')
  return { host, port: Number(port) }
})

/** The default of a second is too short for machines that test. */
export const clusterOptions = { slotsRefreshTimeout: 120_000 }

/** Options of an ioredis client that is no cluster client. */
export const options = {
  ...(FLOW_MODE === 'sentinel' ? { sentinels: addresses, name: FLOW_MASTER } : addresses[0]),
  db: Number(FLOW_DATABASE),
}

/** The name of a queue. In a cluster it is a hash tag, so that all keys of the queue have one slot. */
export function queueName(name) {
  return isCluster ? `{${FLOW_PREFIX}-${name}}` : `${FLOW_PREFIX}-${name}`
}
