// Reads and redrives the dead letters of a queue, over all its partitions.

import { SHARED_QUEUES_LEVEL } from '../../base/level.ts'
import { entryIn, splitEntry } from '../../base/partitions.ts'
import { JobServiceService as service } from '../../gen/slotcast/v1/job_service.ts'
import { checkWhole } from '../arguments.ts'
import { Entry } from '../entry.ts'
import { ReplyError, UsageError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { DeadLetter } from '../typed/dead-letter.ts'
import type { Groups } from '../typed/groups.ts'
import type { ClusterVersion } from './cluster-version.ts'
import type { JobStory } from './failure.ts'
import { GROUP } from './job.ts'
import type { JobCalls } from './job-calls.ts'
import { isWrongType, type Locator } from './locator.ts'

const PAGE_LETTERS = 100
const REDRIVE_COUNT_MAX = 1_000

export type GroupOptions = CallOptions & {
  /** Default: `workers`. */
  readonly group?: string
}
export type DeadLetterOptions = GroupOptions & { readonly count?: number; readonly after?: string }
export type RedriveOptions = GroupOptions & { readonly count?: number }

type Host = {
  readonly client: { readonly groups: Groups }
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
        'after must be the id of a dead letter, which ends with @ and its partition',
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
  const left = (): number => (count ?? Number.MAX_SAFE_INTEGER) - done
  try {
    // Older nodes would ignore the token, and return jobs that have died again.
    if (await host.version.has(SHARED_QUEUES_LEVEL, call)) {
      for (let pageToken = ''; left() > 0; ) {
        const request = { queue, group, count: Math.min(left(), REDRIVE_COUNT_MAX), pageToken }
        // A page that begins a stream takes all that is dead by then, so its repetition could return a job twice.
        // Any page of a partitioned queue may go on to begin one.
        const isFixed = pageToken !== '' && splitEntry(pageToken).index === null
        const way = isFixed && count === undefined ? 'changing' : 'once'
        const page = await host.calls[way](service.redrive, request, call)
        done += page.count
        pageToken = page.nextPageToken
        if (pageToken === '') break
      }
      return done
    }
  } catch (error) {
    if (done > 0 || !(error instanceof ReplyError && error.code === 'NOPERM')) throw error
  }
  await inEachStream(host, queue, group, call, async key => {
    done += await host.client.groups.redrive(key, group, { ...call, count: left() })
  })
  return done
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
    const isMissing =
      error instanceof ReplyError && ['NOGROUP', 'NO_SUCH_KEY'].includes(error.reason)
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
