// The cluster: its slot map, nodes, shards, the work under way, and its settings.

import type { Cluster, NodeStatus, ShardStatus } from '../../../api/schemas/cluster.ts'
import type { Session } from '../../../api/schemas/overview.ts'
import { ActionButton } from '../../parts/action.tsx'
import { Empty, Heading, Loaded, Section, Tag } from '../../parts/layout.tsx'
import { NodeName, SlotMap } from '../../parts/slot-map.tsx'
import { figure, Table } from '../../parts/table.tsx'
import { useResource } from '../../state/resource.ts'
import { count, counted, rate, size } from '../../text/format.ts'
import { rangesText } from '../../text/slots.ts'
import { addNode, showNode } from './node.tsx'
import { Settings } from './settings.tsx'
import { moveSlots, rebalance, transfer, Work } from './work.tsx'

export function ClusterPage({ mode }: Pick<Session, 'mode'>) {
  const resource = useResource('getCluster', {})
  const isAlone = mode === 'standalone'
  const tools = resource.data && !isAlone && <Tools cluster={resource.data} />
  return (
    <>
      <Heading title="Cluster" tools={tools} />
      <Loaded of={resource}>
        {cluster => {
          const { slots, moves, nodes, shards } = cluster
          const open = moves?.requests.filter(({ state }) => state === 'open') ?? []
          return (
            <>
              {isAlone && (
                <p class="note">
                  This node is standalone. It owns all slots, and its data is not replicated.
                </p>
              )}
              {mode === 'no-slots' && (
                <p class="note">
                  This cluster has no slots. One shard holds all keys, and clients find its leader
                  as with Sentinel.
                </p>
              )}
              {slots && <SlotMap slots={slots} moving={open.flatMap(({ ranges }) => ranges)} />}
              {moves && <Work moves={moves} may={cluster.may} />}
              {nodes && <Nodes cluster={cluster} nodes={nodes} />}
              {shards && <Shards cluster={cluster} shards={shards} />}
              {!isAlone && <Settings cluster={cluster} />}
              {!isAlone && !nodes && !shards && (
                <Empty title="You do not have permission to see nodes and shards" />
              )}
            </>
          )
        }}
      </Loaded>
    </>
  )
}

function Tools({ cluster }: { cluster: Cluster }) {
  const { may } = cluster
  return (
    <>
      <ActionButton may={may.includes('createToken')} action={addNode}>
        Add a node
      </ActionButton>
      <ActionButton may={may.includes('moveSlots')} action={() => moveSlots(cluster)}>
        Move slots
      </ActionButton>
      <ActionButton may={may.includes('rebalance')} action={rebalance}>
        Rebalance
      </ActionButton>
    </>
  )
}

function Nodes({ cluster, nodes }: { cluster: Cluster; nodes: readonly NodeStatus[] }) {
  const stateOf = ({ up, state, reason }: NodeStatus) => (
    <>
      {!up && <Tag tone="bad">down</Tag>}{' '}
      {(up || state !== 'active') && (
        <Tag tone={state === 'active' ? 'ok' : 'warning'}>{state}</Tag>
      )}{' '}
      <span class="dim">{reason}</span>
    </>
  )
  return (
    <Section title="Nodes">
      <Table<NodeStatus>
        rows={nodes}
        keyOf={({ nodeId }) => nodeId}
        columns={[
          { title: 'Node', cell: ({ nodeId }) => <NodeName of={nodeId} /> },
          { title: 'State', kind: 'fill', cell: stateOf },
          { title: 'Leads', cell: ({ ledShardIds }) => <ShardList ids={ledShardIds} /> },
          {
            title: 'Replicates',
            isMinor: true,
            cell: ({ shardIds }) => <ShardList ids={shardIds} />,
          },
          figure('Size', ({ bytes }) => size(bytes), { isMinor: true }),
          figure('Commands', ({ load }) => rate(load), { isMinor: true }),
          {
            title: 'Actions',
            kind: 'tools',
            cell: node => (
              <button type="button" class="quiet" onClick={() => showNode(node, cluster.may)}>
                Details
              </button>
            ),
          },
        ]}
      />
    </Section>
  )
}

/** Counts as the overview does, without the meta shard, and then names the shards. */
function ShardList({ ids }: { ids: readonly number[] }) {
  const numbers = ids.filter(id => id !== 0).map(id => `#${id}`)
  const names = [numbers.join(', '), ids.includes(0) && 'meta'].filter(Boolean).join(' + ')
  return (
    <>
      {counted(numbers.length, 'shard')} {names !== '' && <span class="dim minor">({names})</span>}
    </>
  )
}

function Shards({ cluster, shards }: { cluster: Cluster; shards: readonly ShardStatus[] }) {
  const slotsOf = ({ shardId, ranges }: ShardStatus) =>
    shardId === 0 ? <span class="dim">meta shard: slot map and users</span> : rangesText(ranges)
  const leaderOf = ({ leaderNodeId: node }: ShardStatus) =>
    node === '' ? <Tag tone="bad">none</Tag> : <NodeName of={node} />
  const replicasOf = ({ replicaNodeIds, inSyncNodeIds, learnerNodeIds }: ShardStatus) => (
    <>
      {replicaNodeIds.filter(node => inSyncNodeIds.includes(node)).join(', ')}{' '}
      {replicaNodeIds
        .filter(node => !inSyncNodeIds.includes(node))
        .map(node => (
          <Tag key={node} tone="warning">
            {node} is behind
          </Tag>
        ))}
      {learnerNodeIds.map(node => (
        <Tag key={node} tone="plain">
          {node} is catching up
        </Tag>
      ))}
    </>
  )
  const tools = (shard: ShardStatus) => (
    <ActionButton may={shard.replicaNodeIds.length > 1} look="quiet" action={() => transfer(shard)}>
      Transfer
    </ActionButton>
  )
  return (
    <Section title="Shards">
      <Table<ShardStatus>
        rows={shards}
        keyOf={({ shardId }) => shardId}
        columns={[
          { title: 'Shard', cell: ({ shardId }) => shardId },
          { title: 'Slots', kind: 'fill', cell: slotsOf },
          { title: 'Leader', cell: leaderOf },
          { title: 'Replicas', isMinor: true, cell: replicasOf },
          figure('Keys', ({ keys }) => count(keys), { isMinor: true }),
          figure('Size', ({ bytes }) => size(bytes), { isMinor: true }),
          figure('Commands', ({ load }) => rate(load), { isMinor: true }),
          cluster.may.includes('transferLeader') && {
            title: 'Actions',
            kind: 'tools',
            cell: tools,
          },
        ]}
      />
    </Section>
  )
}
