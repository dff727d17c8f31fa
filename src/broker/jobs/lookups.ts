// Finds, awaits and lists the jobs of a queue, in whichever of its streams they are.

import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import type { Listed } from '../../machine/stream/jobs/listing.ts'
import type { Cancel } from '../forwarding/port.ts'
import { type Done, type JobCommands, onSuccess } from './commands.ts'
import { inAll } from './fan-out.ts'
import type { Layout } from './layout.ts'
import { itemsOf, type JobInfo, jobIn, numberIn, textIn } from './replies.ts'
import { search } from './search.ts'

/** A trim touches no record, so a wait looks again this often. */
const RECHECK_MS: Ms = 3_000
const PAGE_JOBS_DEFAULT = 100
/** A page that is smaller goes on in the next partition. */
const PAGE_BYTES_MIN = 512 * 1024
/** Commands of one call of `list`. */
const PAGE_READS_MAX = 128

export type JobName = { readonly by: 'id' | 'entry' | 'schedule'; readonly name: string }
export type PageRequest = {
  readonly listed: Listed
  readonly pageSize?: number | undefined
  readonly pageToken?: string | undefined
}
export type JobList = { readonly jobs: readonly JobInfo[]; readonly nextPageToken: string }
type Found = { readonly index: number; readonly job: JobInfo }

export class Lookups {
  readonly #commands: JobCommands
  readonly #layout: Layout

  constructor(commands: JobCommands, layout: Layout) {
    this.#commands = commands
    this.#layout = layout
  }

  get(job: JobName, done: Done<JobInfo | null>): void {
    this.#find(
      job,
      onSuccess(done, found => done(found?.job ?? null)),
    )
  }

  /** Deletes a job that has not arrived, and leaves its `id` taken. */
  cancel(job: JobName, done: Done<boolean>): void {
    const take = onSuccess<Found | null>(done, found => {
      const id = /^later:([^@]+)/.exec(found?.job.entry ?? '')?.[1]
      if (found === null || id === undefined) done(false)
      else
        this.#commands.run(
          ['XDEL', laterKeyOf(this.#layout.keys[found.index] as string) as string, id],
          onSuccess(done, reply => done(numberIn(reply) === 1)),
        )
    })
    this.#find(job, take)
  }

  /** It is not repeated, since the job may have died again, or a new one may have its `id`. */
  change(action: 'RETRY' | 'REMOVE', job: JobName, done: Done<boolean>): void {
    const layout = this.#layout
    const run = (index: number, { by, name }: JobName, end = done): Cancel =>
      this.#commands.run(
        ['XJOB', action, layout.keys[index] as string, by, name],
        onSuccess(end, reply => end(numberIn(reply) === 1)),
      )
    // The record of a trimmed job is found by no search, and still takes its `id`.
    const everywhere = (): void =>
      inAll<boolean>(
        layout,
        (_, end, i) => run(i, job, end),
        onSuccess(done, all => done(all.includes(true))),
      )
    if (job.by === 'entry') this.#atEntry(job, done, run)
    else if (layout.partitions === 0) run(0, job)
    else
      this.#search(
        job,
        onSuccess(done, found => (found ? run(found.index, job) : everywhere())),
      )
  }

  /** @param endsAt monotonic */
  wait(id: string, endsAt: Ms, done: Done<JobInfo | null>): void {
    if (this.#layout.partitions === 0) this.#waitIn(0, id, endsAt, done)
    else
      this.#search(
        { by: 'id', name: id },
        onSuccess(done, found =>
          found ? this.#waitIn(found.index, id, endsAt, done) : done(null),
        ),
      )
  }

  list({ listed, pageSize, pageToken }: PageRequest, done: Done<JobList>): void {
    const layout = this.#layout
    const size = pageSize || PAGE_JOBS_DEFAULT
    const jobs: JobInfo[] = []
    let bytes = 0
    let reads = 0
    const read = (index: number, cursor: string): void => {
      const key = layout.keys[index]
      const isFull = jobs.length >= size || bytes >= PAGE_BYTES_MIN || reads >= PAGE_READS_MAX
      reads += 1
      if (key === undefined) done({ jobs, nextPageToken: '' })
      else if (isFull || (jobs.length > 0 && cursor !== '0'))
        done({ jobs, nextPageToken: layout.qualify(index, cursor) })
      else
        this.#commands.persist(
          ['XJOB', 'LIST', key, listed, cursor, String(size - jobs.length)],
          onSuccess(done, reply => {
            const [next, found] = itemsOf(reply)
            bytes += replyBytes(reply)
            for (const each of itemsOf(found)) jobs.push(this.#jobIn(index, each) as JobInfo)
            read(textIn(next) === '0' ? index + 1 : index, textIn(next))
          }),
        )
    }
    if (!pageToken) read(0, '0')
    else this.#atEntry({ by: 'entry', name: pageToken }, done, (i, { name }) => read(i, name))
  }

  #find(job: JobName, done: Done<Found | null>): void {
    if (job.by === 'entry') this.#atEntry(job, done, (index, own) => this.#ask(index, own, done))
    else this.#search(job, done)
  }

  #atEntry(job: JobName, fail: Done<never>, then: (index: number, own: JobName) => void): void {
    const place = this.#layout.resolve(job.name)
    if (isError(place)) fail(place)
    else then(place.index, { by: 'entry', name: place.entry })
  }

  #ask(index: number, { by, name }: JobName, done: Done<Found | null>): void {
    this.#commands.persist(
      ['XJOB', 'GET', this.#layout.keys[index] as string, by, name],
      onSuccess(done, reply => {
        const job = this.#jobIn(index, reply)
        done(job && { index, job })
      }),
    )
  }

  #search(job: JobName, done: Done<Found | null>): void {
    const layout = this.#layout
    if (layout.partitions <= 1) this.#ask(0, job, done)
    else
      search<Found>(
        this.#commands,
        layout,
        layout.indexOf(job.name),
        (index, end) => this.#ask(index, job, end),
        done,
      )
  }

  #waitIn(index: number, id: string, endsAt: Ms, done: Done<JobInfo | null>): void {
    const commands = this.#commands
    const { clock } = commands.ports
    const key = this.#layout.keys[index] as string
    const wordsOf = (blocks: boolean): string[] => {
      const ms = blocks ? Math.min(RECHECK_MS, Math.ceil(endsAt - clock.monotonic())) : 1
      return ['XJOB', 'WAIT', key, id, String(Math.max(1, ms))]
    }
    const take = onSuccess<Reply>(done, reply => {
      const job = this.#jobIn(index, reply)
      if (reply.kind !== 'null-array') done(job && { ...job, data: undefined })
      else if (clock.monotonic() < endsAt) block()
      else commands.persist(['XJOB', 'GET', key, 'ID', id], take)
    })
    const block = (): Cancel =>
      commands.wait(wordsOf, reply =>
        isError(reply) ? commands.persist(wordsOf(false), take) : take(reply),
      )
    block()
  }

  #jobIn(index: number, reply: Reply): JobInfo | null {
    const job = jobIn(reply)
    return job && { ...job, entry: this.#layout.qualify(index, job.entry) }
  }
}
