// Formats slots and replicas that move, plans for them, and problems of the cluster.

import { bytesText } from '../../../base/readable.ts'
import type {
  AdminServiceListMovesResponse as Moves,
  AdminServicePlanBalanceResponse as Plan,
} from '../../../gen/slotcast/v1/admin_service.ts'
import type {
  Obstacle,
  PlannedStep,
  Problem,
  Progress,
  ReplicaChange,
  SlotRequest,
} from '../../../gen/slotcast/v1/operations.ts'
import { durationText } from '../values.ts'

const ENDED_SHOWN = 5

/** `headline` with the totals, and a line for each request and change that is under way. */
export function printProgress(headline: string, { progress, requests, changes }: Moves): string {
  const open = requests.filter(({ state }) => state === 'open')
  return [
    headline + figures(progress),
    ...open.map(printRequest),
    ...changes.map(printChange),
  ].join('\n')
}

export function printMoves(moves: Moves): string {
  const { requests, changes, steps, obstacles, current } = moves
  const ended = requests.filter(({ state }) => state !== 'open')
  const isIdle = changes.length === 0 && ended.length === requests.length
  return [
    ...(current
      ? []
      : [
          'Warning: this node cannot reach the leader of the meta shard, so this may be out of date.',
        ]),
    isIdle ? 'Nothing is moving.' : printProgress('In progress', moves),
    ...section('Planned:', steps.map(printStep)),
    ...section('Cannot move:', obstacles.map(printObstacle)),
    ...section('Ended:', ended.slice(-ENDED_SHOWN).map(printRequest)),
  ].join('\n')
}

export function printPlan({ steps, moreSteps, obstacles, bytes, time }: Plan): string {
  const total = `A rebalance would copy ${bytesText(bytes)} and take about ${durationText(time)}:`
  return [
    steps.length === 0 ? 'A rebalance would move nothing.' : total,
    ...steps.map(printStep),
    ...(moreSteps ? ['  and more steps, which are not counted'] : []),
    ...section('Cannot move:', obstacles.map(printObstacle)),
  ].join('\n')
}

export function printProblem({ text, advice }: Problem): string {
  return advice === '' ? text : `${text}. ${advice}`
}

export function printObstacle({ reason }: Obstacle): string {
  return `  ${reason}`
}

function section(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [heading, ...lines]
}

function printStep({ text, bytes }: PlannedStep): string {
  return `  ${text}${bytes > 0n ? ` (${bytesText(bytes)})` : ''}`
}

function printRequest({
  requestId,
  state,
  shardId,
  slots,
  slotsLeft,
  reason,
  progress,
}: SlotRequest): string {
  const rest = state === 'open' ? figures(progress) : `, ${state}`
  return `  request ${requestId}: ${slots - slotsLeft} of ${slots} slots moved to shard ${shardId}${rest}${reason && ` (${reason})`}`
}

function printChange({
  shardId,
  addNodeId,
  removeNodeId,
  cancelled,
  reason,
  progress,
}: ReplicaChange): string {
  const what = [
    addNodeId && `adding ${addNodeId}`,
    removeNodeId && `removing ${removeNodeId}`,
    cancelled && 'cancelled',
  ]
  return `  shard ${shardId}: ${what.filter(Boolean).join(', ')}${figures(progress)}${reason && ` (${reason})`}`
}

function figures(progress: Progress | undefined): string {
  if (progress === undefined || progress.bytesLeft + progress.bytesPerSecond === 0n) return ''
  const { bytesLeft, bytesPerSecond, timeLeft } = progress
  return `; ${bytesText(bytesLeft)} to copy, ${bytesText(bytesPerSecond)}/s, about ${durationText(timeLeft)} left`
}
