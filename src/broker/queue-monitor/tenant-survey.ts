// One pass over the tenants of a group. It tells the jobs that wait for a worker from those that wait for a limit.
//
// A tenant is *limited* while its pause, its rate or its concurrency lets it start no job.

import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { nextTokenAt, tokensAt } from '../../machine/stream/delivery/delivery-rate.ts'
import type { Group } from '../../machine/stream/groups/group.ts'
import { journalsIn, oldestIn } from '../../machine/stream/journal/ages.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { compareIds } from '../../machine/stream/stream-id.ts'
import { backlogIn, unskippedIn } from '../../machine/stream/tenants/backlogs.ts'
import { NO_LIMITS, type TenantLimits } from '../../machine/stream/tenants/limits.ts'
import { backlogIdOf } from '../../machine/stream/tenants/names.ts'
import type { QueueTenants } from '../../machine/stream/tenants/queue-tenants.ts'
import type { Tenant } from '../../machine/stream/tenants/tenant.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { NEVER } from './survey.ts'

const TENANT_UNITS = 8

/** Times are Unix ms. */
export class TenantSurvey {
  /** The tenants that have jobs, and the paused ones among them. */
  count = 0
  paused = 0
  /** The jobs in the queue's backlogs. */
  backlogJobs = 0
  /** The undelivered jobs of limited tenants, wherever they are. */
  limitedJobs = 0
  /** Those, and the jobs of other tenants beyond what their limits let them start at once. */
  excessJobs = 0
  /** The entries that the group has not come to, as far as their tenants are known. Removals leave both too high. */
  limitedUnread = 0
  openUnread = 0
  /** When the oldest job that has passed through a backlog, or is in one, was added. */
  oldestAt: Ms = NEVER
  /** Since when a job of a tenant that is not limited waits in its line or backlog. */
  openSince: Ms = NEVER
  /** When time alone frees the next tenant. */
  opensAt: Ms = NEVER

  /** How many of the group's `unread` entries belong to no limited tenant. */
  openAmong(unread: number): number {
    return Math.min(unread, Math.max(unread - this.limitedUnread, this.openUnread))
  }
}

type Queue = { readonly key: string; readonly stream: Stream }
type Context = { readonly keyspace: Keyspace; readonly now: Ms; readonly slicer: ReportSlicer }

/** From when on the limits of a tenant in a group let it start a job. */
function limitedUntil({ limits, debt, running }: Tenant): Ms {
  const isFull = limits.concurrency > 0 && running >= limits.concurrency
  return isFull ? NEVER : Math.max(limits.pausedUntil, nextTokenAt(debt, limits))
}

/** At most so many jobs of a tenant can start at once. */
function roomOf({ concurrency, rateCount }: TenantLimits, running: number): number {
  return Math.min(concurrency === 0 ? NEVER : concurrency - running, rateCount || NEVER)
}

/** A busy tenant is below its limit for a moment after each job, which must not make its group behind. */
function isNearLimit({ limits, debt, running }: Tenant, now: Ms): boolean {
  const { concurrency, rateCount } = limits
  return (
    (concurrency > 0 && 2 * running >= concurrency) || 2 * tokensAt(debt, limits, now) <= rateCount
  )
}

/** A refill gives a job a new ID, and its age counts from the one before. */
function firstAddedAt(stream: Stream, group: Group, now: Ms): Ms {
  const journals = journalsIn({ stream, group })
  const id = journals
    ? oldestIn({ stream, group }, journals, now).id
    : (group.management?.lanes?.firstId() ?? null)
  const entry = id && stream.orElse(() => stream.get(id), null)
  return Number((entry && backlogIdOf(entry))?.ms ?? NEVER)
}

export function* surveyTenants(
  { key, stream }: Queue,
  group: Group,
  tenants: QueueTenants | null,
  { keyspace, now, slicer }: Context,
): Sliced<TenantSurvey> {
  const survey = new TenantSurvey()
  const { turns } = group
  // Only the group that is furthest ahead knows whose its next entries are.
  const unread = tenants && compareIds(group.lastId, tenants.frontier) >= 0 ? tenants.unread : null
  const backlogs = keyspace.table.backlogs.of(key)
  const names = new Set([...backlogs.keys(), ...(tenants?.unread.keys() ?? [])])
  survey.oldestAt = firstAddedAt(stream, group, now)

  const note = (name: string, tenant: Tenant | undefined): void => {
    const backlog = backlogIn(keyspace, key, name)
    const [stored, next] = [unskippedIn(backlog, group), unread?.get(name) ?? 0]
    const storedAt = stored === 0 ? NEVER : Number(backlog?.firstId().ms)
    // A group that takes no turns ignores the limits.
    const limits = (turns && (tenant?.limits ?? tenants?.limitsOf(name))) ?? NO_LIMITS
    const { pausedUntil } = limits
    const until = tenant === undefined ? pausedUntil : limitedUntil(tenant)
    survey.count += 1
    survey.paused += Number(pausedUntil > now)
    survey.backlogJobs += stored
    survey.oldestAt = Math.min(survey.oldestAt, storedAt)
    const passed = tenant ? Math.max(0, tenant.rowCount - tenant.running - tenant.retryCount) : 0
    const jobs = stored + next + passed
    survey.excessJobs += Math.max(
      0,
      jobs - (until > now ? 0 : roomOf(limits, tenant?.running ?? 0)),
    )
    if (until > now) {
      survey.limitedJobs += jobs
      survey.limitedUnread += next
      survey.opensAt = Math.min(survey.opensAt, until)
      return
    }
    survey.openUnread += next
    if (tenant !== undefined && isNearLimit(tenant, now)) return
    tenant?.line.first()
    const linedAt = tenant?.line.valid ? Number(tenant.line.id().ms) : NEVER
    // Jobs that wait for their ordering keys or their retries may fill the window, and more workers would not help.
    const isStalled = linedAt === NEVER && tenant !== undefined && tenant.rowCount > tenant.running
    if (!isStalled) survey.openSince = Math.min(survey.openSince, linedAt, storedAt)
  }

  // Tenants that come meanwhile must not keep the pass from ending.
  for (const tenant of [...(turns?.tenants() ?? [])]) {
    if (names.delete(tenant.name) || !tenant.isEmpty) note(tenant.name, tenant)
    if (slicer.spend(TENANT_UNITS)) yield
  }
  for (const name of names) {
    note(name, undefined)
    if (slicer.spend(TENANT_UNITS)) yield
  }
  return survey
}
