// The calls of AdminService that concern the whole cluster, as SLOTCAST commands.
//
// The fields of their replies have the names of the messages' fields. Only a Duration differs: `time` is `time_ms`.

import * as admin from '../../../gen/slotcast/v1/admin_service.ts'
import type { ClusterSettings } from '../../../gen/slotcast/v1/operations.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import type { Mapping, Mappings } from '../unary.ts'
import * as read from './reading.ts'
import {
  type CommandPart,
  flag,
  option,
  present,
  required,
  some,
  value,
  word,
  write,
  writeCommand,
} from './writing.ts'

const VERBS_BY_STATE: ReadonlyMap<string, string> = new Map([
  ['active', 'ACTIVATE'],
  ['maintenance', 'MAINTENANCE'],
  ['draining', 'DRAIN'],
])

const SETTINGS: readonly CommandPart<ClusterSettings>[] = [
  present('replicas', 'replicas'),
  present('copy-rate', 'copyRate'),
  present('replace-after', 'replaceAfter'),
  word(({ autoBalance }) => (autoBalance === undefined ? '' : 'auto-balance')),
  word(({ autoBalance }) => (autoBalance === undefined ? '' : autoBalance ? 'on' : 'off')),
]

function plainOf(reply: Reply): unknown {
  if (reply.kind === 'integer') return reply.value
  if (reply.kind === 'array') return reply.items.map(plainOf)
  if (reply.kind !== 'map') return read.text(reply)
  const fields = [...read.named(reply)].map(([name, item]) =>
    name.endsWith('_ms')
      ? [name.replace(/_ms$/, ''), read.durationOf(read.integer(item))]
      : [name, plainOf(item)],
  )
  return Object.fromEntries(fields)
}

function slotcast<Q, A>(
  response: { fromJSON(object: unknown): A },
  ...parts: readonly CommandPart<NoInfer<Q>>[]
): Mapping<Q, A> {
  return {
    command: ['SLOTCAST', ...parts],
    answer: reply => response.fromJSON(plainOf(reply)),
    alone: () => true,
  }
}

/** The kinds of problems with which 0.4 calls a cluster healthy. */
const NOTES_IN_0_4: readonly string[] = ['memory-full', 'exclusive-load']

const getHealth: Mapping<admin.AdminServiceGetHealthRequest, admin.AdminServiceGetHealthResponse> =
  {
    ...slotcast(admin.AdminServiceGetHealthResponse, 'HEALTH'),
    answer(reply, _request, caller) {
      const health = admin.AdminServiceGetHealthResponse.fromJSON(plainOf(reply))
      if (caller?.isEarlierCtl !== true) return health
      // Its `health --wait` waits for `healthy`, and would hold up a restart that adds memory.
      return {
        ...health,
        healthy: health.problems.every(({ kind }) => NOTES_IN_0_4.includes(kind)),
      }
    },
  }

export const operationMappings = {
  getHealth,
  listNodes: slotcast(admin.AdminServiceListNodesResponse, 'NODES'),
  listShards: slotcast(admin.AdminServiceListShardsResponse, 'SHARDS'),
  listSlots: slotcast(admin.AdminServiceListSlotsResponse, 'SLOTS'),
  listMoves: slotcast(admin.AdminServiceListMovesResponse, 'MOVES'),
  createToken: slotcast(
    admin.AdminServiceCreateTokenResponse,
    'TOKEN',
    option('USES', 'uses'),
    present('TTL', 'ttl'),
  ),
  setNodeState: slotcast(
    admin.AdminServiceSetNodeStateResponse,
    ({ state }, args) => {
      const verb = VERBS_BY_STATE.get(state)
      return verb === undefined
        ? 'state must be one of active, maintenance, draining'
        : write(args, 'state', verb)
    },
    required('nodeId'),
    value('nodeId'),
  ),
  removeNode: slotcast(
    admin.AdminServiceRemoveNodeResponse,
    'REMOVE',
    required('nodeId'),
    value('nodeId'),
  ),
  canStop: slotcast(
    admin.AdminServiceCanStopResponse,
    'CAN-STOP',
    required('nodeId'),
    value('nodeId'),
  ),
  transferLeader: slotcast(
    admin.AdminServiceTransferLeaderResponse,
    'TRANSFER',
    value('shardId'),
    required('nodeId'),
    value('nodeId'),
  ),
  requestSlots: slotcast(
    admin.AdminServiceRequestSlotsResponse,
    some('ranges'),
    ({ shardId, nodeId }) =>
      (shardId === 0) === (nodeId === '') ? 'either shard_id or node_id is required' : null,
    // The command would take a number for a shard.
    ({ nodeId }) => (/^\d+$/.test(nodeId) ? 'node_id must be a name, such as n4' : null),
    'MOVE-SLOTS',
    word(({ ranges }) => ranges.map(({ first, last }) => `${first}-${last}`).join(',')),
    word(({ shardId, nodeId }) => nodeId || String(shardId)),
    flag('dryRun', 'DRYRUN'),
  ),
  cancelRequest: slotcast(admin.AdminServiceCancelRequestResponse, 'CANCEL', value('requestId')),
  planBalance: slotcast(
    admin.AdminServicePlanBalanceResponse,
    'PLAN',
    flag('keepSlots', 'KEEPSLOTS'),
  ),
  setBalance: slotcast(
    admin.AdminServiceSetBalanceResponse,
    'REBALANCE',
    flag('keepSlots', 'KEEPSLOTS'),
    flag('stop', 'STOP'),
  ),
  getCluster: slotcast(admin.AdminServiceGetClusterResponse, 'SETTINGS'),
  setCluster: slotcast(
    admin.AdminServiceSetClusterResponse,
    'SET',
    ({ settings }, args) =>
      settings === undefined ? null : writeCommand(SETTINGS, settings, args),
    (_, args) => (args.count === 2 ? 'settings is empty' : null),
  ),
  getUpgrade: slotcast(admin.AdminServiceGetUpgradeResponse, 'LEVEL'),
  setUpgrade: slotcast(
    admin.AdminServiceSetUpgradeResponse,
    required('action'),
    'UPGRADE',
    value('action'),
  ),
} satisfies Partial<Mappings<admin.AdminServiceService>>
