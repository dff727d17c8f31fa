// One request for children, at the node of the parent's worker, and with that worker's rights.
//
// The node opens the cell, adds the children, and seals it. Whenever the handler asks again before they have all
// ended, it looks up those that have not reported. So it finishes what a crash has left undone, and finds lost ones.

import { crc32 } from '@node-rs/crc32'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import { type ErrorReply, fail, type Reply, ZERO } from '../../../machine/replies/reply.ts'
import { rangeFault } from '../../../machine/stream/jobs/queue-settings.ts'
import type { ChildrenPhase } from '../../../machine/stream/journal/commands/cell-reply.ts'
import {
  BATCH_MAX,
  CHILDREN_MAX,
  type ChildState,
  childIdOf,
  MARK,
} from '../../../machine/stream/journal/format.ts'
import { hasHeldKey } from '../../../machine/stream/journal/held-keys.ts'
import type { RecapOutcome } from '../../../machine/stream/journal/recap-format.ts'
import { addJobs, BATCH_JOBS_MAX, jobFault, type NewJob } from '../adding.ts'
import { type Done, type JobCommands, onSuccess, type Word } from '../commands.ts'
import { Layout } from '../layout.ts'
import { Locator } from '../locator.ts'
import { bytesIn, itemsOf, numberIn, textIn } from '../replies.ts'
import { countFault, nameFault } from '../settings.ts'
import type { CellCall } from './cell-call.ts'
import { fatal, type NewChildren, permanent } from './cell-messages.ts'
import { throughChildren } from './child-pages.ts'
import { ChildResults } from './child-results.ts'

const TOKEN_BYTES = 12
/** Children are added in batches of about this size, so that other clients get their turns. */
const BATCH_BYTES = 1024 * 1024
const LOST = 'its queue no longer has it'

const listChanged = fail(
  'ERR the children differ from those of an earlier attempt, which has added them. Make their list in a step, so that it stays the same',
)
const ancestorsOrder = fail(
  "ERR a child cannot have the order of an ancestor in that ancestor's queue, since each would wait for the other",
)
const ownOrder = fail(
  "ERR a child in its parent's queue cannot have the parent's order, since each would wait for the other",
)

/** See machine/stream/journal/commands/cell-reply.ts. */
type OpenCell = Readonly<Record<'state' | 'queue' | 'token' | 'marks', string>> & {
  readonly digest: number
  readonly phase: ChildrenPhase
  readonly tenant: Buffer
  readonly parent: Buffer
  readonly items: readonly Reply[]
}

/** A handler that waits until a date asks for a negative time when it runs again, so that counts as over. */
export function timeWord(ms: Ms | undefined): string {
  return ms === undefined ? '' : String(Math.max(0, ms))
}

function cellIn(items: readonly Reply[]): OpenCell {
  const [state, , queue, token, digest, marks, phase, tenant, parent] = items
  return {
    ...{ state: textIn(state), queue: textIn(queue), token: textIn(token), marks: textIn(marks) },
    ...{ digest: numberIn(digest), phase: textIn(phase) as ChildrenPhase },
    ...{ tenant: bytesIn(tenant), parent: bytesIn(parent), items },
  }
}

function bytesOf({ data, fields = [] }: NewJob): number {
  return fields.reduce((sum, { name, value }) => sum + name.length + value.length, data.length)
}

function digestOf(jobs: readonly NewJob[]): number {
  return jobs.reduce((sum, { data }) => crc32(data, crc32(`${data.length}`, sum)), 0)
}

export function childrenFault(commands: JobCommands, request: NewChildren): ErrorReply | null {
  const { queue, jobs, partitions, rememberMs } = request
  const { level } = commands.ports.directory.map()
  if (jobs.length > CHILDREN_MAX)
    return fail(`ERR one call has at most ${CHILDREN_MAX} children, and this one has more`)
  if (jobs.reduce((sum, job) => sum + bytesOf(job), 0) > limits.transactionBytesMax)
    return fail(`ERR the children of one call have at most ${limits.transactionBytesMax} bytes`)
  for (const job of jobs) {
    const fault =
      job.id || job.every || job.skipIfWaiting || job.unique || job.replace || job.tenant
        ? fail(
            'ERR a child cannot have an id, a schedule, unique, replace or a tenant. It gets an id from the broker, and the tenant of its parent',
          )
        : jobFault({ ...job, id: 'child' }, level)
    if (fault !== null) return fault
  }
  return (
    nameFault(queue) ??
    countFault(queue, partitions, level) ??
    rangeFault('the time to remember in ms', rememberMs, 1)
  )
}

export class ChildrenCall {
  readonly #call: CellCall
  /** It has no jobs once they are no longer needed, since the call may then wait for long. */
  #request: NewChildren
  readonly #count: number
  readonly #digest: number
  readonly #commands: JobCommands
  /** Ends the call. */
  readonly #fail: Done<never>

  constructor(call: CellCall, request: NewChildren) {
    this.#call = call
    this.#request = call.knowsEndings ? request : { ...request, rememberMs: undefined }
    this.#count = request.jobs.length
    this.#digest = digestOf(request.jobs)
    this.#commands = call.link.host.commands
    this.#fail = reply => {
      call.refused(reply)
      call.host.proceed()
    }
  }

  start(): void {
    const call = this.#call
    const { queue, jobs } = this.#request
    call.ask(null, items => {
      const [state, order] = [textIn(items[0]), textIn(items[1])]
      const waitsForItself = queue === call.link.name && jobs.some(job => job.order === order)
      if (state !== 'empty' && state !== 'waiting') this.#conclude(cellIn(items))
      else if (state === 'empty' && order !== '' && waitsForItself) call.end(permanent(ownOrder))
      else if (state === 'empty' && hasHeldKey(textIn(items[3]), queue, jobs))
        call.end(permanent(ancestorsOrder))
      else this.#checkRights(() => this.#open())
    })
  }

  /** The rights are checked before anything is stored, also those that only a later outcome or removal uses. */
  #checkRights(next: () => void): void {
    const commands = this.#commands
    const { queue, partitions } = this.#request
    const check = (layout: Layout): void => {
      const keys =
        partitions && !layout.partitions ? new Layout(queue, partitions).keys : layout.keys
      const wordsOf = (key: string): string[] => ['XJOB', 'CHILDREN', key, 'RETRY', '', '', '', '0']
      const denied = keys.find(key => !commands.ports.allows(commands.caller, wordsOf(key)))
      const denial =
        denied === undefined ? null : commands.ports.denial(commands.caller, wordsOf(denied))
      if (denial === null) next()
      else
        this.#fail(
          fail(
            `${denial.text}. Children need the rights to add, get and remove jobs in their queue`,
          ),
        )
      this.#call.link.host.proceed()
    }
    new Locator(commands, queue).using<null>(check, error => error && this.#fail(error), true)
  }

  /** Whether the handler's list is the one of the cell. Otherwise it would get the results of other items. */
  #isSame({ queue, marks, digest }: OpenCell): boolean {
    return queue === this.#request.queue && marks.length === this.#count && digest === this.#digest
  }

  #open(): void {
    const { queue, jobs, timeoutMs } = this.#request
    const token = Buffer.from(this.#commands.ports.random.bytes(TOKEN_BYTES)).toString('hex')
    const digest = this.#digest
    this.#call.ask(`${timeWord(timeoutMs)} ${jobs.length} ${digest} ${token} ${queue}`, items => {
      const cell = cellIn(items)
      if (!this.#isSame(cell)) this.#call.end(fatal(listChanged))
      else if (cell.state !== 'waiting' || cell.phase === 'hold') this.#conclude(cell)
      else if (cell.token === token) this.#add(cell, [...jobs.keys()])
      else this.#lookUp(cell)
    })
  }

  #lookUp(cell: OpenCell): void {
    const { token, tenant, marks, phase } = cell
    const absent = new Set([...marks].flatMap((mark, index) => (mark === MARK.open ? index : [])))
    let latest = cell
    const fill = (words: readonly Word[], goOn: Done<null>): void => {
      if (words.length === 0) goOn(null)
      else
        this.#change('FILL', words, goOn, changed => {
          latest = changed.state === 'waiting' && latest.state !== 'waiting' ? latest : changed
          goOn(null)
        })
    }
    const take = (items: readonly Reply[], goOn: Done<null>): void => {
      const ended: Word[] = []
      for (let i = 0; i < items.length; i += 3) {
        const [index, state] = [numberIn(items[i]), textIn(items[i + 1])]
        absent.delete(index)
        if (state !== 'unfinished') ended.push(String(index), state, bytesIn(items[i + 2]))
      }
      fill(ended, goOn)
    }
    const markLost = (rest: number[]): void => {
      const words = rest.splice(0, BATCH_MAX).flatMap(index => [String(index), 'lost', LOST])
      if (words.length === 0) this.#conclude(latest)
      else
        fill(
          words,
          onSuccess(this.#fail, () => markLost(rest)),
        )
    }
    const action = phase === 'retry' ? 'RETRY' : 'LOOK'
    const finish = onSuccess<null>(this.#fail, () => {
      if (phase === 'look') markLost([...absent])
      else this.#add(cell, [...absent])
    })
    const commands = this.#commands
    const { rememberMs } = this.#request
    const rest = rememberMs === undefined ? [] : [String(rememberMs)]
    // The queue may get its partitions during this call.
    new Locator(commands, cell.queue).using<null>(
      (layout, end) =>
        throughChildren(commands, layout, { action, token, tenant, marks, rest }, take, end),
      finish,
      true,
    )
  }

  /** @param rest the indexes of the children that are missing */
  #add(cell: OpenCell, rest: number[]): void {
    const { queue, jobs, partitions, rememberMs } = this.#request
    const { token, parent } = cell
    const tenant = cell.tenant.toString()
    const batch: NewJob[] = []
    for (
      let bytes = 0;
      batch.length < Math.min(rest.length, BATCH_JOBS_MAX) && bytes < BATCH_BYTES;
    ) {
      const index = rest[batch.length] as number
      const job = jobs[index] as NewJob
      batch.push({ ...job, id: childIdOf(token, index), keepResult: true, tenant, parent })
      bytes += bytesOf(job) + parent.length
    }
    if (!this.#call.attempt.isLeased) this.#call.refused(ZERO)
    else if (batch.length === 0)
      this.#change(
        'SEAL',
        [],
        error => error && this.#fail(error),
        sealed => this.#conclude(sealed),
      )
    else {
      const request = { queue, jobs: batch, partitions, rememberMs, useTable: true, isBatch: true }
      const fault = addJobs(this.#commands, request, added => {
        const error = added.find(each => isError(each))
        if (error === undefined) this.#add(cell, rest.slice(batch.length))
        else this.#fail(error)
      })
      if (fault !== null) this.#fail(fault)
    }
  }

  /** @param failed gets an error. If the lease is over, the call ends instead */
  #change(
    action: 'FILL' | 'SEAL',
    words: readonly Word[],
    failed: Done<null>,
    next: (cell: OpenCell) => void,
  ): void {
    const { attempt, link, name } = this.#call
    const job = [link.key, link.host.open.worker, attempt.entry, attempt.delivery, name]
    this.#commands.persist(['XJOB', action, ...job, ...words], reply => {
      if (reply.kind === 'array') next(cellIn(itemsOf(reply)))
      else if (isError(reply)) failed(reply)
      else this.#call.refused(reply)
    })
  }

  #conclude(cell: OpenCell): void {
    const call = this.#call
    this.#request = { ...this.#request, jobs: [] }
    if (cell.state === 'waiting') call.wait(() => this.#look())
    else if (!this.#isSame(cell)) call.end(fatal(listChanged))
    else {
      const results = new ChildResults(call.name, cell.token, cell.marks.length)
      call.inTurn(cell.items, () => call.host.whenDrained(() => this.#sendOutcomes(results)))
    }
    call.host.proceed()
  }

  #look(): void {
    this.#call.ask(null, items => this.#conclude(cellIn(items)))
  }

  #sendOutcomes(results: ChildResults): void {
    const call = this.#call
    const first = String(results.next)
    const words = ['XJOB', 'OUTCOMES', call.link.key, call.attempt.entry, call.name, first]
    this.#commands.persist(words, reply => {
      if (isError(reply)) return this.#fail(reply)
      if (reply.kind !== 'array') return call.refused(reply)
      const part = results.partOf(outcomesIn(reply))
      if (part.more) {
        call.tell(part)
        call.host.whenDrained(() => this.#sendOutcomes(results))
      } else {
        call.end(part)
        call.host.proceed()
      }
    })
  }
}

function outcomesIn(reply: Reply): RecapOutcome[] {
  const items = itemsOf(reply)
  return Array.from({ length: items.length / 2 }, (_, i) => ({
    state: textIn(items[2 * i]) as ChildState,
    text: bytesIn(items[2 * i + 1]),
  }))
}
