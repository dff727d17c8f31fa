// The commands of `slotcast ctl` that move leaders, replicas and slots.

import { bytesText } from '../../../base/readable.ts'
import { AdminServiceService as admin } from '../../../gen/slotcast/v1/admin_service.ts'
import type { SlotRequest } from '../../../gen/slotcast/v1/operations.ts'
import { parseRanges } from '../../../topology/parse-ranges.ts'
import { AnyNode } from '../any-node.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { refuse, show } from '../output/output.ts'
import { printMoves, printPlan } from '../output/print-work.ts'
import { durationText, parseCount } from '../values.ts'
import { watch, workLeft } from '../watch.ts'

export const MOVE_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  transfer,
  'move-slots': moveSlots,
  cancel,
  rebalance,
  moves,
}

async function transfer(flags: ControlFlags, [shard = '', nodeId = '']: string[]): Promise<void> {
  const shardId = parseCount('the shard', shard)
  const cluster = await AnyNode.at(flags.address)
  await watch(cluster, flags, {
    response: await cluster.request(admin.transferLeader, { shardId, nodeId }),
    left({ nodes }) {
      const node = nodes.find(each => each.nodeId === nodeId)
      if (node?.ledShardIds.includes(shardId)) return null
      return `${nodeId} does not lead shard ${shardId} yet`
    },
    node: nodeId,
    isHandover: true,
    done: `${nodeId} leads shard ${shardId}`,
  })
}

async function moveSlots(flags: ControlFlags, words: string[]): Promise<void> {
  const ranges = parseRanges(words.join(',').replace(/[\s,]+/g, ','))
  if (typeof ranges === 'string') refuse(ranges)
  const { to = '', dryRun = false } = flags
  if (!/^n?[1-9]\d{0,8}$/.test(to)) refuse('--to needs a shard such as 2, or a node such as n4')
  const target = to.startsWith('n')
    ? { nodeId: to, shardId: 0 }
    : { nodeId: '', shardId: Number(to) }
  const cluster = await AnyNode.at(flags.address)
  cluster.preferOwnerOf(ranges[0]?.first ?? 0)
  const response = await cluster.request(admin.requestSlots, {
    ranges: [...ranges],
    ...target,
    dryRun,
  })
  const { progress, ...accepted } = response
  const { requestId, shardId, slots, keys } = accepted
  const count = slots === 1 ? '1 slot' : `${slots} slots`
  if (dryRun) {
    const shard = shardId === 0 ? `a new shard on ${to}` : `shard ${shardId}`
    const cost = `${keys} keys, ${bytesText(progress?.bytesLeft ?? 0n)}, ${durationText(progress?.timeLeft)}`
    show(flags, response, () => `${count} would move to ${shard}: about ${cost}`)
    return
  }
  await watch(cluster, flags, {
    // The estimate is out of date after the wait.
    response: flags.wait === false ? response : accepted,
    left({ requests }) {
      const request = requests.find(each => each.requestId === requestId)
      if (request === undefined)
        refuse(`request ${requestId} has ended and is forgotten: see \`slotcast ctl slots\``)
      const { state, slotsLeft, reason } = request
      if (state === 'open') return `moving ${count}`
      if (state === 'done') return null
      return refuse(
        `request ${requestId} ended as ${state}, and ${slotsLeft} slots have not moved${reason && `: ${reason}`}`,
      )
    },
    done:
      slots === 0
        ? `shard ${shardId} already owns these slots`
        : `${count} moved to shard ${shardId}`,
    undo: `cancel ${requestId}`,
  })
}

async function cancel(flags: ControlFlags, [request = '']: string[]): Promise<void> {
  const requestId = BigInt(parseCount('the request', request))
  const cluster = await AnyNode.at(flags.address)
  const response = await cluster.request(admin.cancelRequest, { requestId })
  show(
    flags,
    response,
    () => `request ${requestId} is cancelled; slots that have moved stay where they are`,
  )
}

async function rebalance(flags: ControlFlags): Promise<void> {
  const { dryRun, apply, stop = false, keepSlots = false } = flags
  if ([dryRun, apply, stop].filter(Boolean).length !== 1)
    refuse('rebalance needs one of --dry-run, --apply and --stop')
  const cluster = await AnyNode.at(flags.address)
  if (dryRun) {
    const plan = await cluster.request(admin.planBalance, { keepSlots })
    show(flags, plan, () => printPlan(plan))
    return
  }
  if (stop) {
    const response = await cluster.request(admin.setBalance, { keepSlots: false, stop })
    show(flags, response, () => 'the rebalance is stopped; steps in progress will finish')
    return
  }
  const { requests } = await cluster.request(admin.listMoves, {})
  await watch(cluster, flags, {
    response: await cluster.request(admin.setBalance, { keepSlots, stop }),
    left: leftOrFailed(requests),
    done: 'the rebalance has ended',
    undo: 'rebalance --stop',
  })
}

async function moves(flags: ControlFlags): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const response = await cluster.request(admin.listMoves, {})
  if (flags.watch)
    await watch(cluster, flags, {
      response,
      left: leftOrFailed(response.requests),
      done: 'Nothing is moving.',
    })
  else show(flags, response, () => printMoves(response))
}

/** Like `workLeft`, but the end is a failure if a request has failed since `before` was listed. */
function leftOrFailed(before: readonly SlotRequest[]): typeof workLeft {
  const known = new Set(
    before.filter(({ state }) => state === 'failed').map(({ requestId }) => requestId),
  )
  return work => {
    const left = workLeft(work)
    const failed = work.requests.find(
      ({ state, requestId }) => state === 'failed' && !known.has(requestId),
    )
    if (left === null && failed !== undefined)
      refuse(`request ${failed.requestId} has failed: ${failed.reason}`)
    return left
  }
}
