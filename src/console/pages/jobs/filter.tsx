// The filter of a queue's lists, which is a part of the address, and the buttons for all jobs that fit it.

import type { VNode } from 'preact'
import type { Result } from '../../../api/operations.ts'
import { supersededText } from '../../../api/retries.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Job, JobQueue, Listed } from '../../../api/schemas/jobs.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { showNotice } from '../../parts/notice.tsx'
import { SearchBox } from '../../parts/search-box.tsx'
import { asRequestError, call, RequestError } from '../../state/request.ts'
import { route, setParameters } from '../../state/route.ts'
import { useStore } from '../../state/store.ts'
import { short, shortName } from '../../text/bytes.ts'
import { counted } from '../../text/format.ts'

export type Filter = {
  tenant?: string
  idPrefix?: string
  errorContains?: string
  parked?: boolean
}

/** @returns null: the address has none */
export function useFilter(): Filter | null {
  const { parameters } = useStore(route)
  const [idPrefix, errorContains] = [parameters.get('prefix'), parameters.get('error')]
  const tenant = parameters.get('tenant') || (parameters.has('anonymous') ? '' : null)
  const parked = parameters.get('parked')
  const filter = {
    ...(tenant !== null && { tenant }),
    ...(idPrefix && { idPrefix }),
    ...(errorContains && { errorContains }),
    ...((parked === 'yes' || parked === 'no') && { parked: parked === 'yes' }),
  }
  return Object.keys(filter).length === 0 ? null : filter
}

/** An address has no empty values, so the jobs without a tenant have a parameter of their own. */
export function parametersOf(filter: Filter | null): Record<string, string | null> {
  const { tenant = null, idPrefix = null, errorContains = null, parked } = filter ?? {}
  return {
    tenant,
    anonymous: tenant === '' ? 'yes' : null,
    prefix: idPrefix,
    error: errorContains,
    parked: parked === undefined ? null : parked ? 'yes' : 'no',
  }
}

function wordsOf({ tenant, idPrefix, errorContains, parked }: Filter): string {
  return [
    parked !== undefined && (parked ? 'that are parked' : 'that are not parked'),
    tenant === '' ? 'that have no tenant' : tenant && `whose tenant is ${shortName(tenant)}`,
    idPrefix && `whose id begins with ${shortName(idPrefix)}`,
    errorContains && `whose error contains “${short(errorContains)}”`,
  ]
    .filter(Boolean)
    .join(' and ')
}

/** The search by id has only this part of the filter. */
export function TenantBox(): VNode {
  return (
    <div class="tools">
      <small>The id belongs to</small>
      <SearchBox label="Tenant" parameter="tenant" size={18} />
    </div>
  )
}

export function FilterBoxes({ state }: { state: Listed }): VNode {
  const filter = useFilter()
  const tenantLabel = filter?.tenant === '' ? 'Without a tenant' : 'Tenant'
  return (
    <div class="tools">
      <small>Filter</small>
      <SearchBox label={tenantLabel} parameter="tenant" size={18} />
      <SearchBox label="Id begins with" parameter="prefix" size={18} />
      <SearchBox label="Error contains" parameter="error" size={18} />
      {(state === 'delayed' || filter?.parked !== undefined) && (
        <select
          aria-label="Parked jobs"
          value={parametersOf(filter)['parked'] ?? ''}
          onChange={event => setParameters({ parked: event.currentTarget.value || null })}
        >
          <option value="">Parked or not</option>
          <option value="yes">Only parked</option>
          <option value="no">Not parked</option>
        </select>
      )}
      {filter !== null && (
        <button type="button" onClick={() => setParameters(parametersOf(null))}>
          Clear
        </button>
      )}
    </div>
  )
}

type Matching = { queue: Bytes; state: Listed; group: string; filter: Filter }

export function MatchingTools({ may, ...jobs }: Matching & Pick<JobQueue, 'may'>): VNode {
  const { state } = jobs
  return (
    <div class="tools">
      <ActionButton
        may={(state === 'dead' || state === 'delayed') && may.includes('retryMatchingJobs')}
        action={() => changeAll('retryMatchingJobs', jobs)}
      >
        Retry all that match
      </ActionButton>
      <ActionButton
        may={state !== 'schedules' && may.includes('removeMatchingJobs')}
        look="danger"
        action={() => changeAll('removeMatchingJobs', jobs)}
      >
        Remove all that match
      </ActionButton>
    </div>
  )
}

const CHANGES = {
  retryMatchingJobs: { verb: 'Retry', done: 'Retried', fate: 'go back to the waiting ones' },
  removeMatchingJobs: {
    verb: 'Remove',
    done: 'Removed',
    fate: 'are deleted, which cannot be undone',
  },
} as const

function changeAll(id: keyof typeof CHANGES, { queue, state, group, filter }: Matching): Action {
  const { verb, done, fate } = CHANGES[id]
  const inGroup = group === 'workers' ? '' : ` of the group ${shortName(group)}`
  const sparesParked =
    id === 'removeMatchingJobs' && state === 'delayed' && filter.parked === undefined
  const spared = sparesParked ? ' Parked jobs stay, from cluster version 17 on.' : ''
  async function* steps(): AsyncIterable<Step> {
    for (let after: string | null = ''; after !== null;) {
      const body = { state: state as Job['state'], filter }
      const step: Result<typeof id> = await call(
        id,
        { key: queue },
        { query: { group }, body: { ...body, after } },
      )
      yield 'removed' in step ? { count: step.removed } : { ...step, count: step.retried }
      after = step.next
    }
  }
  return {
    title: `${verb} the ${state} jobs that match`,
    says: `All ${state} jobs${inGroup} ${wordsOf(filter)} ${fate}. That includes those on other pages of the list.${spared} Keep this page open until it tells the result.`,
    verb: `${verb} them`,
    isDangerous: id === 'removeMatchingJobs',
    run: () => runSteps(done, steps()),
  }
}

/** How many jobs one step has changed, and how many it has left dead. */
export type Step = { readonly count: number; readonly superseded?: number | undefined }

/** Tells the progress of a change of many jobs. */
export async function runSteps(done: string, steps: AsyncIterable<Step>): Promise<string> {
  let [total, left] = [0, 0]
  try {
    for await (const { count, superseded = 0 } of steps) {
      left += superseded
      total += count
      showNotice(`${done} ${counted(total, 'job')} so far…`)
    }
  } catch (error) {
    if (total === 0) throw error
    const { status, message } = asRequestError(error)
    throw new RequestError(status, `it stopped after ${counted(total, 'job')}: ${message}`)
  }
  return `${done} ${counted(total, 'job')}.${supersededText(left)}`
}
