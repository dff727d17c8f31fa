// A page of a queue's tenants, over all its streams.

import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { cursorAfter } from '../../machine/stream/jobs/list-cursor.ts'
import { type Done, type JobCommands, onSuccess } from './commands.ts'
import { inAll } from './fan-out.ts'
import { groupWords } from './filters.ts'
import type { Layout } from './layout.ts'
import { PAGE_JOBS_DEFAULT } from './paging.ts'
import { bytesIn, itemsOf, namedIn, numberIn, textIn } from './replies.ts'

/** Each command counts some more entries. A call repeats it for at most this time. */
export const COUNTING_MS: Ms = 5_000

export type TenantsRequest = {
  readonly pageSize?: number | undefined
  readonly pageToken?: string | undefined
  readonly group?: string | undefined
}

/** See `TenantStatus` in job.proto. */
export type TenantStatus = Readonly<Record<'waiting' | 'running' | 'dead', number>> & {
  readonly name: string
  readonly oldestWaitMs: Ms | null
  readonly settings: {
    readonly concurrency: number
    readonly rate: readonly [count: number, perMs: Ms]
    readonly weight: number
    readonly paused: boolean
    /** 0: its pause has no end, or it has none. */
    readonly pausedForMs: Ms
  }
}

export type TenantList = {
  readonly tenants: readonly TenantStatus[]
  readonly nextPageToken: string
  readonly incomplete: boolean
}

type Figures = ReadonlyMap<string, Reply>

export function listTenants(
  commands: JobCommands,
  layout: Layout,
  { pageSize, pageToken, group }: TenantsRequest,
  done: Done<TenantList>,
): void {
  const { clock } = commands.ports
  const size = pageSize || PAGE_JOBS_DEFAULT
  const until = clock.monotonic() + COUNTING_MS
  const ask = (key: string, end: Done<Reply>): void =>
    commands.persist(
      ['XJOB', 'TENANTS', key, pageToken || '0', String(size), ...groupWords(group)],
      reply =>
        isError(reply) || isComplete(reply) || clock.monotonic() >= until
          ? end(reply)
          : ask(key, end),
    )
  inAll(
    layout,
    ask,
    onSuccess(done, pages => done(merged(pages, size))),
  )
}

function isComplete(page: Reply): boolean {
  return numberIn(itemsOf(page)[2]) === 1
}

/** Only the jobs without a tenant are in several streams. */
function merged(pages: readonly Reply[], size: number): TenantList {
  const all = pages.flatMap(page => itemsOf(itemsOf(page)[1]).map(namedIn))
  const byName = Map.groupBy(all, figures => bytesIn(figures.get('name')).latin1Slice())
  const names = [...byName.keys()].sort().slice(0, size)
  const hasMore = byName.size > size || pages.some(page => textIn(itemsOf(page)[0]) !== '0')
  return {
    tenants: names.map(name => statusOf(byName.get(name) as Figures[])),
    nextPageToken: hasMore ? cursorAfter(names.at(-1) as string) : '',
    incomplete: !pages.every(isComplete),
  }
}

function statusOf(parts: readonly Figures[]): TenantStatus {
  const all = (name: string): number[] => parts.map(figures => numberIn(figures.get(name)))
  const sum = (name: string): number => all(name).reduce((a, b) => a + b)
  const first = (name: string): number => numberIn(parts[0]?.get(name))
  const oldest = all('oldest-wait').reduce((a, b) => Math.max(a, b))
  return {
    name: textIn(parts[0]?.get('name')),
    waiting: sum('waiting'),
    running: sum('running'),
    dead: sum('dead'),
    oldestWaitMs: oldest < 0 ? null : oldest,
    settings: {
      concurrency: first('concurrency'),
      rate: [first('rate-count'), first('rate-ms')],
      weight: first('weight'),
      paused: first('paused') === 1,
      pausedForMs: first('paused-ms'),
    },
  }
}
