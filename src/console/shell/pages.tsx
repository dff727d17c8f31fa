// The pages of the console by their address.

import type { VNode } from 'preact'
import type { OperationId } from '../../api/routes.ts'
import type { Session } from '../../api/schemas/overview.ts'
import { ChannelsPage } from '../pages/channels.tsx'
import { ClientsPage } from '../pages/clients.tsx'
import { ClusterPage } from '../pages/cluster/page.tsx'
import { FindingsPage } from '../pages/findings.tsx'
import { GroupPage } from '../pages/group/page.tsx'
import { JobPage } from '../pages/jobs/job.tsx'
import { JobQueuePage } from '../pages/jobs/queue-page.tsx'
import { JobQueuesPage } from '../pages/jobs/queues.tsx'
import { ListPage } from '../pages/list.tsx'
import { OverviewPage } from '../pages/overview.tsx'
import { QueuesPage } from '../pages/queues.tsx'
import { SlowLogPage } from '../pages/slow-log.tsx'
import { StreamPage } from '../pages/stream/page.tsx'
import { Empty, Heading } from '../parts/layout.tsx'
import type { Route } from '../state/route.ts'

type Place = {
  readonly path: string
  readonly title: string
  /** After `g`, it goes there. Places without one are not in the navigation. */
  readonly letter?: string
  readonly needs?: OperationId
  readonly show: (session: Session) => VNode
}

// biome-ignore format: a table
const PLACES: readonly Place[] = [
  { path: '', title: 'Overview', letter: 'o', show: session => <OverviewPage session={session} /> },
  { path: 'queues', title: 'Queues', letter: 'q', needs: 'listQueues', show: ({ may }) => <JobQueuesPage may={may} /> },
  { path: 'streams', title: 'Streams', letter: 's', needs: 'listQueues', show: ({ may }) => <QueuesPage type="stream" may={may} /> },
  { path: 'lists', title: 'Lists', letter: 'l', needs: 'listQueues', show: ({ may }) => <QueuesPage type="list" may={may} /> },
  { path: 'channels', title: 'Channels', letter: 'h', needs: 'listChannels', show: () => <ChannelsPage /> },
  { path: 'cluster', title: 'Cluster', letter: 'c', needs: 'getCluster', show: ({ mode }) => <ClusterPage mode={mode} /> },
  { path: 'clients', title: 'Clients', letter: 'i', needs: 'listClients', show: () => <ClientsPage /> },
  { path: 'slowlog', title: 'Slow log', letter: 'w', needs: 'getSlowLog', show: () => <SlowLogPage /> },
  { path: 'search', title: 'Search', needs: 'listQueues', show: ({ may }) => <QueuesPage type={null} may={may} /> },
  { path: 'findings', title: 'Findings', needs: 'listFindings', show: () => <FindingsPage /> },
]

export const NAVIGATION = PLACES.filter(({ letter }) => letter !== undefined)

export function pageOf({ segments }: Route, session: Session): VNode {
  const [first = '', key, third, name] = segments ?? []
  const depth = segments?.length
  if (first === 'streams' && key !== undefined) {
    if (depth === 2) return <StreamPage name={key} />
    if (depth === 4 && third === 'groups' && name !== undefined)
      return <GroupPage stream={key} name={name} />
  }
  if (first === 'queues' && key !== undefined) {
    if (depth === 2) return <JobQueuePage queue={key} />
    if (depth === 4 && third === 'jobs' && typeof name === 'string')
      return <JobPage queue={key} entry={name} />
  }
  if (first === 'lists' && key !== undefined && depth === 2) return <ListPage name={key} />
  const place = PLACES.find(({ path }) => path === first && segments !== null && key === undefined)
  if (place === undefined) {
    return (
      <Empty title="There is no such page">
        <a href="#/">Go to the overview</a>
      </Empty>
    )
  }
  if (place.needs === undefined || session.may.includes(place.needs)) return place.show(session)
  return (
    <>
      <Heading title={place.title} />
      <Empty title="You do not have permission to see this">
        You are logged in as {session.user}.
      </Empty>
    </>
  )
}
