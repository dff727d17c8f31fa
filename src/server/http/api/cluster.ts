// The cluster and its changes. Each operation is one command (docs/scaling.md).

import * as z from 'zod'
import * as schemas from '../../../api/schemas/cluster.ts'
import type { Arg } from '../../../api/value.ts'
import { META_SHARD } from '../../../base/types.ts'
import type { Commands } from './commands.ts'
import { HttpFault } from './faults.ts'
import type { Handlers } from './handler.ts'
import { Nodes, partOf } from './overview.ts'
import { decode, option } from './replies.ts'
import { mayUnder } from './rights.ts'

const Shards = z.object({ shards: z.array(schemas.ShardStatus) })
const Slots = z.object({ owners: z.array(schemas.SlotOwner) })
const Settings = z.object({ settings: schemas.ClusterSettings })

/** @param args of SLOTCAST */
async function change(commands: Commands, args: readonly Arg[]) {
  return decode(schemas.Changed, await commands.change(['SLOTCAST', ...args]))
}

function changeNode(verb: string) {
  return ({ commands, params }: { commands: Commands; params: { node: string } }) =>
    change(commands, [verb, params.node])
}

function flag(word: string, isSet: boolean | undefined): string[] {
  return isSet === true ? [word] : []
}

export const clusterHandlers = {
  async getCluster({ commands }) {
    const [nodes, shards, slots, moves, settings, level] = await Promise.all([
      partOf(commands, Nodes, ['NODES']),
      partOf(commands, Shards, ['SHARDS']),
      partOf(commands, Slots, ['SLOTS']),
      partOf(commands, schemas.Moves, ['MOVES']),
      partOf(commands, Settings, ['SETTINGS']),
      partOf(commands, schemas.Level, ['LEVEL']),
    ])
    return {
      nodes: nodes?.nodes ?? null,
      shards: shards?.shards ?? null,
      slots: slots?.owners ?? null,
      moves,
      settings: settings?.settings ?? null,
      level,
      may: mayUnder(commands, '/v1/cluster'),
    }
  },

  transferLeader: ({ commands, params, body }) =>
    change(commands, ['TRANSFER', String(params.shard), body.node]),

  canStopNode: async ({ commands, params }) =>
    decode(schemas.CanStop, await commands.report(['CAN-STOP', params.node])),

  activateNode: changeNode('ACTIVATE'),
  maintainNode: changeNode('MAINTENANCE'),
  drainNode: changeNode('DRAIN'),
  removeNode: changeNode('REMOVE'),

  async readmitNode({ commands, params }) {
    const leader = commands.nodes.find(({ id }) => id === commands.broker.leaderOf(META_SHARD))
    if (leader === undefined) throw new HttpFault(503, 'the meta shard has no leader')
    await commands.change(['CLUSTER', 'READMIT', params.node], leader)
    return {}
  },

  async saveSnapshots({ commands, params }) {
    await commands.change(['BGSAVE'], commands.nodeNamed(params.node))
    return {}
  },

  async createToken({ commands, body: { uses, ttlMs } }) {
    const args = ['SLOTCAST', 'TOKEN', ...option('USES', uses), ...option('TTL', ttlMs)]
    return decode(schemas.Token, await commands.change(args))
  },

  async moveSlots({ commands, body: { ranges, to, dryRun } }) {
    const slots = ranges.map(({ first, last }) => `${first}-${last}`).join(',')
    const args = ['SLOTCAST', 'MOVE-SLOTS', slots, String(to), ...flag('DRYRUN', dryRun)]
    return decode(schemas.SlotMoveBegun, await commands.change(args))
  },

  cancelMove: ({ commands, params }) => change(commands, ['CANCEL', String(params.request)]),

  planRebalance: async ({ commands, query }) =>
    decode(schemas.Plan, await commands.report(['PLAN', ...flag('KEEPSLOTS', query.keepSlots)])),

  rebalance: ({ commands, body: { keepSlots, stop } }) =>
    change(commands, ['REBALANCE', ...flag('KEEPSLOTS', keepSlots), ...flag('STOP', stop)]),

  setClusterSettings({ commands, body: { replicas, copyRate, replaceAfterMs, autoBalance } }) {
    const options = [
      ...option('replicas', replicas),
      ...option('copy-rate', copyRate),
      ...option('replace-after', replaceAfterMs),
      ...(autoBalance === undefined ? [] : ['auto-balance', autoBalance ? 'on' : 'off']),
    ]
    if (options.length === 0) throw new HttpFault(400, 'the body names no setting')
    return change(commands, ['SET', ...options])
  },

  setUpgrade: ({ commands, body }) => change(commands, ['UPGRADE', body.action]),
} satisfies Partial<Handlers>
