// The commands of `slotcast ctl` that show the map of the cluster or repair it, and `exec`.

import { NOT_MAP_LEADER } from '../../../base/error-texts.ts'
import { EXIT_REFUSED, OperationalError } from '../../../base/errors.ts'
import { slotOfKey } from '../../../client/key-slot.ts'
import { AdminServiceService } from '../../../gen/slotcast/v1/admin_service.ts'
import type { Reply } from '../../../gen/slotcast/v1/reply.ts'
import { STATUS } from '../../../grpc/grpc-status.ts'
import { AnyNode } from '../any-node.ts'
import {
  asOperational,
  CALL_MS,
  call,
  codeOf,
  executeAt,
  redirected,
  topologyOf,
} from '../calls.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { show } from '../output/output.ts'
import {
  printNodes,
  printReply,
  printShards,
  printSlots,
  printStatus,
  printUsers,
  type UserState,
} from '../output/print.ts'
import { printProblem } from '../output/print-work.ts'
import { ifServed, shardsOf, survey } from '../survey.ts'

const OPEN_TO_ALL =
  'no password is set: everybody who can reach a node can read, change and delete all data (node.security.open)'
const NOTHING: Reply = { kind: undefined }

export const MAP_COMMANDS: Readonly<Record<string, ControlCommand>> = {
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
}

async function status(flags: ControlFlags): Promise<void> {
  const { map, nodes } = await survey(flags)
  const [shards, health, notice, isOpen] = await Promise.all([
    shardsOf(flags, map),
    ifServed(flags, AdminServiceService.getHealth),
    noticeAt(flags.address).catch(() => null),
    isOpenToAll(flags.address),
  ])
  const problems = health?.problems ?? []
  const faults = problems.filter(({ advice }) => advice !== '').map(printProblem)
  for (const { name, fault } of nodes) {
    if (fault !== null && !problems.some(({ nodeId }) => nodeId === name))
      faults.push(`${name}: ${fault}`)
  }
  for (const shard of map.shards) {
    if (shard.leaderNodeId === '') faults.push(`shard ${shard.shardId} has no leader`)
  }
  if (map.shards.length === 0)
    faults.push('this node is not in a cluster yet: its /readyz says why')
  if (notice !== null && !problems.some(({ text }) => text === notice)) faults.push(notice)
  const healthy = faults.length === 0
  const warnings = problems.filter(({ advice }) => advice === '').map(printProblem)
  for (const warning of health?.warnings ?? []) warnings.push(printProblem(warning))
  if (isOpen) warnings.push(OPEN_TO_ALL)
  show(flags, { healthy, faults, warnings, nodes, shards }, () =>
    printStatus(faults, warnings, nodes, shards),
  )
  if (!healthy) process.exitCode = EXIT_REFUSED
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
  const { owners } = await cluster.request(AdminServiceService.listSlots, {})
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
      process.exitCode = EXIT_REFUSED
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
  show(
    flags,
    { readmitted: name },
    () => `${name} is readmitted, and copies its data from the other nodes`,
  )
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
      const code = codeOf(error)
      refusal ??= error
      const isSilent = code === STATUS.UNAVAILABLE || code === STATUS.DEADLINE_EXCEEDED
      const isElsewhere = NOT_MAP_LEADER.matches((error as Error).message)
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
