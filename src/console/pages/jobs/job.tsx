// One job: all that is known of it, and the buttons that retry and remove it.

import type { OperationId } from '../../../api/routes.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Job } from '../../../api/schemas/jobs.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { openDialog } from '../../parts/dialog.tsx'
import { Empty, Facts, Loaded, Tag, type Tone } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { Payload } from '../../parts/payload.tsx'
import { asRequestError, call } from '../../state/request.ts'
import { useResource } from '../../state/resource.ts'
import { shortName } from '../../text/bytes.ts'
import { duration, exactDuration, moment } from '../../text/format.ts'

export type InQueue = { queue: Bytes; may: readonly OperationId[] }
/** At least one of them. The `id` finds a job whose entry has changed. */
type Sought = { readonly entry: string | null; readonly id: string | null }

const TONES: Readonly<Record<Job['state'], Tone>> = {
  delayed: 'plain',
  waiting: 'plain',
  running: 'ok',
  done: 'ok',
  dead: 'bad',
}

export const labelOf = ({ id, schedule, entry }: Job): string =>
  shortName(id ?? schedule ?? entry, 40)

export function ruleOf({ rule }: Job): string | null {
  return rule && (/^\d+$/.test(rule) ? `every ${exactDuration(Number(rule))}` : shortName(rule))
}

export function showJob(inQueue: InQueue, label: string, sought: Sought): void {
  openDialog(`Job ${label}`, <JobDetail {...inQueue} sought={sought} />, { isWide: true })
}

export function JobDetail({
  queue: key,
  may,
  sought: { entry, id },
}: InQueue & { sought: Sought }) {
  const load = (_: unknown, signal: AbortSignal): Promise<Job> => {
    const byId = (): Promise<Job> => call('getJob', { key, job: id ?? '' }, { signal })
    if (entry === null) return byId()
    return call('getJob', { key, job: entry }, { query: { by: 'entry' }, signal }).catch(error =>
      id !== null && asRequestError(error).status === 404 ? byId() : Promise.reject(error),
    )
  }
  const found = useResource('getJob', { key, job: entry ?? id ?? '' }, { load })
  const absent = (
    <Empty title="The queue knows no such job">
      It was never added, was removed, or is forgotten. Only jobs with an id are remembered once
      they are done.
    </Empty>
  )
  return (
    <Loaded of={found} absent={absent}>
      {job => (
        <>
          <JobFacts job={job} />
          {(['error', 'data', 'progress', 'result'] as const).map(
            part => job[part] !== null && <Payload key={part} name={part} value={job[part]} />,
          )}
          <div class="buttons">
            <JobTools queue={key} may={may} job={job} />
          </div>
        </>
      )}
    </Loaded>
  )
}

function JobFacts({ job }: { job: Job }) {
  const { state, runningMs } = job
  return (
    <Facts
      of={{
        State: <Tag tone={TONES[state]}>{state}</Tag>,
        Entry: job.entry,
        Rule: ruleOf(job),
        Order: job.order && <Name of={job.order} />,
        Deliveries: job.deliveries || null,
        Worker: job.worker && <Name of={job.worker} />,
        Added: job.addedAt && moment(job.addedAt),
        Due: job.dueAt && moment(job.dueAt),
        Ended: job.endedAt && moment(job.endedAt),
        'Running time': runningMs === null ? null : duration(runningMs),
      }}
    />
  )
}

export function JobTools({ queue, may, job, ...style }: InQueue & { job: Job; look?: 'quiet' }) {
  const canRetry = job.state === 'dead' || (job.state === 'delayed' && job.schedule === null)
  return (
    <>
      <ActionButton
        {...style}
        may={canRetry && may.includes('retryJob')}
        action={() => retry(queue, job)}
      >
        Retry
      </ActionButton>
      <ActionButton {...style} may={may.includes('removeJob')} action={() => remove(queue, job)}>
        Remove
      </ActionButton>
    </>
  )
}

const MOVED_ON = 'The job has moved on meanwhile. Nothing was changed.'

function retry(key: Bytes, job: Job): Action {
  return {
    title: `Retry ${labelOf(job)}`,
    says: 'The job goes back to the waiting ones now.',
    verb: 'Retry',
    run: async () => {
      const { retried } = await call(
        'retryJob',
        { key, job: job.entry },
        { query: { by: 'entry' } },
      )
      return retried ? 'The job is waiting for a worker.' : MOVED_ON
    },
  }
}

function remove(key: Bytes, job: Job): Action {
  // Another job may have taken the id, so the entry names the job while it exists.
  const id = job.data === null ? job.id : null
  const effects = [
    job.schedule === null ? 'This deletes the job.' : 'This ends the schedule.',
    job.state === 'running' && 'Its handler is told to stop.',
    'It cannot be undone.',
  ]
  return {
    title: `Remove ${labelOf(job)}`,
    says: effects.filter(Boolean).join(' '),
    verb: 'Remove',
    isDangerous: true,
    run: async () => {
      const query = { by: id === null ? 'entry' : 'id' } as const
      const { removed } = await call('removeJob', { key, job: id ?? job.entry }, { query })
      return removed ? `Removed ${labelOf(job)}.` : MOVED_ON
    },
  }
}
