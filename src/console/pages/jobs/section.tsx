// The jobs on the page of their queue: counts by state, a list for each, and the search by id.

import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Job, JobQueue, Listed } from '../../../api/schemas/jobs.ts'
import { ActionButton } from '../../parts/action.tsx'
import { Empty, Loaded, Missing, Section } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { Pager, usePaging } from '../../parts/pager.tsx'
import { SearchBox, useSearch } from '../../parts/search-box.tsx'
import { type Column, figure, Table } from '../../parts/table.tsx'
import { useResource } from '../../state/resource.ts'
import { setParameters } from '../../state/route.ts'
import { short } from '../../text/bytes.ts'
import { count, duration, exactDuration, moment } from '../../text/format.ts'
import { type InQueue, JobDetail, JobTools, labelOf, ruleOf, showJob } from './job.tsx'
import { Partitions } from './partitions.tsx'
import { setPaused } from './queue-actions.tsx'

const PAGE_SIZE = 15
/** A page of finished jobs scans keys. */
const DONE_EVERY_MS = 30_000
const ENTRY = /^(?:later:|dead:)?\d{1,19}-\d{1,19}(?:@\d\d?)?$/
const TITLES: Readonly<Record<Listed, string>> = {
  running: 'Running',
  waiting: 'Waiting',
  delayed: 'Delayed',
  dead: 'Dead',
  done: 'Done',
  schedules: 'Schedules',
}
const LISTS = Object.keys(TITLES) as readonly Listed[]

/** @param otherwise is shown if the key is no queue of jobs */
export function Jobs({ queue, otherwise }: { queue: Bytes; otherwise?: ComponentChildren }) {
  const found = useResource('getJobQueue', { key: queue }, { query: { allowPartial: true } })
  const { data } = found
  const first = LISTS.find(list => data !== null && data.counts[list] > 0)
  const isQueue = data !== null && (data.settings !== null || data.partitions.length > 0)
  if (data === null || (!isQueue && first === undefined)) return <>{otherwise}</>
  const section = (
    <Loaded of={found}>
      {() => (
        <>
          <JobSection queue={queue} of={data} first={first ?? 'waiting'} />
          {data.partitions.length > 0 && <Partitions partitions={data.partitions} />}
        </>
      )}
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
  return settings.timeoutMs > 0 ? `time limit ${exactDuration(settings.timeoutMs)}` : ''
}

function JobSection({
  queue,
  of: { counts, settings, may, partitions, missing },
  first,
}: {
  queue: Bytes
  of: JobQueue
  first: Listed
}) {
  const [listed, setListed] = useState(first)
  const id = useSearch()
  const choose = (list: Listed): void => {
    setListed(list)
    setParameters({ match: null })
  }
  const isEntry = ENTRY.test(id) && id.includes('@') === partitions.length > 0
  const tools = (
    <>
      <ActionButton
        may={partitions.length > 0 && may.includes('configureJobQueue')}
        action={() => setPaused(queue, !settings?.paused)}
      >
        {settings?.paused ? 'Resume' : 'Pause'}
      </ActionButton>
      {may.includes('getJob') && <SearchBox label="Find a job by its id" />}
      <div class="tools switch wrapping">
        {LISTS.map(list => (
          <button
            type="button"
            key={list}
            aria-pressed={id === '' && list === listed}
            onClick={() => choose(list)}
          >
            {TITLES[list]} <b>{count(counts[list])}</b>
          </button>
        ))}
      </div>
    </>
  )
  return (
    <Section title="Jobs" note={noteOf(settings)} tools={tools}>
      <Missing nodes={missing} />
      {id === '' ? (
        <JobList queue={queue} may={may} state={listed} told={missing} />
      ) : (
        <JobDetail queue={queue} may={may} sought={{ id, entry: isEntry ? id : null }} />
      )}
    </Section>
  )
}

/** @param told the missing partitions that the section names already */
function JobList({
  state,
  told,
  ...inQueue
}: InQueue & { state: Listed; told: readonly string[] }) {
  const paging = usePaging(state)
  const query = {
    state,
    count: PAGE_SIZE,
    allowPartial: true,
    ...(paging.cursor !== null && { after: paging.cursor }),
  }
  const pace = state === 'done' && { everyMs: DONE_EVERY_MS }
  const page = useResource('listJobs', { key: inQueue.queue }, { query, ...pace })
  const none = state === 'schedules' ? 'There are no schedules' : `No ${state} jobs were found`
  const empty = (
    <Empty title={none}>{state === 'done' && 'Only jobs with an id are remembered.'}</Empty>
  )
  return (
    <Loaded of={page}>
      {({ jobs, next, missing }) => (
        <>
          <Missing nodes={missing.filter(name => !told.includes(name))} />
          <Table<Job>
            rows={jobs}
            keyOf={({ entry }) => entry}
            empty={empty}
            columns={columnsOf(inQueue, jobs)}
          />
          <Pager paging={paging} next={next} />
        </>
      )}
    </Loaded>
  )
}

/** Those that none of the jobs fills are left out. */
function columnsOf(inQueue: InQueue, jobs: readonly Job[]): (Column<Job> | false)[] {
  const has = (part: keyof Job): boolean => jobs.some(job => job[part] !== null)
  const isMinor = true
  const text = (title: string, part: 'error' | 'progress' | 'result'): Column<Job> | false =>
    has(part) && { title, isMinor, cell: job => <bdi>{short(job[part] ?? '', 40)}</bdi> }
  const link = (job: Job): ComponentChildren => (
    <button type="button" class="link id" onClick={() => showJob(inQueue, labelOf(job), job)}>
      {labelOf(job)}
    </button>
  )
  return [
    { title: 'Job', cell: link },
    {
      title: 'Data',
      kind: 'fill',
      cell: ({ data }) => <bdi class="preview">{short(data ?? '', 200)}</bdi>,
    },
    text('Error', 'error'),
    text('Result', 'result'),
    !has('endedAt') && text('Progress', 'progress'),
    has('worker') && {
      title: 'Worker',
      isMinor,
      cell: ({ worker }) => worker && <Name of={worker} />,
    },
    has('rule') && { title: 'Rule', isMinor, cell: ruleOf },
    has('dueAt') && figure('Due', ({ dueAt }) => moment(dueAt), { isMinor }),
    has('runningMs') && figure('Running time', ({ runningMs }) => duration(runningMs)),
    {
      title: 'Actions',
      kind: 'tools',
      isMinor,
      cell: job => <JobTools {...inQueue} job={job} look="quiet" />,
    },
  ]
}
