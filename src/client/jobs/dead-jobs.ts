// Reads and redrives the dead letters of a queue, over all its partitions.

import { NAMESAKES_LEVEL, SHARED_QUEUES_LEVEL } from '../../base/level.ts'
import { entryIn, splitEntry } from '../../base/partitions.ts'
import { JobServiceService as service } from '../../gen/slotcast/v1/job_service.ts'
import { checkWhole } from '../arguments.ts'
import { Entry } from '../entry.ts'
import { ReplyError, UsageError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'
import type { DeadLetter } from '../typed/dead-letter.ts'
import type { Groups } from '../typed/groups.ts'
import type { ClusterVersion } from './cluster-version.ts'
import type { JobStory } from './failure.ts'
import { GROUP } from './job.ts'
import type { JobCalls } from './job-calls.ts'
import { isWrongType, type Locator } from './locator.ts'

const PAGE_LETTERS = 100
const REDRIVE_COUNT_MAX = 1_000
const MISSING = ['NOGROUP', 'NO_SUCH_KEY', 'NO_SUCH_STREAM']

/**
 * The options of a call that concerns one group of a queue's workers.
 *
 * @interface
 */
export type GroupOptions = CallOptions & {
  /** The group of workers that the call concerns (docs/topics.md). The default is `workers`. */
  readonly group?: string
}
/**
 * The options of {@link Queue.deadLetters}.
 *
 * @interface
 */
export type DeadLetterOptions = GroupOptions & {
  /** The most dead jobs that are returned. The default is 100. */
  readonly count?: number
  /** To get the next page, pass the `id` of the last dead job of the previous one. */
  readonly after?: string
}
/**
 * The options of {@link Queue.redrive}.
 *
 * @interface
 */
export type RedriveOptions = GroupOptions & {
  /** The most dead jobs that are retried. By default, the call retries all that are dead now. */
  readonly count?: number
}

type Page = { readonly count: number; readonly superseded: number; readonly nextPageToken: string }

type Host = {
  readonly client: Executor & { readonly groups: Groups }
  readonly calls: JobCalls
  readonly locator: Locator
  readonly version: ClusterVersion
}

export async function deadLettersOf(
  host: Host,
  queue: string,
  { group = GROUP, count = PAGE_LETTERS, after, ...call }: DeadLetterOptions,
): Promise<(DeadLetter & JobStory)[]> {
  const from = splitEntry(after ?? '0-0')
  const all: (DeadLetter & JobStory)[] = []
  await inEachStream(host, queue, group, call, async (key, index, streams) => {
    if (index !== null && after !== undefined && (from.index ?? streams) >= streams)
      throw new UsageError(
        'after must be the id that deadLetters has returned for a dead job, which ends with @ and its partition',
      )
    if (index !== null && index < (from.index ?? 0)) return
    const start = index === null ? after : index === from.index ? from.entry : undefined
    const page = { ...call, count, after: start ?? '0-0' }
    while (all.length < count) {
      const letters = await host.client.groups.deadLetters(key, group, page)
      // Other queues and groups may share the stream.
      for (const letter of letters.filter(each => each.key === key && each.group === group)) {
        const entry = new Entry(entryIn(index, letter.entry.id), letter.entry.fields)
        all.push({ ...letter, id: entryIn(index, letter.id), entry })
      }
      if (letters.length < page.count) return
      page.after = (letters.at(-1) as DeadLetter).id
      page.count = Math.max(count - all.length, PAGE_LETTERS)
    }
  })
  return all.slice(0, count)
}

export async function redrive(
  host: Host,
  queue: string,
  { group = GROUP, count, ...call }: RedriveOptions,
): Promise<number> {
  checkWhole('count', count)
  let done = 0
  let superseded = 0
  const left = (): number => (count ?? Number.MAX_SAFE_INTEGER) - done
  const inPages = async (
    pageAt: (token: string, count: number) => Promise<Page>,
  ): Promise<void> => {
    for (let token = ''; left() > 0;) {
      const page = await pageAt(token, Math.min(left(), REDRIVE_COUNT_MAX))
      done += page.count
      superseded += page.superseded
      token = page.nextPageToken
      if (token === '') break
    }
  }
  // Older nodes know no pages, so each stream returns as many jobs as were dead in it.
  const hasPages = await host.version.has(SHARED_QUEUES_LEVEL, call)
  const further = host.version.isKnown(NAMESAKES_LEVEL) ? ['WITHSUPERSEDED'] : []
  await inEachStream(host, queue, group, call, async (key, index) => {
    if (!hasPages) done += await host.client.groups.redrive(key, group, { ...call, count: left() })
    // A command has a mark, which carries it through a failover. A call of JobService would end in doubt.
    else if (index === null)
      await inPages(async (token, most) => {
        const words = ['XGROUP', 'REDRIVE', key, group, 'COUNT', most, 'CURSOR', token || '0']
        const reply = await host.client.execute([...words, ...further], call)
        const [next, moved, stayed = 0] = reply as [string, number, number?]
        return { count: moved, superseded: stayed, nextPageToken: next === '0' ? '' : next }
      })
    else if (index === 0)
      await inPages((pageToken, most) =>
        host.calls.once(service.redrive, { queue, group, count: most, pageToken }, call),
      )
  })
  warnOfSuperseded(queue, superseded)
  return done
}

export function warnOfSuperseded(queue: string, count: number): void {
  if (count === 0) return
  const text = `${count} of the dead jobs of queue ${queue} stayed dead, because a newer job has taken the id`
  process.emitWarning(text, { code: 'SLOTCAST_SUPERSEDED' })
}

/** Visits the queue's own stream, whose index is null. If that meets WRONGTYPE, it visits the partitions in turn. */
async function inEachStream(
  { locator }: Host,
  queue: string,
  group: string,
  call: CallOptions,
  visit: (key: string, index: number | null, streams: number) => Promise<void>,
): Promise<void> {
  // A queue has no `workers` until its first worker starts. Any other group that is missing may be misspelt.
  const unlessUnused = (error: unknown): void => {
    const isMissing = error instanceof ReplyError && MISSING.includes(error.reason)
    if (!isMissing || group !== GROUP) throw error
  }
  try {
    await visit(queue, null, 1).catch(unlessUnused)
  } catch (error) {
    if (!isWrongType(error)) throw error
    const keys = await locator.locate(queue, { wrongType: error }, call)
    for (const [index, key] of keys.entries())
      await visit(key, index, keys.length).catch(unlessUnused)
  }
}
