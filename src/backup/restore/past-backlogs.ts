// Decides what becomes of a tenant's backlog. It follows its queue, or else fills a gap that the live queue knows of.
//
// This only foresees what the shard decides (machine/load/backlogs.ts).

import { backlogGaps, streamFacts } from '../../load/target.ts'
import { planBacklogJoin } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { compareIds } from '../../machine/stream/stream-id.ts'
import { gapsFor, jobsIn } from '../../machine/stream/tenants/joining.ts'
import { backlogKeyOf, backlogNameOf } from '../../machine/stream/tenants/names.ts'
import { inOrder } from '../store/in-order.ts'
import type { PastKey } from './past-keys.ts'
import type { Conflict, Placed, Target } from './placed.ts'

const NO_COPY =
  "its new name cannot hold these jobs. Give --rename one such as '{%k}:old', and name the queue in --keys"
const NO_QUEUE =
  'its queue had been deleted at that time, and the live one lacks none of its own jobs. To get these back, restore the queue from before its deletion'

/** A backlog has what has become of its queue, if that is restored too. */
export type WithQueue = PastKey & { readonly placedQueue?: Placed | undefined }
type Verdict = Pick<Placed, 'fate'> & Partial<Placed>

/** Like `inOrder`. Each queue must come before its backlogs. */
export function placeAll(
  keys: Iterable<PastKey>,
  width: number,
  place: (key: WithQueue) => Promise<Placed>,
): AsyncIterable<Placed> {
  const queues = new Map<string, Promise<Placed>>()
  return inOrder(keys, width, async key => {
    const { database, record, backlog } = key
    if (backlog !== undefined)
      return place({ ...key, placedQueue: await queues.get(`${database} ${backlog.queue}`) })
    const placed = place(key)
    if (record.value instanceof Stream && record.value.queue?.tenants)
      queues.set(`${database} ${record.key}`, placed)
    return placed
  })
}

/** @param renamed the name that --rename gives it apart from its queue @returns null: the usual rules apply */
export async function judgeBacklog(
  { database, record, backlog, placedQueue: queue }: WithQueue,
  target: Target,
  conflict: Conflict,
  renamed: string,
): Promise<Verdict | null> {
  if (backlog === undefined) return null
  const old = record.value as Stream
  const executor = await target.database(database)
  const omitted = (why: string): Verdict => ({
    fate: 'omitted',
    omission: { database, name: record.key, why },
  })
  const judge = async (name: string, follows: boolean): Promise<Verdict | null> => {
    const live = await streamFacts(executor, target, database, name)
    const fate = name === record.key ? 'restored' : 'renamed'
    if (follows) {
      const hasAll =
        live !== null && queue?.fate !== 'replaced' && compareIds(live.firstId, old.firstId()) === 0
      if (hasAll || old.length === 0) return { fate: 'kept', name }
      return { fate, name, entries: queue?.fate === 'merged' ? old.length : 0 }
    }
    const gaps = await backlogGaps(executor, target, database, name)
    const open = gapsFor(gaps ?? [], old, conflict === 'merge')
    const gap = open.at(-1)
    if (gap === undefined) return gaps === null ? null : { fate: 'kept', name }
    const plan = live && planBacklogJoin(live, jobsIn(old, gap))
    if (plan !== null && 'why' in plan) return omitted(plan.why)
    const entries = open.reduce((sum, each) => sum + jobsIn(old, each).length, 0)
    if (!open.some(({ isTrim }) => isTrim)) return { fate, name, entries }
    return { fate: 'merged', name, entries, isTrimmed: true }
  }
  if (queue?.omission !== undefined) return { fate: 'omitted', omission: queue.omission }
  const follows = queue !== undefined && queue.fate !== 'kept' && queue.isTrimmed !== true
  if (queue !== undefined && queue.name !== backlog.queue) {
    // An earlier attempt may have restored the queue under its own name.
    const own = await judge(record.key, false)
    if (own !== null && own.fate !== 'kept') return own
    const name = backlogKeyOf(queue.name, backlog.tenant)
    return name === null
      ? omitted(NO_COPY)
      : ((await judge(name, follows)) ?? { fate: 'kept', name })
  }
  const verdict = await judge(record.key, follows)
  if (queue !== undefined || (verdict !== null && verdict.fate !== 'kept')) return verdict
  if (typeof conflict === 'string')
    return verdict && { ...verdict, warning: backlog.hasQueue ? undefined : NO_QUEUE }
  // A copy with the name of another backlog would feed that queue.
  if (backlogNameOf(renamed) !== null) return omitted(NO_COPY)
  const isFree = (await streamFacts(executor, target, database, renamed)) === null
  return verdict && { fate: isFree ? 'renamed' : 'kept', name: renamed }
}
