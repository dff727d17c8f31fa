// The ways to a queue's page: from the search for a job's id, from its partitions, and from its delayed jobs.

import type { Bytes } from '../../../api/schemas/common.ts'
import { Section } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { Table } from '../../parts/table.tsx'
import { useResource } from '../../state/resource.ts'
import { pathWith, queuePath, streamPath } from '../../state/route.ts'

/** The stream whose delayed entries wait at `key`, if any. It need not exist yet. */
function targetOfLater(key: Bytes): string | null {
  const [, plain, tagged] =
    (typeof key === 'string' && /^(?:\{([^}]+)\}|(.*\}.*)):later$/s.exec(key)) || []
  return plain ?? tagged ?? null
}

const PARTITION = /^([^{}]+):(\d\d?)\{of\d\d?\.[a-z]{4}\}$/

export function PartitionNote({ stream }: { stream: Bytes }) {
  const [, queue, index] = (typeof stream === 'string' && PARTITION.exec(stream)) || []
  if (queue === undefined) return null
  return (
    <p class="note">
      This is partition {index} of <Name of={queue} path={streamPath(queue)} />. Changes here apply
      only to it.
    </p>
  )
}

export function LaterNote({ stream }: { stream: Bytes }) {
  const target = targetOfLater(stream)
  if (target === null) return null
  return (
    <p class="note">
      The delayed and recurring entries of <Name of={target} path={streamPath(target)} /> wait here.
    </p>
  )
}

export function FoundJobs({ id }: { id: string }) {
  const { data } = useResource('listQueues', {}, { query: { job: id }, everyMs: null })
  const queues = [...new Set(data?.queues.map(({ key }) => targetOfLater(key) ?? key))]
  if (queues.length === 0) return null
  return (
    <Section title="Jobs">
      <Table<Bytes>
        rows={queues}
        keyOf={streamPath}
        columns={[
          {
            title: 'Job',
            cell: key => <Name of={id} path={pathWith(queuePath(key), { match: id })} />,
          },
          { title: 'Queue', kind: 'fill', cell: key => <Name of={key} /> },
        ]}
      />
    </Section>
  )
}
