// Reads and redrives the dead letters of a queue, over all its partitions.

import { entryIn, splitEntry } from '../../base/partitions.ts'
import { JobServiceService as service } from '../../gen/slotcast/v1/job_service.ts'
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
  { client: { groups }, locator }: Host,
  queue: string,
  { group = GROUP, ...options }: DeadLetterOptions,
): Promise<(DeadLetter & JobStory)[]> {
  try {
    return await groups.deadLetters(queue, group, options).catch(ifUnused(group, []))
  } catch (error) {
    if (!isWrongType(error)) throw error
    return await readInTurn(groups, await locator.locate(queue, { wrongType: error }, options), {
      ...options,
      group,
    })
  }
}

async function readInTurn(
  groups: Groups,
  keys: readonly string[],
  { count = PAGE_LETTERS, after, group = GROUP, ...call }: DeadLetterOptions,
): Promise<(DeadLetter & JobStory)[]> {
  const from = splitEntry(after ?? '0-0@0')
  if (from.index === null || from.index >= keys.length)
    throw new UsageError(
      'after must be the id of a dead letter, which ends with @ and its partition',
    )
  const all: (DeadLetter & JobStory)[] = []
  for (let index = from.index; index < keys.length && all.length < count; index += 1) {
    const page = {
      ...call,
      count: count - all.length,
      after: index === from.index ? from.entry : '0-0',
    }
    const letters = await groups
      .deadLetters(keys[index] as string, group, page)
      .catch(ifUnused(group, []))
    for (const letter of letters) {
      const entry = new Entry(entryIn(index, letter.entry.id), letter.entry.fields)
      all.push({ ...letter, id: entryIn(index, letter.id), entry })
    }
  }
  return all
}

export async function redrive(
  host: Host,
  queue: string,
  { group = GROUP, ...options }: RedriveOptions,
): Promise<number> {
  try {
    return await host.client.groups.redrive(queue, group, options).catch(ifUnused(group, 0))
  } catch (error) {
    if (!isWrongType(error)) throw error
    await host.locator.locate(queue, { wrongType: error }, options)
  }
  const { calls } = host
  if (group !== GROUP)
    await host.version.require('a redrive of a further group with partitions', options)
  const { counts, deadOfGroups } = await calls.repeating(
    service.describe,
    { queue, allowPartial: false },
    options,
  )
  const dead = group === GROUP ? counts?.dead : deadOfGroups[group]
  if (group !== GROUP && !Object.hasOwn(deadOfGroups, group))
    throw new ReplyError(`NOGROUP the queue ${queue} has no group ${group}`)
  // No more than there are now, so that the call ends although jobs fail again.
  const most = Math.min(Number(dead ?? 0), options.count ?? Infinity)
  let done = 0
  while (done < most) {
    const request = { queue, group, count: Math.min(most - done, REDRIVE_COUNT_MAX) }
    const { count } = await calls.once(service.redrive, request, options)
    if (count === 0) break
    done += count
  }
  return done
}

/** A queue has no `workers` until its first worker starts. Any other group that is missing may be misspelt. */
function ifUnused<T>(group: string, nothing: T): (error: unknown) => T {
  return error => {
    const isMissing =
      error instanceof ReplyError && ['NOGROUP', 'NO_SUCH_KEY'].includes(error.reason)
    if (isMissing && group === GROUP) return nothing
    throw error
  }
}
