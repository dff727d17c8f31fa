// One node in a dialog: whether it can stop, and what a user can do to it. And how to add a node.

import type { OperationId } from '../../../api/routes.ts'
import type { NodeStatus } from '../../../api/schemas/cluster.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { openDialog } from '../../parts/dialog.tsx'
import { Field } from '../../parts/field.tsx'
import { Facts, Loaded } from '../../parts/layout.tsx'
import { call } from '../../state/request.ts'
import { useResource } from '../../state/resource.ts'
import { sentence } from '../../text/format.ts'

type Change = {
  readonly id: Extract<
    OperationId,
    `${'activate' | 'maintain' | 'drain' | 'remove' | 'readmit'}Node` | 'saveSnapshots'
  >
  readonly verb: string
  readonly says: string
  /** Follows the node's name. */
  readonly result: string
  readonly fits: (node: NodeStatus) => boolean
  readonly isDangerous?: true
}

const CHANGES: readonly Change[] = [
  {
    id: 'activateNode',
    verb: 'Activate',
    says: 'The node can host replicas and lead shards again. This ends maintenance, a drain or an unfinished removal.',
    result: 'is active.',
    fits: ({ state }) => state !== 'active',
  },
  {
    id: 'maintainNode',
    verb: 'Start maintenance',
    says: 'Other nodes take over as leaders of its shards, so that you can restart it. It keeps its replicas.',
    result: 'is in maintenance. Other nodes are taking over as leaders.',
    fits: ({ state }) => state === 'active',
  },
  {
    id: 'saveSnapshots',
    verb: 'Save snapshots',
    says: 'The node writes a snapshot of each of its shards, which shortens its log and speeds up its next start.',
    result: 'is writing snapshots.',
    fits: ({ up }) => up,
  },
  {
    id: 'drainNode',
    verb: 'Drain',
    says: 'Its leaders and replicas move to other nodes, so that you can remove it. If there are too few nodes, the drain waits for a new node.',
    result: 'is being drained.',
    fits: ({ state }) => state !== 'draining',
    isDangerous: true,
  },
  {
    id: 'readmitNode',
    verb: 'Readmit',
    says: 'Use this only for a node that has restarted with an empty data directory. It copies its shards from their leaders.',
    result: 'is readmitted and is copying its shards.',
    fits: ({ up }) => !up,
    isDangerous: true,
  },
  {
    id: 'removeNode',
    verb: 'Remove',
    says: 'The node leaves the cluster permanently, and its name is never reused. Any replicas that it still has are rebuilt on other nodes.',
    result: 'is being removed.',
    fits: ({ up, state }) => !up || state === 'draining',
    isDangerous: true,
  },
]

export function showNode(status: NodeStatus, may: readonly OperationId[]): void {
  const { nodeId: node, up, state, minLevel, maxLevel } = status
  const actionOf = ({ id, verb, says, result, isDangerous }: Change): Action => ({
    title: `${verb}: ${node}`,
    says,
    verb,
    isDangerous: isDangerous ?? false,
    ...(id === 'removeNode' && { name: node }),
    run: async () => {
      await call(id, { node })
      return `${node} ${result}`
    },
  })
  openDialog(
    `Node ${node}`,
    <div class="stack">
      <Facts
        of={{
          State: state,
          Reachable: up ? 'yes' : 'no',
          'Supported cluster versions': `${minLevel} to ${maxLevel}`,
        }}
      />
      {up && may.includes('canStopNode') && <CanStop node={node} />}
      <div class="buttons">
        {CHANGES.filter(({ fits }) => fits(status)).map(change => (
          <ActionButton
            key={change.id}
            may={may.includes(change.id)}
            {...(change.isDangerous && { look: 'danger' })}
            action={() => actionOf(change)}
          >
            {change.verb}
          </ActionButton>
        ))}
      </div>
    </div>,
  )
}

function CanStop({ node }: { node: string }) {
  return (
    <Loaded of={useResource('canStopNode', { node })}>
      {({ canStop, reasons }) =>
        canStop ? (
          <p class="note ok">{node} can stop now: every shard keeps a majority without it.</p>
        ) : (
          <p class="note bad">
            {node} must not stop now. {reasons.map(sentence).join(' ')}
          </p>
        )
      }
    </Loaded>
  )
}

export function addNode(): Action {
  return {
    title: 'Add a node',
    says: 'A new node joins with a token. Keep the token secret.',
    fields: (
      <div class="pair">
        <Field name="uses" label="Number of nodes" value={1} isRequired />
        <Field name="ttl" label="Valid for" value="1 h" isRequired />
      </div>
    ),
    verb: 'Create a token',
    run: async answers => {
      const body = { uses: answers.whole('uses'), ttlMs: answers.duration('ttl') }
      const { token, joinAddresses } = await call('createToken', {}, { body })
      openDialog(
        'Join token',
        <div class="says">
          <p>
            Start the node with an empty data directory, with the cluster's shared configuration and
            secrets, and with these settings instead of <code>node.seeds</code>. The token is shown
            only once.
          </p>
          <pre class="secret">{`node:\n  join: ${joinAddresses.join(',')}\n  join_token: ${token}`}</pre>
          <p>When it is active, rebalance the cluster.</p>
        </div>,
      )
      return null
    },
  }
}
