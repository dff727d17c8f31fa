// The counts and settings of a queue, over all its streams.

import { isError } from '../../machine/command.ts'
import type { JobIds } from '../../machine/queue-monitor/job-ids.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { JOB_STATES, type JobState } from '../../machine/stream/jobs/format.ts'
import type { QueueSettings } from '../../machine/stream/jobs/queue-settings.ts'
import type { TenantSettings } from '../../machine/stream/tenants/limits.ts'
import type { Done, JobCommands } from './commands.ts'
import { failureAmong, inEach } from './fan-out.ts'
import type { Layout } from './layout.ts'
import type { Outage } from './outage.ts'
import { itemsOf, namedIn, numberIn, textIn } from './replies.ts'

type Figures = ReadonlyMap<string, Reply>
type Whole<T> = { readonly [Name in keyof T]-?: NonNullable<T[Name]> }
type Defaults = Whole<Omit<TenantSettings, 'pausedForMs' | 'reset'>>
/** Below cluster version 16 they are absent, because Configure would refuse a copy of the settings that has them. */
type Limits = { readonly maxRunning?: number; readonly tenants?: Defaults }
export type JobCounts = Readonly<Record<JobState | 'schedules', number>>

export type QueueDescription = {
  readonly counts: JobCounts
  /** Null: the cluster's version is below 16. */
  readonly ids: JobIds | null
  /** How many dead jobs each further group has. */
  readonly deadOfGroups: ReadonlyMap<string, number>
  /** Null: nobody has set the queue up. */
  readonly settings: (Whole<Omit<QueueSettings, keyof Limits>> & Limits) | null
  /** `error` is empty if the partition has answered. */
  readonly partitions: readonly { key: string; counts: JobCounts; error: string }[]
}

/** @param outage null: every stream must answer */
export function describe(
  commands: JobCommands,
  layout: Layout,
  outage: Outage | null,
  done: Done<QueueDescription>,
): void {
  const isPartial = outage !== null && layout.partitions > 0
  const ask = (key: string, end: Done<Reply>): void => {
    const words = ['XJOB', 'DESCRIBE', key]
    if (outage === null) commands.persist(words, end)
    else outage.read(key, words, end)
  }
  inEach<Reply>(layout, ask, replies => {
    const all = replies.map(namedIn)
    const managed = all.find(each => numberIn(each.get('managed')) === 1)
    const partitions = replies.slice(0, layout.partitions).map((reply, i) => ({
      key: layout.keys[i] as string,
      counts: countsIn(all.slice(i, i + 1)),
      error: isError(reply) ? reply.text : '',
    }))
    const failure = isPartial && !replies.every(isError) ? null : failureAmong(layout, replies)
    const settings = managed === undefined ? null : settingsIn(managed)
    done(
      failure ?? {
        counts: countsIn(all),
        ids: idsIn(all),
        deadOfGroups: deadOfGroupsIn(all),
        settings,
        partitions,
      },
    )
  })
}

function sumIn(all: readonly Figures[], name: string): number {
  return all.reduce((n, each) => n + numberIn(each.get(name)), 0)
}

function countsIn(all: readonly Figures[]): JobCounts {
  const byState = Object.fromEntries(JOB_STATES.map(state => [state, sumIn(all, state)]))
  return { ...(byState as Record<JobState, number>), schedules: sumIn(all, 'recurring') }
}

function idsIn(all: readonly Figures[]): JobIds | null {
  if (!all.some(each => each.has('ids'))) return null
  return {
    count: sumIn(all, 'ids') + sumIn(all, 'id-strings'),
    memoryBytes: sumIn(all, 'ids-memory') + sumIn(all, 'id-strings-memory'),
    diskBytes: sumIn(all, 'ids-disk'),
    strings: sumIn(all, 'id-strings'),
  }
}

/** Below cluster version 15 no stream tells. */
function deadOfGroupsIn(all: readonly Figures[]): Map<string, number> {
  const dead = new Map<string, number>()
  for (const figures of all)
    for (const [i, count] of itemsOf(figures.get('dead-of-groups')).entries()) {
      const group = textIn(itemsOf(figures.get('groups'))[i])
      dead.set(group, (dead.get(group) ?? 0) + numberIn(count))
    }
  return dead
}

function settingsIn(figures: Figures): QueueDescription['settings'] {
  const number = (name: string): number => numberIn(figures.get(name))
  return {
    ...(figures.has('maxinflight') && {
      maxRunning: number('maxinflight'),
      tenants: {
        ...{ concurrency: 0, rate: [0, 0], weight: 1, paused: false },
        ...JSON.parse(textIn(figures.get('tenant-defaults')) || '{}'),
      },
    }),
    leaseMs: number('lease'),
    maxDeliveries: number('maxdeliveries'),
    backoffMs: [number('backoff-min'), number('backoff-max')],
    rate: [number('rate-count'), number('rate-ms')],
    keepFinished: number('maxlen'),
    timeoutMs: number('timeout'),
    paused: number('paused') === 1,
    retentionMs: Math.max(0, number('maxage')),
    groups: itemsOf(figures.get('groups')).map(textIn),
  }
}
