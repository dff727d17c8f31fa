// The commands of `slotcast ctl` that add, empty, stop and remove nodes.

import { AdminServiceService as admin } from '../../../gen/slotcast/v1/admin_service.ts'
import { shardsText } from '../../../topology/shards-text.ts'
import { AnyNode } from '../any-node.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { refuse, show } from '../output/output.ts'
import { parseCount, parseDuration } from '../values.ts'
import { askUntil, watch } from '../watch.ts'

export const NODE_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  token,
  activate,
  maintenance: (flags, [nodeId = '']) => vacate(flags, nodeId, 'maintenance'),
  drain: (flags, [nodeId = '']) => vacate(flags, nodeId, 'draining'),
  remove,
  'can-stop': canStop,
}

/** Prints only the token, for `$(slotcast ctl token)`. */
async function token(flags: ControlFlags): Promise<void> {
  const uses = parseCount('--uses', flags.uses ?? '1')
  const ttl = flags.ttl === undefined ? undefined : parseDuration('--ttl', flags.ttl)
  const cluster = await AnyNode.at(flags.address)
  const response = await cluster.request(admin.createToken, { uses, ttl })
  show(flags, response, () => response.token)
  if (process.stdout.isTTY && !flags.json)
    process.stderr.write(
      `Start the new node with this as node.join_token, and node.join: ${response.joinAddresses.join(',')}\n`,
    )
}

async function activate(flags: ControlFlags, [nodeId = '']: string[]): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const response = await cluster.request(admin.setNodeState, { nodeId, state: 'active' })
  show(flags, response, () => `${nodeId} is active`)
}

async function vacate(
  flags: ControlFlags,
  nodeId: string,
  state: 'maintenance' | 'draining',
): Promise<void> {
  const drains = state === 'draining'
  const cluster = await AnyNode.at(flags.address)
  await watch(cluster, flags, {
    response: await cluster.request(admin.setNodeState, { nodeId, state }),
    left({ nodes }) {
      const node = nodes.find(each => each.nodeId === nodeId)
      if (node === undefined) return null
      if (node.state !== state && node.state !== 'lost')
        refuse(`the state of ${nodeId} was changed to ${node.state}`)
      const shards = drains ? node.shardIds : node.ledShardIds
      return shards.length === 0
        ? null
        : `${nodeId} still ${drains ? 'has' : 'leads'} ${shardsText(shards)}`
    },
    node: nodeId,
    isHandover: !drains,
    done: drains
      ? `${nodeId} is drained: \`slotcast ctl remove ${nodeId}\` removes it`
      : `${nodeId} is in maintenance and leads nothing`,
    undo: `activate ${nodeId}`,
  })
}

async function remove(flags: ControlFlags, [nodeId = '']: string[]): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  // A node may never hear that its own removal was committed.
  cluster.avoid(nodeId)
  await watch(cluster, flags, {
    response: await cluster.request(admin.removeNode, { nodeId }),
    left({ nodes }) {
      const node = nodes.find(each => each.nodeId === nodeId)
      if (node === undefined) return null
      if (node.state !== 'lost' && node.state !== 'draining')
        refuse(`${nodeId} is back, and is not removed`)
      return `${nodeId} still has ${shardsText(node.shardIds)}`
    },
    node: nodeId,
    done: `${nodeId} is removed`,
    undo: `activate ${nodeId}`,
  })
}

async function canStop(flags: ControlFlags, [nodeId = '']: string[]): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const answer = await askUntil(
    () => cluster.request(admin.canStop, { nodeId }),
    ({ canStop, reasons }) => (canStop ? null : reasons.join('; ')),
  )
  show(flags, answer, () =>
    answer.canStop
      ? `${nodeId} can be stopped`
      : [`${nodeId} must not be stopped now:`, ...answer.reasons].join('\n  - '),
  )
}
