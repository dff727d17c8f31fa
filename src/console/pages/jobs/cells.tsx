// The journal of a job: its steps, sleeps, signals and children, and the dialog that sends it a signal.

import type { VNode } from 'preact'
import { SIGNAL_REFUSALS } from '../../../api/display.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Cell, Job } from '../../../api/schemas/jobs.ts'
import type { Action } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { Section, Tag, type Tone } from '../../parts/layout.tsx'
import { Name, Phrase } from '../../parts/name.tsx'
import { figure, Table } from '../../parts/table.tsx'
import { call } from '../../state/request.ts'
import { pathWith, queuePath } from '../../state/route.ts'
import { count, moment, size } from '../../text/format.ts'
import { parametersOf } from './filter.tsx'

const TONES: Readonly<Record<Cell['state'], Tone>> = {
  waiting: 'plain',
  done: 'ok',
  timeout: 'warning',
  failed: 'bad',
}
const UNFINISHED = ['running', 'waiting', 'delayed'] as const

type OfChildren = { children: NonNullable<Cell['children']>; tenant: string | null }

function Children({ children, tenant }: OfChildren): VNode {
  const { queue, idPrefix, done, failed } = children
  const filter = parametersOf({ idPrefix, tenant: tenant ?? '' })
  const link = (state: Job['state'], text: string): VNode => (
    <a href={`#/${pathWith(queuePath(queue), { state, ...filter })}`}>{text}</a>
  )
  return (
    <span>
      {link('done', `${count(done)} of ${count(children.count)} done`)}
      {failed > 0 && <>, {link('dead', `${count(failed)} failed`)}</>} in <Name of={queue} />
      {done + failed < children.count &&
        UNFINISHED.map(state => <span key={state}> · {link(state, state)}</span>)}
    </span>
  )
}

function contentOf({ children, value, valueBytes }: Cell, { tenant }: Job): VNode | null {
  if (children !== null) return <Children children={children} tenant={tenant} />
  if (value !== null) return <Phrase of={value} />
  return valueBytes === 0 ? null : <span class="dim">{size(valueBytes)}</span>
}

export function Cells({ job }: { job: Job }): VNode | null {
  if (job.cells.length === 0) return null
  const isMinor = true
  return (
    <Section title="Steps">
      <Table<Cell>
        rows={job.cells}
        keyOf={({ name }) => name}
        columns={[
          { title: 'Name', cell: ({ name }) => <Name of={name} /> },
          { title: 'Kind', isMinor, cell: ({ kind }) => kind },
          { title: 'State', cell: ({ state }) => <Tag tone={TONES[state]}>{state}</Tag> },
          { title: 'Value', kind: 'fill', cell: cell => contentOf(cell, job) },
          figure('Started', ({ startedAt }) => moment(startedAt), { isMinor }),
          figure('Due', ({ dueAt }) => moment(dueAt), { isMinor }),
          figure('Ended', ({ endedAt }) => moment(endedAt), { isMinor }),
        ]}
      />
    </Section>
  )
}

/** The search by id also takes the entry of a parent that has no `id`. */
export function ParentLink({ job: { parent, tenant } }: { job: Job }): VNode | null {
  if (parent === null) return null
  return (
    <>
      <Name of={parent.id} path={pathWith(queuePath(parent.queue), { match: parent.id, tenant })} />{' '}
      in <Name of={parent.queue} />
    </>
  )
}

function requireJson(text: string): void {
  try {
    JSON.parse(text)
  } catch {
    throw new Error('the value is not JSON, such as true or "yes"')
  }
}

export function signalAction(key: Bytes, job: Job, label: string): Action {
  const open = job.cells.find(({ kind, state }) => kind === 'signal' && state === 'waiting')
  return {
    title: `Signal ${label}`,
    says: 'The job gets this value when it waits for the signal. It keeps the first value, so this cannot be undone.',
    fields: (
      <>
        <Field name="name" label="Signal" value={open?.name ?? ''} isRequired />
        <Field name="value" label="Value" hint="JSON, of at most 1 MiB." value="true" isRequired />
      </>
    ),
    verb: 'Send',
    run: async answers => {
      const body = { name: answers.raw('name'), value: answers.text('value') }
      requireJson(body.value)
      const query = { by: 'entry' } as const
      const { outcome } = await call('signalJob', { key, job: job.entry }, { query, body })
      if (outcome === 'accepted') return 'The job has the signal.'
      throw new Error(SIGNAL_REFUSALS[outcome])
    },
  }
}
