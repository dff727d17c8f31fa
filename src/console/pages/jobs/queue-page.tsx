// One queue with its jobs. Its entries, groups and charts are on the page of its stream.

import type { VNode } from 'preact'
import type { Bytes } from '../../../api/schemas/common.ts'
import { ActionButton } from '../../parts/action.tsx'
import { Empty, Heading, Loaded } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { useResource } from '../../state/resource.ts'
import { streamPath } from '../../state/route.ts'
import { shortName } from '../../text/bytes.ts'
import { deadCountOf } from './dead.tsx'
import { addJob } from './queue-actions.tsx'
import { firstListOf, JobSections } from './section.tsx'

export function JobQueuePage({ queue }: { queue: Bytes }): VNode {
  const found = useResource('getJobQueue', { key: queue }, { query: { allowPartial: true } })
  const tools = found.data && (
    <>
      <a class="button" href={`#/${streamPath(queue)}`}>
        Groups and charts
      </a>
      <ActionButton may={found.data.may.includes('addJobs')} action={() => addJob(queue)}>
        Add a job
      </ActionButton>
    </>
  )
  return (
    <>
      <Heading title={shortName(queue)} tools={tools}>
        <a href="#/queues">Queues /</a> <Name of={queue} />
      </Heading>
      <Loaded of={found}>
        {data => {
          const first = deadCountOf(data) > 0 ? 'dead' : firstListOf(data)
          if (first !== undefined || data.settings !== null || data.partitions.length > 0)
            return <JobSections queue={queue} of={data} first={first ?? 'waiting'} />
          return (
            <Empty title="This queue has no jobs and no settings">
              It was deleted, or has not been used yet. This page shows it as soon as it exists.
            </Empty>
          )
        }}
      </Loaded>
    </>
  )
}
