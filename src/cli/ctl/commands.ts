// The commands of `slotcast ctl`. They use the same gRPC API as clients.
//
// Exit codes: 0 success, 1 the command failed, 10 the cluster has a problem. `--json` prints the contents of
// the tables as JSON.

import { status as codes, type ServiceError } from '@grpc/grpc-js'
import { OperationalError } from '../../base/errors.ts'
import { slotOfKey } from '../../client/key-slot.ts'
import { AdminServiceService } from '../../gen/slotcast/v1/admin_service.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import { AnyNode } from './any-node.ts'
import { asOperational, CALL_MS, call, executeAt, redirected, topologyOf } from './calls.ts'
import { CLUSTER_COMMANDS } from './cluster-commands.ts'
import { DELIVERY_COMMANDS } from './delivery-commands.ts'
import type { ControlCommand, ControlFlags } from './flags.ts'
import { MOVE_COMMANDS } from './move-commands.ts'
import { NODE_COMMANDS } from './node-commands.ts'
import { EXIT_UNHEALTHY, show } from './output.ts'
import {
  printNodes,
  printProblem,
  printReply,
  printShards,
  printSlots,
  printStatus,
  printUsers,
  type UserState,
} from './print.ts'
import { ifServed, shardsOf, survey } from './survey.ts'

const OPEN_TO_ALL =
  'no password is set: everybody who can reach a node can read, change and delete all data (node.security.open)'
const NOTHING: Reply = { kind: undefined }

/** By name; `ctl.ts` has their words and flags. */
export const CONTROL_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  status,
  nodes,
  shards,
  slots,
  users,
  topology,
  keyslot,
  readmit,
  recovery,
  exec,
  ...CLUSTER_COMMANDS,
  ...DELIVERY_COMMANDS,
  ...MOVE_COMMANDS,
  ...NODE_COMMANDS,
}

async function status(flags: ControlFlags): Promise<void> {
  const { map, nodes } = await survey(flags)
  const shards = await shardsOf(flags, map)
  const problems = (await ifServed(flags, AdminServiceService.getHealth))?.problems ?? []
  const faults = problems.filter(({ advice }) => advice !== '').map(printProblem)
  for (const { name, fault } of nodes) {
    if (fault !== null && !problems.some(({ nodeId }) => nodeId === name))
      faults.push(`${name}: ${fault}`)
  }
  for (const shard of map.shards) {
    if (shard.leaderNodeId === '') faults.push(`shard ${shard.shardId} has no leader`)
  }
  if (map.shards.length === 0) faults.push('this node is in no cluster yet: its /readyz says why')
  const notice = await noticeAt(flags.address).catch(() => null)
  if (notice !== null && !problems.some(({ text }) => text === notice)) faults.push(notice)
  const healthy = faults.length === 0
  const warnings = problems.filter(({ advice }) => advice === '').map(printProblem)
  if (await isOpenToAll(flags.address)) warnings.push(OPEN_TO_ALL)
  show(flags, { healthy, faults, warnings, nodes, shards }, () =>
    printStatus(faults, warnings, nodes, shards),
  )
  if (!healthy) process.exitCode = EXIT_UNHEALTHY
}

/** Whether the node at `address` serves everybody without a password. */
async function isOpenToAll(address: string): Promise<boolean> {
  const { kind } = await executeAt(address, ['INFO', 'server']).catch((): Reply => NOTHING)
  return kind?.$case === 'verbatim' && /^slotcast_open_to:everybody\r?$/m.test(kind.value)
}

async function nodes(flags: ControlFlags): Promise<void> {
  const found = await survey(flags)
  show(flags, found.nodes, () => printNodes(found.nodes))
}

async function shards(flags: ControlFlags): Promise<void> {
  const found = await shardsOf(flags, await topologyOf(flags.address))
  show(flags, found, () => printShards(found))
}

async function slots(flags: ControlFlags, [key]: string[]): Promise<void> {
  if (key !== undefined) return keyslot(flags, [key])
  const cluster = await AnyNode.at(flags.address)
  const { owners } = await cluster.ask(AdminServiceService.listSlots, {})
  show(flags, owners, () => printSlots(owners))
}

/** Asks each node, because quotas hold for each by itself. Those that do not answer are told as errors. */
async function users(flags: ControlFlags): Promise<void> {
  const map = await topologyOf(flags.address)
  const rows = map.nodes.map(async ({ nodeId, grpc }): Promise<readonly UserState[]> => {
    const address = `${grpc?.host}:${grpc?.port}`
    try {
      const reply = plainOf(await executeAt(address, ['ACL', 'QUOTA']))
      const quotas = Object.entries(reply as Readonly<Record<string, UserState['quotas']>>)
      return quotas.map(([name, own]) => ({ node: nodeId, name, quotas: own }))
    } catch (error) {
      process.stderr.write(`${asOperational(address, error).message}\n`)
      process.exitCode = EXIT_UNHEALTHY
      return []
    }
  })
  const found = (await Promise.all(rows)).flat()
  show(flags, found, () => printUsers(found))
}

async function topology(flags: ControlFlags): Promise<void> {
  const map = await topologyOf(flags.address)
  show({ json: true }, map, () => '')
}

async function keyslot(flags: ControlFlags, [key = '']: string[]): Promise<void> {
  const slot = slotOfKey(key)
  const map = await topologyOf(flags.address)
  const shard = map.shards.find(({ ranges }) =>
    ranges.some(({ first, last }) => first <= slot && slot <= last),
  )
  const leader = map.nodes.find(node => node.nodeId === shard?.leaderNodeId)
  const fact = {
    key,
    slot,
    shard: shard?.shardId ?? null,
    leader: shard?.leaderNodeId ?? null,
    grpc: leader?.grpc === undefined ? null : `${leader.grpc.host}:${leader.grpc.port}`,
    resp: leader?.resp === undefined ? null : `${leader.resp.host}:${leader.resp.port}`,
  }
  show(flags, fact, () =>
    shard === undefined
      ? `slot ${slot}, owned by no shard`
      : `slot ${slot}, shard ${shard.shardId}, leader ${fact.leader || 'unknown'} (grpc ${fact.grpc ?? '-'}, resp ${fact.resp ?? '-'})`,
  )
}

async function readmit(flags: ControlFlags, [name = '']: string[]): Promise<void> {
  await askMapLeader(flags, async address => {
    await call(address, AdminServiceService.readmitNode, { nodeId: name }, CALL_MS)
  })
  show(flags, { readmitted: name }, () => `${name} is let in, and gets its data from the others`)
}

async function recovery(flags: ControlFlags, [word]: string[]): Promise<void> {
  if (word === undefined) {
    const notice = await noticeAt(flags.address)
    show(flags, { notice }, () => notice ?? 'there is no recovery to acknowledge')
    return
  }
  await askMapLeader(flags, async address => {
    const { kind } = await executeAt(address, ['CLUSTER', 'RECOVERY', word])
    if (kind?.$case === 'error') throw new OperationalError('CONFIG', kind.value.text)
  })
  show(flags, { acknowledged: true }, () => 'the recovery is acknowledged')
}

/** The notice of a recovery that is not acknowledged yet, or null. */
async function noticeAt(address: string): Promise<string | null> {
  try {
    const { kind } = await executeAt(address, ['CLUSTER', 'RECOVERY'])
    return kind?.$case === 'verbatim' ? String(kind.value) : null
  } catch (error) {
    throw asOperational(address, error)
  }
}

/** Sends a request to one node after the other, until the leader of the map answers. */
async function askMapLeader(
  flags: ControlFlags,
  ask: (address: string) => Promise<void>,
): Promise<void> {
  const map = await topologyOf(flags.address)
  const others = map.nodes.map(({ grpc }) => `${grpc?.host}:${grpc?.port}`)
  let refusal: unknown = null
  for (const address of new Set([flags.address, ...others])) {
    try {
      await ask(address)
      return
    } catch (error) {
      // Without a code there was no connection.
      const { code = codes.UNAVAILABLE, details, message = '' } = error as Partial<ServiceError>
      refusal ??= error
      const isSilent = code === codes.UNAVAILABLE || code === codes.DEADLINE_EXCEEDED
      const isElsewhere = (details ?? message).includes('leads the map')
      if (!isSilent && !isElsewhere) throw asOperational(address, error)
    }
  }
  throw asOperational(flags.address, refusal)
}

async function exec(flags: ControlFlags, args: string[]): Promise<void> {
  let asked = flags.address
  const reply = await redirected(asked, address => {
    asked = address
    return executeAt(address, args)
  }).catch(error => {
    throw asOperational(asked, error)
  })
  show(flags, reply, () => printReply(reply))
  if (reply.kind?.$case === 'error') process.exitCode = 1
}

/** Maps as objects, numbers and texts as they are. */
function plainOf({ kind }: Reply): unknown {
  if (kind?.$case === 'map')
    return Object.fromEntries(
      kind.value.pairs.map(({ key, value }) => [
        plainOf(key ?? NOTHING),
        plainOf(value ?? NOTHING),
      ]),
    )
  if (kind?.$case === 'integer') return Number(kind.value)
  return kind?.$case === 'bulk' ? Buffer.from(kind.value).toString() : null
}
