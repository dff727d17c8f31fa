// How a node describes itself at its Sentinel port, in ROLE and INFO. Clients check that they talk to a Sentinel.

import { NO_NODE, type NodeId } from '../../base/types.ts'
import { array, type Reply, text } from '../../machine/replies/reply.ts'
import {
  clients,
  cpu,
  type InfoContext,
  type InfoFields,
  server,
  stats,
} from '../commands/info-sections.ts'
import type { RunCommand } from '../node-command.ts'
import { LEADER_WORD, LEADERS_WORD, REPLICAS_OLD_WORD } from '../redis-words.ts'
import type { NoSlots } from './no-slots.ts'
import { withLeader } from './role.ts'

const MODE = 'sentinel'

export function sentinelRole({ sentinelName }: NoSlots): Reply {
  return array([text(MODE), array([text(sentinelName)])])
}

function serverFields(context: InfoContext): InfoFields {
  const { directory, self } = context.ports
  const own: Record<string, string | number | undefined> = {
    redis_mode: MODE,
    tcp_port: directory.sentinelPortOf?.(self),
  }
  return server(context).map(([field, value]) => [field, own[field] ?? value])
}

function sentinelFields(
  context: InfoContext,
  { view, sentinelName }: NoSlots,
  leader: NodeId,
): InfoFields {
  const { nodes } = context.ports.directory.map()
  const { host = '?', port = 0 } = nodes.get(leader)?.resp ?? {}
  const watched = [
    `name=${sentinelName}`,
    `status=${leader === NO_NODE ? 'odown' : 'ok'}`,
    `address=${host}:${port}`,
    `${REPLICAS_OLD_WORD}=${view.followersOf(leader).length}`,
    `sentinels=${nodes.size}`,
  ]
  return [
    [`sentinel_${LEADERS_WORD}`, 1],
    ['sentinel_tilt', 0],
    ['sentinel_tilt_since_seconds', -1],
    ['sentinel_running_scripts', 0],
    ['sentinel_scripts_queue_length', 0],
    ['sentinel_simulate_failure_flags', 0],
    [`${LEADER_WORD}0`, watched.join()],
  ]
}

export function sentinelInfo(noSlots: NoSlots): RunCommand<InfoContext> {
  const sections: [string, (context: InfoContext, leader: NodeId) => InfoFields][] = [
    ['Server', serverFields],
    ['Clients', clients],
    ['Stats', stats],
    ['CPU', cpu],
    ['Sentinel', (context, leader) => sentinelFields(context, noSlots, leader)],
  ]
  return (context, session, argv, position) => {
    const wanted = Array.from({ length: argv.count - 1 }, (_, i) => argv.upper(i + 1))
    const all = wanted.length === 0 || wanted.some(word => /^(ALL|EVERYTHING|DEFAULT)$/.test(word))
    const chosen = sections.filter(([title]) => all || wanted.includes(title.toUpperCase()))
    const make = (leader: NodeId): Reply => {
      const parts = chosen.map(([title, fields]) => {
        const lines = fields(context, leader).map(([field, value]) => `${field}:${value}\r\n`)
        return `# ${title}\r\n${lines.join('')}`
      })
      // Unlike a data node, Sentinel sends no verbatim string in RESP3.
      return text(parts.join('\r\n'))
    }
    const namesLeader = all || wanted.includes('SENTINEL')
    return namesLeader ? withLeader(noSlots.view, session, position, make) : make(NO_NODE)
  }
}
