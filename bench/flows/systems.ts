// The servers that a flow runs on, and what is counted of them.

import type { Cluster } from '../cluster.ts'
import type { NatsCluster } from '../nats.ts'
import type { DurableRedis } from '../phase-durable.ts'
import { cpuMs } from '../processes.ts'
import { natsClients } from './nats-clients.ts'
import { KEY, respClients } from './resp-clients.ts'
import type { Counts, System } from './round.ts'

function cpuByRole(pids: readonly number[], leader: number): Counts {
  const roles = { leader: 0, followers: 0 }
  for (const [i, pid] of pids.entries()) roles[i === leader ? 'leader' : 'followers'] += cpuMs(pid)
  return roles
}

/** The sum of a metric over all its labels. */
function total(lines: readonly string[], name: string): number {
  const series = lines.filter(line => line.split(/[ {]/, 1)[0] === `slotcast_${name}`)
  if (series.length === 0) throw new Error(`there is no metric ${name}`)
  return series.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}

export function ourSystem(cluster: Cluster): System {
  let leader = 0
  return {
    connect: async (flow, tally) => {
      const { node, resp } = await cluster.leaderOf(KEY)
      leader = node - 1
      return respClients(resp, flow, tally)
    },
    cpuMs: () => cpuByRole(cluster.pids(), leader),
    counts: async () => {
      const nodes = await cluster.metricLines()
      return {
        commits: total(nodes[leader] ?? [], 'shard_commit_index'),
        'turns of the leader': total(nodes[leader] ?? [], 'turns_total'),
        'flushes of all nodes': total(nodes.flat(), 'wal_sync_seconds_count'),
        'peer messages': total(nodes.flat(), 'peer_messages_total'),
      }
    },
  }
}

export function redisSystem(servers: DurableRedis): System {
  const pids = servers.map(({ pid }) => pid)
  return {
    connect: (flow, tally) => respClients(servers[0].port, flow, tally),
    cpuMs: () => cpuByRole(pids, 0),
  }
}

export function natsSystem(nats: NatsCluster): System {
  return {
    connect: (flow, tally) => natsClients(nats, flow, tally),
    cpuMs: () => cpuByRole(nats.pids(), nats.leader),
  }
}
