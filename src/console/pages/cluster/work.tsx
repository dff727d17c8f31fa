// Moving leaders, slots and replicas: the requests for it, and the work that is under way.

import type { OperationId } from '../../../api/routes.ts'
import type { Cluster, Moves, ShardStatus } from '../../../api/schemas/cluster.ts'
import { type Action, ActionButton, openAction } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { Cause } from '../../parts/verdict.tsx'
import { call } from '../../state/request.ts'
import { count, counted, duration, sentence, size } from '../../text/format.ts'
import { parseRanges, rangesText } from '../../text/slots.ts'

type Request = Moves['requests'][number]

const STEPS_SHOWN = 10

const estimate = (ms: number): string => (ms < 1_000 ? 'a moment' : `about ${duration(ms)}`)

export function Work({ moves, may }: { moves: Moves; may: readonly OperationId[] }) {
  const { requests, changes, obstacles, rebalancing, current } = moves
  // Of the requests that have ended, only the last is news, and only if it has failed.
  const shown = requests.filter(
    (request, i) =>
      request.state === 'open' || (request.state === 'failed' && i === requests.length - 1),
  )
  if (shown.length + changes.length + obstacles.length === 0 && !rebalancing && current) return null
  const left = ({ bytesLeft, timeLeftMs }: Moves['progress']) =>
    `${size(bytesLeft)} left to copy, which takes ${estimate(timeLeftMs)}`
  return (
    <div class={`verdict ${obstacles.length > 0 || !current ? 'warning' : 'plain'}`}>
      <h2>In progress</h2>
      <ul>
        {!current && (
          <Cause text="This node cannot reach the leader of the meta shard, so its slot map may be out of date." />
        )}
        {rebalancing && (
          <Cause text="The cluster is being rebalanced." advice={left(moves.progress)}>
            <ActionButton may={may.includes('rebalance')} action={stopRebalance}>
              Stop
            </ActionButton>
          </Cause>
        )}
        {shown.map(request => (
          <Cause
            key={request.requestId}
            text={`Slots ${rangesText(request.ranges)} ${request.state === 'open' ? 'are moving' : 'could not move'} to shard ${request.shardId}: ${count(request.slots - request.slotsLeft)} of ${count(request.slots)} have arrived`}
            advice={request.reason || left(request.progress)}
          >
            <ActionButton
              may={may.includes('cancelMove') && request.state === 'open'}
              action={() => cancel(request)}
            >
              Cancel
            </ActionButton>
          </Cause>
        ))}
        {changes.map(({ shardId, addNodeId: add, removeNodeId: remove, reason }) => {
          const parts = [
            add && `is adding a replica on ${add}`,
            remove && `is removing its replica on ${remove}`,
          ]
          const text = `Shard ${shardId} ${parts.filter(Boolean).join(' and ')}`
          return <Cause key={text} text={text} advice={reason} />
        })}
        {obstacles.map(({ shardId, nodeId, reason }) => {
          const text = `${shardId === null ? nodeId || 'The cluster' : `Shard ${shardId}`} is waiting: ${reason}`
          return <Cause key={text} text={text} />
        })}
      </ul>
    </div>
  )
}

export function transfer({ shardId: shard, leaderNodeId, replicaNodeIds }: ShardStatus): Action {
  const others = replicaNodeIds.filter(node => node !== leaderNodeId)
  return {
    title: `Transfer the leadership of shard ${shard}`,
    says: 'Its commands pause briefly, and its clients are redirected. No write is lost. The new leader stays until the next rebalance.',
    fields: <Field name="node" label="New leader" options={others.map(node => [node, node])} />,
    verb: 'Transfer',
    run: async answers => {
      const node = answers.text('node')
      await call('transferLeader', { shard }, { body: { node } })
      return `${node} is taking over shard ${shard}.`
    },
  }
}

/** Asks twice: the second dialog has the figures of a dry run. */
export function moveSlots({ shards, nodes }: Cluster): Action {
  const targets = [
    ...(shards ?? [])
      .filter(({ shardId }) => shardId !== 0)
      .map(({ shardId }) => [shardId, `shard ${shardId}`] as const),
    ...(nodes ?? []).map(({ nodeId }) => [nodeId, `a shard that ${nodeId} leads`] as const),
  ]
  return {
    title: 'Move slots',
    says: 'Their keys are copied while clients keep working, and then switch to the new shard atomically.',
    fields: (
      <div class="pair">
        <Field name="slots" label="Slots" placeholder="0-1999, 5000" isRequired />
        <Field name="to" label="To" options={targets} />
      </div>
    ),
    verb: 'Show the plan',
    run: async answers => {
      const to = answers.text('to')
      const body = {
        ranges: parseRanges(answers.text('slots')),
        to: /^\d+$/.test(to) ? Number(to) : to,
      }
      const plan = await call('moveSlots', {}, { body: { ...body, dryRun: true } })
      if (plan.slots === 0) return 'These slots are already there.'
      openAction({
        title: `Move ${counted(plan.slots, 'slot')} to shard ${plan.shardId}`,
        says: `They hold about ${counted(plan.keys, 'key')} and ${size(plan.progress.bytesLeft)}, and copying takes ${estimate(plan.progress.timeLeftMs)}. Writes are slower in the meantime.`,
        verb: 'Move',
        isDangerous: true,
        run: async () => {
          await call('moveSlots', {}, { body })
          return 'The slots are moving.'
        },
      })
      return null
    },
  }
}

function cancel({ requestId: request }: Request): Action {
  return {
    title: 'Cancel the move',
    says: 'The slots that have arrived stay in their new shard. The others stay where they are.',
    verb: 'Cancel the move',
    run: async () => {
      await call('cancelMove', { request })
      return 'The move is cancelled.'
    },
  }
}

/** Asks twice: the second dialog has the plan. */
export function rebalance(): Action {
  const scopes = [
    ['all', 'Replicas, leaders and slots'],
    ['keep', 'Only replicas and leaders'],
  ] as const
  return {
    title: 'Rebalance the cluster',
    says: 'A rebalance gives all nodes about the same share. It undoes your own moves and transfers.',
    fields: <Field name="scope" label="Balance" options={scopes} />,
    verb: 'Show the plan',
    run: async answers => {
      const body = { keepSlots: answers.text('scope') === 'keep' }
      const { steps, moreSteps, obstacles, bytes, timeMs } = await call(
        'planRebalance',
        {},
        { query: body },
      )
      const reasons = obstacles.map(({ reason }) => sentence(reason)).join(' ')
      if (steps.length === 0) return reasons || 'The cluster is balanced. There is nothing to do.'
      openAction({
        title: 'Rebalance the cluster',
        says: (
          <>
            <p>
              This copies about {size(bytes)} in {estimate(timeMs)}. Writes are slower in the
              meantime. {reasons}
            </p>
            <ol>
              {steps.slice(0, STEPS_SHOWN).map(({ text }) => (
                <li key={text}>{text}</li>
              ))}
              {(moreSteps || steps.length > STEPS_SHOWN) && <li>and further steps</li>}
            </ol>
          </>
        ),
        verb: 'Rebalance',
        isDangerous: true,
        run: async () => {
          await call('rebalance', {}, { body })
          return 'The rebalance has started.'
        },
      })
      return null
    },
  }
}

function stopRebalance(): Action {
  return {
    title: 'Stop the rebalance',
    says: 'Anything that has already moved stays where it is.',
    verb: 'Stop',
    run: async () => {
      await call('rebalance', {}, { body: { stop: true } })
      return 'The rebalance is stopped.'
    },
  }
}
