// A real Redis Cluster of three primaries with replicas, set up to lose as little as it can.

import { RespCluster } from './resp-cluster.ts'
import type { Launch, Servers } from './servers.ts'
import { findProgram, type System, Unusable } from './system.ts'

const PRIMARIES = 3
const SLOTS = 16_384
const ADVICE =
  'Install Redis 7 or later (redis-server in Debian and conda-forge), or give its path with --redis-server.'

const SAFETY = [
  'appendonly yes',
  'appendfsync always',
  'min-replicas-to-write 1',
  'min-replicas-max-lag 1',
  // Slotcast's election timeout. The default of 15 s would make each failover that much slower.
  'cluster-node-timeout 1000',
]

type Options = {
  readonly program: string
  /** Of each primary. */
  readonly replicas: number
  readonly waits: boolean
}

export function redis({ program, replicas, waits }: Options): System {
  const { path, version, isAtLeast } = findProgram(program, ADVICE)
  if (!isAtLeast(7, 0)) throw new Unusable(`Redis ${version} is too old. ${ADVICE}`)
  const hasIdmp = isAtLeast(8, 6)
  const shape = `three primaries with ${replicas === 1 ? '1 replica' : `${replicas} replicas`} each`
  const append = hasIdmp ? 'XADD with IDMP' : 'XADD without IDMP, which needs Redis 8.6'
  return {
    name: `Redis Cluster ${version}${waits ? ' with `WAIT`' : ''}`,
    settings: [shape, SAFETY.join(', '), append, ...(waits ? ['then WAIT 1'] : [])].join('; '),
    serverCount: PRIMARIES * (1 + replicas),
    async deploy(servers) {
      await servers.launch(server => launchOf(servers, server, path))
      const cluster: RespCluster = new RespCluster(servers, {
        copies: 1 + replicas,
        hasIdmp,
        waits,
        async check(server) {
          const state = await cluster.ask(server, 'CLUSTER', 'INFO')
          const replication = await cluster.ask(server, 'INFO', 'replication')
          const trouble =
            /cluster_state:fail|master_link_status:down|min_slaves_good_slaves:0\s+slave0/
          const found = trouble.exec(`${state}${replication}`)
          if (found !== null) throw new Error(`server ${server}: ${found[0]}`)
        },
      })
      await form(servers, cluster)
      return cluster
    },
  }
}

function launchOf(servers: Servers, server: number, program: string): Launch {
  const [port, busPort] = [servers.port(server), servers.port(server, 1)]
  const [relay, busRelay] = [servers.port(server, 2), servers.port(server, 3)]
  const lines = [
    ...SAFETY,
    'bind 127.0.0.1',
    `port ${port}`,
    'save ""',
    'cluster-enabled yes',
    `cluster-port ${busPort}`,
    'cluster-announce-ip 127.0.0.1',
    `cluster-announce-port ${relay}`,
    `cluster-announce-bus-port ${busRelay}`,
    // A replica is synchronized, and listed by CLUSTER SLOTS, without the default delays.
    'repl-diskless-sync-delay 0',
    'repl-ping-replica-period 1',
    // With these short timers, it keeps the 20 s or so in which a replica may try to take over.
    'cluster-replica-validity-factor 20',
    // A replica that is cut off can be asked how much it has.
    'cluster-allow-reads-when-down yes',
  ]
  return {
    program,
    args: ['./redis.conf'],
    files: { 'redis.conf': `${lines.join('\n')}\n` },
    relays: [
      [relay, port],
      [busRelay, busPort],
    ],
  }
}

/** Does what `redis-cli --cluster create` does, but introduces the servers by their relays. */
async function form(servers: Servers, cluster: RespCluster): Promise<void> {
  for (const server of servers.numbers) {
    await servers.retry(`server ${server} to start`, () => cluster.ask(server, 'PING'))
    await cluster.ask(server, 'CLUSTER', 'SET-CONFIG-EPOCH', server)
  }
  const boundary = (primary: number): number => Math.round((primary * SLOTS) / PRIMARIES)
  for (const server of servers.numbers.slice(0, PRIMARIES))
    await cluster.ask(
      server,
      'CLUSTER',
      'ADDSLOTSRANGE',
      boundary(server - 1),
      boundary(server) - 1,
    )
  const ids: string[] = []
  for (const server of servers.numbers)
    ids.push(String(await cluster.ask(server, 'CLUSTER', 'MYID')))
  // A server gives up a handshake after the node timeout, which a busy machine can exceed.
  await servers.retry('the servers to meet', async () => {
    let strangers = 0
    for (const server of servers.numbers) {
      const known = String(await cluster.ask(server, 'CLUSTER', 'NODES'))
      for (const other of servers.numbers.filter(
        other => !known.includes(`${ids[other - 1]} 127`),
      )) {
        const address = ['127.0.0.1', servers.port(other, 2), servers.port(other, 3)]
        await cluster.ask(server, 'CLUSTER', 'MEET', ...address)
        strangers += 1
      }
    }
    if (strangers > 0) throw new Error(`${strangers} handshakes are unfinished`)
  })
  for (const server of servers.numbers.slice(PRIMARIES))
    await cluster.ask(server, 'CLUSTER', 'REPLICATE', ids[(server - 1) % PRIMARIES] ?? '')
}
