// The tenants of a queue with their counts and limits, and the forms that change the limits.

import type { VNode } from 'preact'
import { age } from '../../../api/display.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { JobQueue, TenantStatus } from '../../../api/schemas/jobs.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { type Answers, Field } from '../../parts/field.tsx'
import { Empty, Loaded, Section, Tag } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { Pager, usePaging } from '../../parts/pager.tsx'
import { Amount } from '../../parts/state.tsx'
import { type Column, figure, Table } from '../../parts/table.tsx'
import { call } from '../../state/request.ts'
import { useResource } from '../../state/resource.ts'
import { pathWith, route } from '../../state/route.ts'
import { useStore } from '../../state/store.ts'
import { shortName } from '../../text/bytes.ts'
import { count, exactDuration } from '../../text/format.ts'
import { parametersOf } from './filter.tsx'

const PAGE_SIZE = 15
const EVERY_MS = 5_000
const NO_LIMIT = 'no limit'

type Limits = NonNullable<NonNullable<JobQueue['settings']>['tenants']>
type Props = { queue: Bytes; of: JobQueue }

const NO_LIMITS: Limits = { concurrency: 0, rate: null, weight: 1, paused: false }

const rateText = ({ rate }: Limits): string | null =>
  rate && `${count(rate.count)} per ${exactDuration(rate.perMs)}`

const wordsOf = (name: string): string =>
  name === '' ? 'the jobs without a tenant' : `the tenant ${shortName(name)}`

function defaultsText(limits: Limits): string {
  const parts = [
    limits.paused && 'paused',
    limits.concurrency > 0 && `${count(limits.concurrency)} at once`,
    rateText(limits),
    limits.weight !== 1 && `weight ${count(limits.weight)}`,
  ].filter(Boolean)
  return parts.length === 0 ? '' : `by default ${parts.join(', ')}`
}

/** A queue that has neither tenants nor limits for them has no such section. */
export function Tenants({ queue, of }: Props): VNode | null {
  const paging = usePaging()
  const query = { count: PAGE_SIZE, ...(paging.cursor !== null && { after: paging.cursor }) }
  const page = useResource('listTenants', { key: queue }, { query, everyMs: EVERY_MS })
  const { path } = useStore(route)
  const note = defaultsText(of.settings?.tenants ?? NO_LIMITS)
  const hasTenants = page.data?.tenants.some(({ name, settings }) => name !== '' || settings.paused)
  if (!hasTenants && paging.page === 0 && note === '') return null
  return (
    <Section title="Tenants" note={note}>
      <Loaded of={page}>
        {({ tenants, next, incomplete }) => (
          <>
            {incomplete && (
              <p class="note warning">Still counting: counts may be wrong, and tenants missing.</p>
            )}
            <Table<TenantStatus>
              rows={tenants}
              keyOf={({ name }) => name}
              empty={<Empty title="No tenant has jobs or limits of its own" />}
              columns={columnsOf({ queue, of }, path)}
            />
            <Pager paging={paging} next={next} />
          </>
        )}
      </Loaded>
    </Section>
  )
}

function columnsOf({ queue, of }: Props, path: string): Column<TenantStatus>[] {
  const isMinor = true
  const may = of.may.includes('configureTenant')
  // Each count leads to its jobs.
  const amount = (title: string, state: 'waiting' | 'running' | 'dead'): Column<TenantStatus> =>
    figure(title, each => (
      <a
        href={`#/${pathWith(path, { state, group: 'workers', ...parametersOf({ tenant: each.name }) })}`}
        aria-label={`${count(each[state])} ${state} of ${wordsOf(each.name)}`}
      >
        <Amount of={each[state]} tone={state === 'dead' && 'bad'} />
      </a>
    ))
  return [
    {
      title: 'Tenant',
      kind: 'fill',
      cell: ({ name }) => (name === '' ? <i class="dim">without a tenant</i> : <Name of={name} />),
    },
    {
      title: 'State',
      cell: ({ settings: { paused, pausedForMs } }) =>
        paused && <Tag tone="warning">paused{pausedForMs ? ` for ${age(pausedForMs)}` : ''}</Tag>,
    },
    amount('Waiting', 'waiting'),
    amount('Running', 'running'),
    amount('Dead', 'dead'),
    figure('Oldest wait', ({ oldestWaitMs }) => age(oldestWaitMs), { isMinor }),
    figure('Concurrency', ({ settings }) => count(settings.concurrency || null), { isMinor }),
    figure('Rate', ({ settings }) => rateText(settings) ?? count(null), { isMinor }),
    figure('Weight', ({ settings }) => count(settings.weight), { isMinor }),
    {
      title: 'Actions',
      kind: 'tools',
      cell: each => (
        <>
          <ActionButton may={may} look="quiet" action={() => togglePause(queue, each)}>
            {each.settings.paused ? 'Resume' : 'Pause'}
          </ActionButton>
          <ActionButton may={may} look="quiet" action={() => setOwnLimits(queue, each)}>
            Limits
          </ActionButton>
        </>
      ),
    },
  ]
}

function togglePause(key: Bytes, { name: tenant, settings }: TenantStatus): Action {
  const paused = !settings.paused
  const [verb, done] = paused ? ['Pause', 'Paused'] : ['Resume', 'Resumed']
  return {
    title: `${verb} ${wordsOf(tenant)}`,
    says: paused
      ? 'No group begins any of these jobs, but running ones can finish. Other tenants go on.'
      : 'Workers receive these jobs again.',
    fields: paused && (
      <Field name="time" label="For" placeholder="until it is resumed" hint="Such as 10 min." />
    ),
    verb,
    isDangerous: paused,
    run: async answers => {
      const pausedForMs = answers.duration('time')
      const body = { tenant, ...(pausedForMs > 0 ? { pausedForMs } : { paused }) }
      await call('configureTenant', { key }, { body })
      return `${done} ${wordsOf(tenant)}.`
    },
  }
}

function LimitFields({ of: { concurrency, rate, weight } }: { of: Limits }): VNode {
  return (
    <>
      <Field
        name="concurrency"
        label="Concurrency"
        value={concurrency || ''}
        placeholder={NO_LIMIT}
        hint="How many jobs of a tenant run at once."
      />
      <Field
        name="rate"
        label="Rate"
        value={rate?.count ?? ''}
        placeholder={NO_LIMIT}
        hint="How many jobs of a tenant begin in each period."
      />
      <Field name="period" label="Period" value={exactDuration(rate?.perMs ?? 1_000)} />
      <Field
        name="weight"
        label="Weight"
        value={weight}
        hint="A tenant's share of the workers beside other busy tenants, from 1 to 1,000."
        isRequired
      />
    </>
  )
}

/** Only the limits that the user has changed, so that a tenant keeps following the other defaults. */
function changesOf(answers: Answers, before: Limits): Partial<Limits> {
  const [concurrency, weight] = [answers.whole('concurrency'), answers.whole('weight')]
  const starts = answers.whole('rate')
  const rate = starts === 0 ? null : { count: starts, perMs: answers.duration('period') }
  const isSameRate = rate?.count === before.rate?.count && rate?.perMs === before.rate?.perMs
  return {
    ...(concurrency !== before.concurrency && { concurrency }),
    ...(!isSameRate && { rate }),
    ...(weight !== before.weight && { weight }),
  }
}

const SOURCES = [
  ['', 'Use the limits above'],
  ['reset', "Use the queue's defaults, also for the pause"],
] as const

function setOwnLimits(key: Bytes, { name: tenant, settings }: TenantStatus): Action {
  return {
    title: `Limits of ${wordsOf(tenant)}`,
    says: "A limit that you change here replaces the queue's default for this tenant.",
    fields: (
      <>
        <LimitFields of={settings} />
        <Field name="source" label="From now on" options={SOURCES} />
      </>
    ),
    verb: 'Save',
    run: async answers => {
      const changes = answers.raw('source') ? { reset: true } : changesOf(answers, settings)
      await call('configureTenant', { key }, { body: { tenant, ...changes } })
      return 'Limits saved.'
    },
  }
}

const PAUSES = [
  ['', 'run'],
  ['paused', 'are paused'],
] as const

export function setQueueLimits(key: Bytes, { settings, partitions }: JobQueue): Action {
  const { maxRunning: before = 0, tenants: defaults = NO_LIMITS } = settings ?? {}
  return {
    title: `Limits of ${shortName(key)}`,
    says: 'The limits of tenants apply to each one that has none of its own. Jobs without a tenant count as one tenant.',
    fields: (
      <>
        {partitions.length === 0 && (
          <Field
            name="running"
            label="Max running"
            value={before || ''}
            placeholder={NO_LIMIT}
            hint="How many jobs all workers together run at once."
          />
        )}
        <LimitFields of={defaults} />
        <Field
          name="pause"
          label="By default, tenants"
          value={defaults.paused ? 'paused' : ''}
          options={PAUSES}
        />
      </>
    ),
    verb: 'Save',
    run: async answers => {
      const [maxRunning, paused] = [answers.whole('running'), answers.raw('pause') !== '']
      const tenants = {
        ...changesOf(answers, defaults),
        ...(paused !== defaults.paused && { paused }),
      }
      const body = {
        ...(maxRunning !== before && { maxRunning }),
        ...(Object.keys(tenants).length > 0 && { tenants }),
      }
      await call('configureJobQueue', { key }, { body })
      return 'Limits saved.'
    },
  }
}
