// The clients and the slow log of all nodes.

import type { Client, SlowCommand } from '../../../api/schemas/nodes.ts'
import { listOf, numberOf, textOf, type Value } from '../../../api/value.ts'
import { HttpFault } from './faults.ts'
import type { Handlers } from './handler.ts'
import { bytesOf } from './replies.ts'
import { mayUnder } from './rights.ts'

const SECOND_MS = 1_000
/** In the line of the session that asks for the list. It ends with this request, so nobody could close it. */
const OWN_COMMAND = ' cmd=client|list '

/** @param line of CLIENT LIST */
function clientOf(node: string, line: string): Client {
  const fields = new Map(
    line
      .split(' ')
      .map(pair => [pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1)]),
  )
  const text = (name: string): string => fields.get(name) ?? ''
  const number = (name: string): number => Number(text(name))
  return {
    node,
    id: number('id'),
    address: text('addr'),
    protocol: text('protocol') || 'resp',
    name: text('name'),
    user: text('user'),
    library: `${text('lib-name')} ${text('lib-ver')}`.trim(),
    ageMs: number('age') * SECOND_MS,
    idleMs: number('idle') * SECOND_MS,
    blocked: text('flags').includes('b'),
    subscriptions: number('sub') + number('psub') + number('ssub'),
    lastCommand: text('cmd'),
    commands: number('tot-cmds'),
    bytesIn: number('tot-net-in'),
    bytesOut: number('tot-net-out'),
    unreadBytes: number('omem'),
  }
}

function slowCommandOf(node: string, row: Value): SlowCommand {
  const [id, seconds, micros, args, address, clientName] = listOf(row)
  return {
    node,
    id: numberOf(id),
    at: numberOf(seconds) * SECOND_MS,
    durationUs: numberOf(micros),
    args: listOf(args).map(bytesOf),
    address: textOf(address),
    clientName: textOf(clientName),
  }
}

export const clientHandlers = {
  async listClients({ commands, query: { node: name, search = '', count } }) {
    const ownAddress = ` addr=${commands.caller.address} `
    const isListed = (line: string): boolean =>
      line !== '' &&
      line.includes(search) &&
      !(line.includes(ownAddress) && line.includes(OWN_COMMAND))
    const { parts, missing } = await commands.onEach(
      async node =>
        textOf(await commands.read(['CLIENT', 'LIST'], node))
          .split('\n')
          .filter(isListed),
      name === undefined ? commands.nodes : [commands.nodeNamed(name)],
    )
    // A node with few clients leaves the rest of its share to the others.
    const shares = new Map<string, number>()
    let left = count
    const fewestFirst = [...parts].sort((a, b) => a.value.length - b.value.length)
    for (const [i, { node, value }] of fewestFirst.entries()) {
      const share = Math.min(value.length, Math.ceil(left / (parts.length - i)))
      shares.set(node, share)
      left -= share
    }
    return {
      clients: parts.flatMap(({ node, value }) =>
        value.slice(0, shares.get(node)).map(line => clientOf(node, line)),
      ),
      total: parts.reduce((sum, { value }) => sum + value.length, 0),
      missing,
      may: mayUnder(commands, '/v1/clients'),
    }
  },

  async killClient({ commands, params: { node, id } }) {
    const killed = await commands.change(
      ['CLIENT', 'KILL', 'ID', String(id)],
      commands.nodeNamed(node),
    )
    if (numberOf(killed) === 0) throw new HttpFault(404, `${node} has no client ${id}`)
    return {}
  },

  async getSlowLog({ commands, query: { count } }) {
    const args = ['SLOWLOG', 'GET', String(count)]
    const { parts, missing } = await commands.onEach(node => commands.read(args, node))
    const entries = parts
      .flatMap(({ node, value }) => listOf(value).map(row => slowCommandOf(node, row)))
      .sort((a, b) => b.at - a.at)
      .slice(0, count)
    return { entries, missing, may: mayUnder(commands, '/v1/slowlog') }
  },

  async resetSlowLog({ commands }) {
    // It can be repeated at will, so it gets no more time than a read.
    const { missing } = await commands.onEach(node => commands.read(['SLOWLOG', 'RESET'], node))
    return { missing }
  },
} satisfies Partial<Handlers>
