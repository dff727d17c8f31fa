// Three nodes of Slotcast for a campaign, with the default settings.

import { LocalCluster } from '../../../chaos/cluster.ts'
import { type Deploy, QUEUE, SERVERS } from './deployment.ts'

export const deployReplicas = deploy('sentinel')
export const deployCluster = deploy('cluster')

function deploy(mode: 'sentinel' | 'cluster'): Deploy {
  const options = {
    noSlots: mode === 'sentinel',
    node: { enable_debug_command: 'local' },
    hasSwitchboard: true,
  }
  return scenario =>
    LocalCluster.run(options, cluster => {
      const ports = SERVERS.map(node => cluster.respPort(node))
      return scenario({
        mode,
        ports,
        async awaitLeader() {
          await cluster.awaitReady()
          return cluster.leaderOf(QUEUE.tag)
        },
        kill(node) {
          cluster.switchboard.refuse(node)
          return cluster.node(node).kill()
        },
        start(node) {
          cluster.switchboard.admit(node)
          cluster.node(node).start()
        },
        signal: (node, name) => cluster.node(node).signal(name),
        cutOff: node => cluster.switchboard.cutOff(node),
        heal: () => cluster.switchboard.heal(),
        portOf: node => cluster.respPort(node),
      })
    })
}
