// Three nodes of Slotcast with the default settings.

import { stringify } from 'yaml'
import manifest from '../../../package.json' with { type: 'json' }
import { PROGRAM } from '../../support/program.ts'
import { RespCluster } from './resp-cluster.ts'
import type { Launch, Servers } from './servers.ts'
import type { System } from './system.ts'

const NODES = 3

export function slotcast(): System {
  return {
    name: `Slotcast ${manifest.version}`,
    settings: 'three nodes with the default settings; XADD with IDMP',
    serverCount: NODES,
    async deploy(servers) {
      await servers.launch(server => launchOf(servers, server))
      return new RespCluster(servers, {
        copies: NODES,
        hasIdmp: true,
        waits: false,
        async check(server) {
          const url = `http://127.0.0.1:${servers.port(server, 3)}/readyz`
          const response = await fetch(url, { signal: AbortSignal.timeout(2_000) })
          const text = await response.text()
          if (!response.ok || text.includes('has no leader'))
            throw new Error(`server ${server}: ${text.trim()}`)
        },
      })
    },
  }
}

function launchOf(servers: Servers, server: number): Launch {
  const at = (port: number): { listen: string } => ({ listen: `127.0.0.1:${port}` })
  const node = {
    id: `n${server}`,
    data_dir: 'data',
    resp: at(servers.port(server)),
    grpc: at(servers.port(server, 1)),
    admin: at(servers.port(server, 3)),
    peer: at(servers.port(server, 4)),
    seeds: servers.numbers.map(other => `n${other}=127.0.0.1:${servers.port(other, 2)}`),
  }
  return {
    program: process.execPath,
    args: [PROGRAM, 'node', '--config', 'node.yaml'],
    files: { 'node.yaml': stringify({ cluster: { name: 'compare' }, node }) },
    relays: [[servers.port(server, 2), servers.port(server, 4)]],
  }
}
