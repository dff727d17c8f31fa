// Merges the dead or done jobs of a queue's streams by their end, newest first.
//
// A page token has a cursor of XJOB LIST for each stream, which is empty once that stream has no more jobs.

import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import { type Done, isFailover } from './commands.ts'
import type { Layout } from './layout.ts'
import { PAGE_BYTES_MIN, PAGE_READS_MAX } from './paging.ts'
import { itemsOf, namedIn, numberIn, textIn } from './replies.ts'

const SEPARATOR = '_'
const badToken = fail('ERR the page token is not from a list of this queue with the newest first')

/** One stream, with the jobs that were read from it and are not on the page. */
type Source = {
  readonly index: number
  /** Where the next page of the queue goes on. */
  cursor: string
  /** Newest last. */
  ahead: Reply[]
  /** The cursor after `ahead`. */
  next: string
  /** How late the jobs after `ahead` may have ended. */
  restEndedBy: Ms
}

export type MergeRequest = {
  readonly layout: Layout
  /** Only the streams from `first` up to but without `end` are read. */
  readonly first: number
  readonly end: number
  readonly size: number
  readonly token: string
  readonly allowPartial: boolean
  /** Runs XJOB LIST … NEWEST on a stream. */
  read(index: number, cursor: string, count: number, done: Done<Reply>): void
}

export type MergedPage = {
  readonly jobs: readonly { readonly index: number; readonly job: Reply }[]
  readonly nextPageToken: string
  /** The streams that have not answered. Later pages leave them out too. */
  readonly missing: readonly number[]
}

function timeOf({ ahead, restEndedBy }: Source): Ms {
  const job = ahead.at(-1)
  return job === undefined ? restEndedBy : numberIn(namedIn(job).get('ended-at'))
}

export function mergeNewestFirst(request: MergeRequest, done: Done<MergedPage>): void {
  const { layout, token, first, end } = request
  const startOf = (_: string, index: number): string => (index >= first && index < end ? '0' : '')
  const cursors = token === '' ? layout.keys.map(startOf) : token.split(SEPARATOR)
  const fits = cursors.length === layout.keys.length && cursors.some(cursor => cursor !== '')
  if (fits) new Merge(request, cursors, done).begin()
  else if (layout.partitions > 0) done(badToken)
  // A queue that was taken for plain may turn out to have partitions, which only a read tells.
  else request.read(0, '0', 1, reply => done(isError(reply) ? reply : badToken))
}

class Merge {
  readonly #request: MergeRequest
  readonly #done: Done<MergedPage>
  readonly #sources: readonly Source[]
  readonly #jobs: MergedPage['jobs'][number][] = []
  readonly #missing: number[] = []
  /** `timeOf` each source, or -1 after its last job. */
  readonly #times: Ms[]
  #bytes = 0
  #reads = 0

  constructor(request: MergeRequest, cursors: readonly string[], done: Done<MergedPage>) {
    this.#request = request
    this.#done = done
    this.#sources = cursors.map((cursor, index) => {
      return { index, cursor, ahead: [], next: cursor, restEndedBy: 0 }
    })
    this.#times = cursors.map(() => -1)
  }

  begin(): void {
    const open = this.#sources.filter(({ cursor }) => cursor !== '')
    // Twice its share spares most streams a second read.
    this.#read(open, Math.ceil((2 * this.#request.size) / open.length))
  }

  #read(sources: readonly Source[], count: number): void {
    const wanted = Math.min(count, this.#request.size - this.#jobs.length)
    let left = sources.length
    let failure: ErrorReply | null = null
    this.#reads += left
    for (const source of sources)
      this.#request.read(source.index, source.cursor, wanted, reply => {
        const error = this.#take(source, reply)
        failure ??= error
        left -= 1
        if (left > 0) return
        if (failure === null) this.#fill()
        else this.#done(failure)
      })
  }

  #take(source: Source, reply: Reply): ErrorReply | null {
    const { allowPartial, layout } = this.#request
    if (isError(reply)) {
      const mayMiss = allowPartial && this.#missing.length + 1 < layout.partitions
      if (!mayMiss || !isFailover(reply)) return reply
      this.#missing.push(source.index)
      source.next = ''
    } else {
      const [next, jobs, start, restEndedBy] = itemsOf(reply)
      source.cursor = textIn(start)
      source.ahead = itemsOf(jobs).toReversed()
      source.next = textIn(next) === '0' ? '' : textIn(next)
      source.restEndedBy = numberIn(restEndedBy)
    }
    this.#settle(source)
    return null
  }

  #settle(source: Source): void {
    if (source.ahead.length === 0) source.cursor = source.next
    this.#times[source.index] = source.cursor === '' ? -1 : timeOf(source)
  }

  /** One reply is bounded already, and the next page would have to read its rest again. */
  get #isAmidOnlySource(): boolean {
    const open = this.#sources.filter(({ cursor }) => cursor !== '')
    return open.length === 1 && open.some(({ ahead }) => ahead.length > 0)
  }

  #fill(): void {
    const { size } = this.#request
    while (this.#jobs.length < size && (this.#bytes < PAGE_BYTES_MIN || this.#isAmidOnlySource)) {
      const latest = this.#times.reduce((a, b) => Math.max(a, b))
      if (latest < 0) break
      const source = this.#sources[this.#times.indexOf(latest)] as Source
      const job = source.ahead.pop()
      if (job === undefined) {
        // A stream that knows of no more jobs would have to scan its shard. That is left to the next page.
        const mayStop = latest === 0 && this.#jobs.length > 0
        if (mayStop || this.#reads >= PAGE_READS_MAX) break
        this.#read([source], size)
        return
      }
      this.#jobs.push({ index: source.index, job })
      this.#bytes += replyBytes(job)
      source.cursor = textIn(namedIn(job).get('cursor'))
      this.#settle(source)
    }
    const cursors = this.#sources.map(({ cursor }) => cursor)
    const nextPageToken = cursors.some(cursor => cursor !== '') ? cursors.join(SEPARATOR) : ''
    this.#done({ jobs: this.#jobs, nextPageToken, missing: this.#missing.sort((a, b) => a - b) })
  }
}
