// A page of the jobs with one state.

import type { VNode } from 'preact'
import { reasonText } from '../../../api/display.ts'
import type { Query, Result } from '../../../api/operations.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Job, JobQueue, Listed } from '../../../api/schemas/jobs.ts'
import { Empty, Loaded, Missing } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { Pager, usePaging } from '../../parts/pager.tsx'
import { type Column, figure, Table } from '../../parts/table.tsx'
import { call } from '../../state/request.ts'
import { useResource } from '../../state/resource.ts'
import { short } from '../../text/bytes.ts'
import { count, duration, moment } from '../../text/format.ts'
import { headlineOf } from './failure.tsx'
import { FilterBoxes, MatchingTools, useFilter } from './filter.tsx'
import { JobTools, jobPath, ruleOf } from './job.tsx'

const PAGE_SIZE = 15
/** A page of finished jobs scans keys, and one with a filter scans jobs. */
const SCAN_EVERY_MS = 30_000
/** A request looks at a bounded number of jobs, so a page with a filter may take many. */
const REQUESTS_MAX = 50

type Props = { queue: Bytes; of: JobQueue; state: Listed; group?: string }

async function search(
  key: Bytes,
  query: Query<'listJobs'>,
  signal: AbortSignal,
): Promise<Result<'listJobs'>> {
  let page = await call('listJobs', { key }, { query, signal })
  for (let left = REQUESTS_MAX; left > 1 && page.next !== null; left -= 1) {
    const rest = { ...query, after: page.next, count: PAGE_SIZE - page.jobs.length }
    if (rest.count <= 0) break
    const { jobs, next, missing } = await call('listJobs', { key }, { query: rest, signal })
    page = {
      next,
      jobs: [...page.jobs, ...jobs],
      missing: [...new Set([...page.missing, ...missing])],
    }
  }
  return page
}

export function JobList({ queue, of, state, group = 'workers' }: Props): VNode {
  // A cluster that cannot count the dead jobs of further groups cannot list the newest first either.
  const newestFirst = of.deadOfGroups !== null && (state === 'dead' || state === 'done')
  const filter = useFilter()
  const paging = usePaging(JSON.stringify([state, newestFirst, group, filter]))
  const query = {
    ...{ state, group, newestFirst, ...filter },
    count: PAGE_SIZE,
    allowPartial: true,
    ...(paging.cursor !== null && { after: paging.cursor }),
  }
  const pace = (state === 'done' || filter !== null) && { everyMs: SCAN_EVERY_MS }
  const searching = filter && {
    load: (_: unknown, signal: AbortSignal) => search(queue, query, signal),
  }
  const page = useResource('listJobs', { key: queue }, { query, ...pace, ...searching })
  const none = state === 'schedules' ? 'There are no schedules' : `No ${state} jobs were found`
  const empty =
    filter === null ? (
      <Empty title={none}>{state === 'done' && 'Only jobs with an id are remembered.'}</Empty>
    ) : (
      <Empty title={page.data?.next ? 'Nothing matches so far' : 'Nothing matches the filter'}>
        {page.data?.next && 'The search goes on with the next page.'}
      </Empty>
    )
  return (
    <>
      <div class="heading">
        <FilterBoxes state={state} />
        {filter && <MatchingTools {...{ queue, state, group, filter }} may={of.may} />}
      </div>
      <Loaded of={page}>
        {({ jobs, next, missing }) => (
          <>
            <Missing nodes={missing.filter(name => !of.missing.includes(name))} />
            <Table<Job>
              rows={jobs}
              keyOf={({ entry }) => entry}
              empty={empty}
              columns={columnsOf(queue, of, jobs)}
            />
            <Pager paging={paging} next={next} />
          </>
        )}
      </Loaded>
    </>
  )
}

const TEXTS: Readonly<Record<string, (job: Job) => Bytes | null>> = {
  Error: job =>
    (job.failure && headlineOf(job.failure)) || (job.error && reasonText(job.error, job)),
  Data: ({ data }) => data,
  Result: ({ result }) => result,
  Progress: ({ progress, endedAt }) => (endedAt === null ? progress : null),
}

/** A column that no job fills is left out, and the first column of text takes the remaining width. */
function columnsOf(queue: Bytes, { may }: JobQueue, jobs: readonly Job[]): (Column<Job> | false)[] {
  const has = (part: keyof Job): boolean => jobs.some(job => job[part] !== null)
  const isMinor = true
  const texts = Object.entries(TEXTS)
    .filter(([, of]) => jobs.some(job => of(job) !== null))
    .map(
      ([title, of], i): Column<Job> => ({
        title,
        ...(i === 0 ? { kind: 'fill' } : { isMinor }),
        cell: job => (
          <bdi class={title === 'Error' ? '' : 'preview'}>
            {short(of(job) ?? '', i === 0 ? 200 : 32)}
          </bdi>
        ),
      }),
    )
  return [
    {
      title: 'Job',
      ...(texts.length === 0 && { kind: 'fill' }),
      cell: job => (
        <span class="id">
          <Name of={job.id ?? job.schedule ?? job.entry} path={jobPath(queue, job)} />
        </span>
      ),
    },
    has('tenant') && { title: 'Tenant', cell: ({ tenant }) => tenant && <Name of={tenant} /> },
    has('waitsFor') && {
      title: 'Waits for',
      cell: ({ waitsFor }) => waitsFor && <Name of={waitsFor} />,
    },
    ...texts,
    has('worker') && {
      title: 'Worker',
      isMinor,
      cell: ({ worker }) => worker && <Name of={worker} />,
    },
    has('rule') && { title: 'Rule', isMinor, cell: ruleOf },
    // The deliveries of a parked job were no failed attempts.
    jobs.some(({ deliveries, waitsFor }) => deliveries > 1 && waitsFor === null) &&
      figure(
        'Attempts',
        ({ deliveries, waitsFor }) => count(waitsFor === null ? deliveries : null),
        { isMinor },
      ),
    has('dueAt') && figure('Due', ({ dueAt }) => moment(dueAt), { isMinor }),
    has('runningMs') &&
      jobs.some(({ state }) => state !== 'dead') &&
      figure('Running time', ({ runningMs }) => duration(runningMs), { isMinor: has('endedAt') }),
    has('endedAt') && figure('Ended', ({ endedAt }) => moment(endedAt)),
    {
      title: 'Actions',
      kind: 'tools',
      isMinor,
      cell: job => <JobTools queue={queue} may={may} job={job} look="quiet" />,
    },
  ]
}
