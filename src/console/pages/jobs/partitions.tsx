// The partitions of a queue with their counts, shown on request.

import type { VNode } from 'preact'
import type { JobQueue, Listed } from '../../../api/schemas/jobs.ts'
import { Section, Tag } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { Amount } from '../../parts/state.tsx'
import { type Column, figure, Table } from '../../parts/table.tsx'
import { route, setParameters, streamPath } from '../../state/route.ts'
import { useStore } from '../../state/store.ts'

type Partition = JobQueue['partitions'][number]

export function Partitions({ partitions }: Pick<JobQueue, 'partitions'>): VNode {
  const isShown = useStore(route).parameters.has('partitions')
  const toggle = (
    <button
      type="button"
      aria-expanded={isShown}
      onClick={() => setParameters({ partitions: isShown ? null : 'shown' })}
    >
      {isShown ? 'Hide' : 'Show'} the partitions
    </button>
  )
  const amount = (title: string, state: Listed): Column<Partition> =>
    figure(title, ({ counts }) => (counts === null ? '–' : <Amount of={counts[state]} />), {
      isMinor: state !== 'waiting',
    })
  return (
    <Section title="Partitions" note={`${partitions.length}`} tools={toggle}>
      <Table<Partition>
        rows={isShown ? partitions : []}
        keyOf={({ key }) => key}
        columns={[
          { title: 'Partition', cell: each => partitions.indexOf(each) },
          {
            title: 'Stream',
            kind: 'fill',
            cell: ({ key }) => <Name of={key} path={streamPath(key)} />,
          },
          partitions.some(({ error }) => error !== null) && {
            title: 'State',
            cell: ({ error }) => error !== null && <Tag tone="bad">no answer</Tag>,
          },
          amount('Waiting', 'waiting'),
          amount('Running', 'running'),
          amount('Delayed', 'delayed'),
          amount('Dead', 'dead'),
          amount('Done', 'done'),
        ]}
      />
    </Section>
  )
}
