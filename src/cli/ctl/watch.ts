// Follows work that the cluster does, and prints its progress. The work does not depend on this process.

import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT_REFUSED } from '../../base/errors.ts'
import {
  type AdminServiceListMovesResponse,
  AdminServiceService,
} from '../../gen/slotcast/v1/admin_service.ts'
import type { NodeStatus } from '../../gen/slotcast/v1/operations.ts'
import { STATUS } from '../../grpc/grpc-status.ts'
import type { AnyNode } from './any-node.ts'
import { CALL_MS, call } from './calls.ts'
import { CallError } from './connection.ts'
import type { ControlFlags } from './flags.ts'
import { show, toJson } from './output/output.ts'
import { printObstacle, printProgress } from './output/print-work.ts'
import { POLL_MS, sayWhyWaiting, waitLeftMs } from './patience.ts'

const PRINT_MS = 1_000
/** An obstacle that lasts so long is more than an election or a restart. */
const BLOCKED_MS = 10_000
const HANDOVER_MS = 60_000
const EXIT_INTERRUPTED = 130

type Work = AdminServiceListMovesResponse & { readonly nodes: readonly NodeStatus[] }

type Goal = {
  /** The response to the change. Nodes with an older version of the records are not believed. */
  readonly response: { readonly version: bigint }
  /** What is still to happen, or null. @throws OperationalError if it will never happen */
  left(work: Work): string | null
  /** Only obstacles on this node count. Absent: all do. */
  readonly node?: string
  /** Only leaders move, so there is a default for `--timeout`. */
  readonly isHandover?: boolean
  /** The last line if the goal is reached. */
  readonly done: string
  /** The arguments of `slotcast ctl` that end the work. */
  readonly undo?: string
}

/** For the goal that nothing moves, is about to, or should. */
export function workLeft({
  requests,
  changes,
  steps,
  obstacles,
  rebalancing,
}: Work): string | null {
  const begun = changes.length + requests.filter(({ state }) => state === 'open').length
  if (begun + steps.length + obstacles.length === 0 && !rebalancing) return null
  return `steps: ${begun} in progress, ${steps.length} planned`
}

/**
 * Asks once, and with `--wait` until the answer is good or the time is up. Sets exit code 10 if it is not good.
 *
 * @param objectionTo why an answer is not good, or null
 */
export async function askUntil<R>(
  ask: () => Promise<R>,
  objectionTo: (answer: R) => string | null,
): Promise<R> {
  for (;;) {
    const answer = await ask()
    const objection = objectionTo(answer)
    if (objection === null) return answer
    if (waitLeftMs() === 0) {
      process.exitCode = EXIT_REFUSED
      return answer
    }
    sayWhyWaiting(objection)
    await sleep(Math.min(POLL_MS, waitLeftMs()))
  }
}

/** Waits for `goal`, and prints the result. Sets exit code 10 if the time is up, or if nothing can move. */
export async function watch(cluster: AnyNode, flags: ControlFlags, goal: Goal): Promise<void> {
  const undo = goal.undo === undefined ? '' : `, \`slotcast ctl ${goal.undo}\` stops it`
  const goesOn = `The work continues in the background: \`slotcast ctl moves --watch\` shows it${undo}.`
  if (flags.wait === false) {
    show(flags, goal.response, () => goesOn)
    return
  }
  process.once('SIGINT', () => {
    process.stderr.write(`\n${goesOn}\n`)
    process.exit(EXIT_INTERRUPTED)
  })
  const { left, obstacles } = await follow(cluster, flags, goal)
  if (left !== null) process.exitCode = EXIT_REFUSED
  // `moves --watch --json` has printed its lines.
  if (flags.watch && flags.json) return
  show(flags, { ...goal.response, done: left === null, left, obstacles }, () =>
    left === null
      ? goal.done
      : [`Not finished: ${left}.`, ...obstacles.map(printObstacle), goesOn].join('\n'),
  )
}

async function follow(
  cluster: AnyNode,
  flags: ControlFlags,
  goal: Goal,
): Promise<Pick<Work, 'obstacles'> & { left: string | null }> {
  const start = performance.now()
  const print = progressPrinter(flags)
  let { version } = goal.response
  let bytesLeft = 0n
  let unblockedAt = start
  for (;;) {
    const work = await cluster.run(address => workAt(address, version))
    const left = goal.left(work)
    print(work, left)
    const now = performance.now()
    const obstacles = work.obstacles.filter(
      ({ nodeId }) => goal.node === undefined || [goal.node, ''].includes(nodeId),
    )
    const bytesBefore = bytesLeft
    bytesLeft = work.progress?.bytesLeft ?? 0n
    const moves = work.version > version || bytesLeft < bytesBefore
    if (moves || obstacles.length === 0) unblockedAt = now
    version = work.version
    const latest = goal.isHandover ? start + HANDOVER_MS : Number.POSITIVE_INFINITY
    const end =
      flags.timeout === undefined ? Math.min(unblockedAt + BLOCKED_MS, latest) : now + waitLeftMs()
    if (left === null || now >= end) return { left, obstacles }
    await sleep(POLL_MS)
  }
}

async function workAt(address: string, version: bigint): Promise<Work> {
  const moves = await call(address, AdminServiceService.listMoves, {}, CALL_MS)
  if (!moves.current || moves.version < version)
    throw new CallError(
      STATUS.UNAVAILABLE,
      'the node cannot reach the leader of the meta shard: see `slotcast ctl health`',
    )
  return { ...moves, ...(await call(address, AdminServiceService.listNodes, {}, CALL_MS)) }
}

/** Prints at most once a second, and only if something has changed. */
function progressPrinter({ json, watch }: ControlFlags): (work: Work, left: string | null) => void {
  let last = { text: '', at: Number.NEGATIVE_INFINITY }
  return ({ nodes: _, ...moves }, left) => {
    const now = { text: left === null ? '' : printProgress(left, moves), at: performance.now() }
    if (left !== null && (now.text === last.text || now.at - last.at < PRINT_MS)) return
    last = now
    if (json && watch) process.stdout.write(`${toJson(moves, 0)}\n`)
    else if (!json && left !== null) process.stdout.write(`${now.text}\n`)
  }
}
