// The agent's way to the nodes of a real cluster.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import { Nodes } from '../../backup/agent/nodes.ts'
import type { AgentPorts, AskNode } from '../../backup/agent/ports.ts'
import { clientErrorOf } from '../../base/errors.ts'
import { retryClock } from '../../system/retry.ts'
import { isTransient } from '../ctl/any-node.ts'
import { asOperational, executeAt, useAccess } from '../ctl/calls.ts'
import { targetOf } from '../ctl/target.ts'

const ask: AskNode = async (address, words) => {
  try {
    const { kind } = await executeAt(address, ['SLOTCAST', 'BACKUP', ...words.map(String)])
    return kind?.$case === 'bulk' ? kind.value : Buffer.alloc(0)
  } catch (error) {
    const reason = (error as Error).message
    if (clientErrorOf(reason).reason.startsWith('UNKNOWN_'))
      return { reason, text: `${address} has a build without backups: upgrade it`, isFinal: true }
    const failure = asOperational(address, error)
    return { reason, text: failure.message, isFinal: !isTransient(failure) }
  }
}

/** @param command has the flags of `ctl` */
export function nodePorts(command: Command): Pick<AgentPorts, 'ask' | 'seeds' | 'clock' | 'idle'> {
  const { access, addresses } = targetOf(command)
  useAccess(access, addresses)
  return {
    ask,
    seeds: addresses,
    clock: retryClock,
    idle: ms => sleep(ms, undefined, { ref: false }),
  }
}

/** The `AskNodes` of load/room.ts. */
export function askNodes(command: Command): (collects: boolean) => Promise<Nodes['maps']> {
  return async collects => {
    const nodes = new Nodes(nodePorts(command))
    await nodes.find()
    if (collects) await nodes.collect().then(() => nodes.find())
    return nodes.maps
  }
}
