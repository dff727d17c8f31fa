// What a user can do to a partitioned queue as a whole.

import type { VNode } from 'preact'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Stream } from '../../../api/schemas/streams.ts'
import { type Action, ActionButton, confirmedName } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { asRequestError, call, RequestError } from '../../state/request.ts'
import { go, streamPath } from '../../state/route.ts'
import { shortName, visible } from '../../text/bytes.ts'
import { counted, exactDuration, moment, parsePosition } from '../../text/format.ts'

const TIME_FORMS = '0 for the beginning, a time such as 14:30, or an age such as 5 min'
const IF_KNOWN = [
  ['', 'Add nothing'],
  ['unique', 'Add the job if the earlier one has ended'],
  ['replace', 'Replace a delayed job, or else add the job'],
] as const

export function QueueTools({ stream }: { stream: Stream }): VNode {
  const { may, key } = stream
  const mayConfigure = may.includes('configureJobQueue')
  return (
    <>
      <ActionButton may={may.includes('addJobs')} action={() => addJob(key)}>
        Add a job
      </ActionButton>
      <ActionButton
        may={mayConfigure && may.includes('setPosition')}
        action={() => addGroup(stream)}
      >
        Add a group
      </ActionButton>
      <ActionButton may={mayConfigure} action={() => setRetention(stream)}>
        Retention
      </ActionButton>
      <ActionButton
        may={may.includes('deleteJobQueue')}
        look="danger"
        action={() => deleteQueue(stream)}
      >
        Delete
      </ActionButton>
    </>
  )
}

function Retention({ ms = 0 }: { ms?: number }): VNode {
  return (
    <Field
      name="retention"
      label="Retention"
      value={ms ? exactDuration(ms) : ''}
      placeholder="none"
      hint="How long finished jobs stay for a replay, such as 7 d."
    />
  )
}

/** Configuring a queue that exists would change it. */
async function exists(key: Bytes): Promise<boolean> {
  try {
    await call('getStream', { key })
    return true
  } catch (error) {
    // The call that creates the queue reports any other cause itself.
    if (asRequestError(error).isPassing) throw error
    return false
  }
}

export function createQueue(): Action {
  return {
    title: 'Create a partitioned queue',
    says: 'Its jobs are spread over the shards. Those with the same order stay in one partition.',
    fields: (
      <>
        <Field name="key" label="Name" isRequired />
        <Field
          name="partitions"
          label="Partitions"
          value={16}
          hint="The count cannot change later."
          isRequired
        />
        <Field
          name="groups"
          label="Additional groups"
          hint="Separated by commas. Each gets every job."
        />
        <Retention />
      </>
    ),
    verb: 'Create',
    run: async answers => {
      const key = answers.raw('key').toWellFormed()
      const groups = answers
        .text('groups')
        .split(/\s*,\s*/)
        .filter(Boolean)
      const retentionMs = answers.duration('retention')
      const body = {
        partitions: answers.whole('partitions'),
        groups,
        ...(retentionMs > 0 && { retentionMs }),
      }
      if (await exists(key)) throw new RequestError(409, `the queue ${shortName(key)} exists`)
      await call('configureJobQueue', { key }, { body })
      go(streamPath(key))
      return `The queue ${shortName(key)} is ready.`
    },
  }
}

export function addJob(key: Bytes): Action {
  return {
    title: `Add a job to ${shortName(key)}`,
    says: 'Every group of the queue receives it.',
    fields: (
      <>
        <Field name="data" label="Data" placeholder='{"to": "ann"}' hint="JSON." isRequired />
        <Field name="tenant" label="Tenant" hint="Tenants take turns, and each has its own ids." />
        <Field name="order" label="Order" hint="Jobs with the same value run one at a time." />
        <Field
          name="job"
          label="Id"
          hint="A job with an id that the queue remembers is not added again."
        />
        <Field name="taken" label="If the id is known" options={IF_KNOWN} />
        <Field name="delay" label="Delay" hint="Such as 30 s or 5 min." />
      </>
    ),
    verb: 'Add',
    run: async answers => {
      const job = {
        data: answers.text('data'),
        tenant: answers.raw('tenant') || undefined,
        order: answers.raw('order') || undefined,
        id: answers.raw('job') || undefined,
        delayMs: answers.duration('delay') || undefined,
        unique: answers.raw('taken') === 'unique' ? ('unfinished' as const) : undefined,
        replace: answers.raw('taken') === 'replace' || undefined,
      }
      const [added] = (await call('addJobs', { key }, { body: { jobs: [job] } })).jobs
      if (added?.duplicate) return 'Not added: the queue remembers this id.'
      const entry = visible(added?.entry ?? '')
      return added?.replaced
        ? `Replaced the delayed job, which is now ${entry}.`
        : `Added the job ${entry}.`
    },
  }
}

function addGroup({ key, groups }: Stream): Action {
  return {
    title: `Add a group to ${shortName(key)}`,
    says: 'It gets the kept jobs from a time on, and all new ones. They stay until it has finished them.',
    fields: (
      <>
        <Field name="group" label="Name" isRequired />
        <Field name="from" label="From" value={0} hint={`Type ${TIME_FORMS}.`} isRequired />
      </>
    ),
    verb: 'Add',
    run: async answers => {
      const group = answers.raw('group').toWellFormed()
      if (groups.some(each => each.group === group))
        throw new Error('this group exists: seek it on its own page')
      const position = parsePosition(answers.text('from'))
      if (position === null || position.includes('-')) throw new Error(`type ${TIME_FORMS}`)
      const time = Number(position)
      await call('setPosition', { key, group }, { body: { time } })
      return `The group ${shortName(group)} begins at ${time === 0 ? 'the oldest job' : moment(time)}.`
    },
  }
}

function setRetention({ key, settings }: Stream): Action {
  return {
    title: `Retention of ${shortName(key)}`,
    says: 'Older jobs are deleted once all groups have finished them. It replaces a limit by number.',
    fields: <Retention ms={settings?.maxAgeMs ?? 0} />,
    verb: 'Save',
    isDangerous: true,
    run: async answers => {
      await call(
        'configureJobQueue',
        { key },
        { body: { retentionMs: answers.duration('retention') } },
      )
      return 'Retention saved.'
    },
  }
}

export function setPaused(key: Bytes, paused: boolean): Action {
  const verb = paused ? 'Pause' : 'Resume'
  return {
    title: `${verb} ${shortName(key)}`,
    says: paused
      ? 'Its workers receive no more jobs, but can finish the ones they have. Additional groups go on.'
      : 'Its workers receive jobs again.',
    verb,
    isDangerous: paused,
    run: async () => {
      await call('configureJobQueue', { key }, { body: { paused } })
      return paused ? 'The queue is paused.' : 'The queue is resumed.'
    },
  }
}

function deleteQueue({ key, length, partitions = 0 }: Stream): Action {
  return {
    title: `Delete the queue ${shortName(key)}`,
    says: `This deletes its ${counted(partitions, 'partition')} with ${counted(length, 'job')}, and its groups, delayed jobs, dead jobs, results and ids. It cannot be undone.`,
    verb: 'Delete the queue',
    isDangerous: true,
    name: confirmedName(key),
    run: async () => {
      await call('deleteJobQueue', { key })
      go('streams')
      return `Deleted the queue ${shortName(key)}.`
    },
  }
}
