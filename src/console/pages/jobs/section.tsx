// The jobs on the page of their queue: counts by state, a list for each, and the search by id.

import type { ComponentChildren, VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { JobQueue, Listed } from '../../../api/schemas/jobs.ts'
import { ActionButton } from '../../parts/action.tsx'
import { Loaded, Missing, Section } from '../../parts/layout.tsx'
import { SearchBox, useSearch } from '../../parts/search-box.tsx'
import { useResource } from '../../state/resource.ts'
import { pathWith, route } from '../../state/route.ts'
import { useStore } from '../../state/store.ts'
import { count, exactDuration } from '../../text/format.ts'
import { DeadJobs, deadCountOf } from './dead.tsx'
import { parametersOf, TenantBox, useFilter } from './filter.tsx'
import { Ids } from './ids.tsx'
import { JobDetail } from './job.tsx'
import { JobList } from './list.tsx'
import { Partitions } from './partitions.tsx'
import { setPaused } from './queue-actions.tsx'
import { setQueueLimits, Tenants } from './tenants.tsx'

const ENTRY = /^(?:later:|dead:|tenant:.+:)?\d{1,19}-\d{1,19}(@\d\d?)?$/s
const TITLES: Readonly<Record<Listed, string>> = {
  running: 'Running',
  waiting: 'Waiting',
  delayed: 'Delayed',
  dead: 'Dead',
  done: 'Done',
  schedules: 'Schedules',
}
const LISTS = Object.keys(TITLES) as readonly Listed[]

function countOf(queue: JobQueue, list: Listed): number {
  return list === 'dead' ? deadCountOf(queue) : queue.counts[list]
}

export function firstListOf(queue: JobQueue): Listed | undefined {
  return LISTS.find(list => countOf(queue, list) > 0)
}

/** @param otherwise is shown if the key is no queue of jobs */
export function Jobs({ queue, otherwise }: { queue: Bytes; otherwise?: ComponentChildren }) {
  const found = useResource('getJobQueue', { key: queue }, { query: { allowPartial: true } })
  const { data } = found
  const first = data === null ? undefined : firstListOf(data)
  const isQueue = data !== null && (data.settings !== null || data.partitions.length > 0)
  if (data === null || (!isQueue && first === undefined)) return <>{otherwise}</>
  const section = (
    <Loaded of={found}>
      {() => <JobSections queue={queue} of={data} first={first ?? 'waiting'} />}
    </Loaded>
  )
  if (isQueue || first === undefined) return section
  return (
    <IfJobs queue={queue} state={first} otherwise={otherwise}>
      {section}
    </IfJobs>
  )
}

/** Before its first worker, only its entries tell a queue from another stream. */
function IfJobs(props: {
  queue: Bytes
  state: Listed
  otherwise: ComponentChildren
  children: ComponentChildren
}) {
  const query = { state: props.state, count: 1 }
  const page = useResource('listJobs', { key: props.queue }, { query, everyMs: null })
  const hasJobs = useRef(false)
  hasJobs.current ||= page.data?.jobs.some(({ data }) => data !== null) ?? false
  return <>{hasJobs.current ? props.children : props.otherwise}</>
}

function noteOf(settings: JobQueue['settings']): string {
  if (settings === null) return 'no worker has started yet'
  if (settings.paused) return 'paused'
  const { timeoutMs, maxRunning = 0 } = settings
  return [
    timeoutMs > 0 && `time limit ${exactDuration(timeoutMs)}`,
    maxRunning > 0 && `at most ${count(maxRunning)} running`,
  ]
    .filter(Boolean)
    .join(', ')
}

type Props = { queue: Bytes; of: JobQueue; first: Listed }

/** @param first the list that is shown unless the address names one */
export function JobSections({ queue, of, first }: Props): VNode {
  const { settings, may, partitions, missing } = of
  const { path, parameters } = useStore(route)
  // The list stays when the counts change.
  const [usual] = useState(first)
  const listed = LISTS.find(list => list === parameters.get('state')) ?? usual
  const id = useSearch()
  const filter = useFilter()
  const entry = ENTRY.exec(id)
  const isEntry = entry !== null && (entry[1] !== undefined) === partitions.length > 0
  const tools = (
    <>
      <ActionButton
        may={partitions.length > 0 && may.includes('configureJobQueue')}
        action={() => setPaused(queue, !settings?.paused)}
      >
        {settings?.paused ? 'Resume' : 'Pause'}
      </ActionButton>
      <ActionButton
        may={may.includes('configureJobQueue')}
        action={() => setQueueLimits(queue, of)}
      >
        Limits
      </ActionButton>
      {may.includes('getJob') && <SearchBox label="Find a job by its id" />}
      <div class="tools switch wrapping">
        {LISTS.map(list => (
          <a
            key={list}
            href={`#/${pathWith(path, { state: list, partitions: parameters.get('partitions'), ...parametersOf(filter) })}`}
            aria-current={id === '' && list === listed}
          >
            {TITLES[list]}{' '}
            <b class={list === 'dead' && countOf(of, list) > 0 ? 'bad' : ''}>
              {count(countOf(of, list))}
            </b>
          </a>
        ))}
      </div>
    </>
  )
  const sought = {
    id,
    entry: isEntry ? id : null,
    tenant: filter?.tenant ?? null,
    group: parameters.get('group'),
  }
  return (
    <>
      <Section title="Jobs" note={noteOf(settings)} tools={tools}>
        <Missing nodes={missing} />
        {id !== '' && <TenantBox />}
        {id !== '' && <JobDetail queue={queue} may={may} sought={sought} />}
        {id === '' && listed === 'dead' && <DeadJobs queue={queue} of={of} />}
        {id === '' && listed !== 'dead' && <JobList queue={queue} of={of} state={listed} />}
      </Section>
      {may.includes('listTenants') && <Tenants queue={queue} of={of} />}
      <Ids queue={queue} of={of} />
      {partitions.length > 0 && <Partitions partitions={partitions} />}
    </>
  )
}
