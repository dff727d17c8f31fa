// One delivery of a job to a worker. Its token has all that a later call needs, at whichever node.
//
//   token  := stream / ID of the entry / delivery / deadline / mark
//   stream := number of the queue, and with partitions: . index . count
//   mark   := [_ if it runs alone] what makes it unique [T time limit] [N if the job keeps no result]
//
// The numbers of a mark are in base 36. It has the time limit if that counts from the start of the handler. Earlier
// builds do not look for it there, and go by the deadline.

import { PARTITIONS_MAX } from '../../../base/partitions.ts'
import type { Ms } from '../../../base/types.ts'
import type { Cancel } from '../../forwarding/port.ts'
import type { Branches } from '../journal/branches.ts'
import type { Recap } from '../journal/recap.ts'

export type CancelReason = 'timeout' | 'removed' | 'lost'

/** `count` is 0 in a queue without partitions. */
export type StreamLocation = Readonly<Record<'queue' | 'index' | 'count', number>>

const TOKEN =
  /^(\d{1,3})(?:\.(\d\d?)\.(\d\d?))?\/(\d{1,20}-\d{1,20})\/(\d{1,19})\/(\d{1,15})\/(\w{1,32})$/

const LIMIT = /T([\da-z]{1,9})N?$/

/** @param limitMs the time limit from the start of the handler; 0: none */
export function markOf(
  unique: number,
  runsAlone: boolean,
  limitMs: Ms,
  keepsResult: boolean,
): string {
  const limit = limitMs === 0 ? '' : `T${limitMs.toString(36)}`
  return (runsAlone ? '_' : '') + unique.toString(36) + limit + (keepsResult ? '' : 'N')
}

export function tokenOf(
  { queue, index, count }: StreamLocation,
  entry: string,
  delivery: string,
  deadline: Ms,
  mark: string,
): string {
  const stream = count === 0 ? queue : `${queue}.${index}.${count}`
  return `${stream}/${entry}/${delivery}/${deadline}/${mark}`
}

/** Each call counts its marks up from a random number, so marks that are this close come from one call. */
const MARKS_OF_A_CALL = 2 ** 20

function uniqueIn({ token }: Attempt): number {
  return Number.parseInt(/\/_?([\da-z]*)\w*$/.exec(token)?.[1] ?? '', 36)
}

/** Sorts the attempts of each job, oldest first. After a seek or a release, only their marks tell which that is. */
export function oldestFirst(attempts: readonly Attempt[]): Attempt[] {
  const byDelivery = attempts.toSorted((a, b) => Number(a.delivery) - Number(b.delivery))
  const byJob = Map.groupBy(byDelivery, ({ token }) => token.split('/', 2).join())
  return [...byJob.values()].flatMap(ofJob =>
    ofJob.sort((a, b) => {
      const gap = uniqueIn(a) - uniqueIn(b)
      return Math.abs(gap) < MARKS_OF_A_CALL ? gap : 0
    }),
  )
}

/** A name that a handler has used for a cell. `isOpen`: a request is under way. `exists`: the shard has the cell. */
export type CellUse = {
  readonly call: number
  readonly isResult: boolean
  isOpen: boolean
  exists: boolean
}

export type CellUses = {
  readonly byName: Map<string, CellUse>
  existingCount: number
  /** The attempt has used all cells that earlier ones have made, so any further step is new. */
  isCaughtUp: boolean
  /** When the newest command was sent that has found the lease intact, in monotonic time. */
  confirmedAt: Ms
  /** Null: the worker does not report the errors of steps, so each answer goes out at once. */
  readonly branches: Branches | null
  /** The steps with recorded errors, and whether each has outlasted a failed attempt. */
  readonly errors: Map<string, boolean>
  /** A step's function has thrown in this attempt. */
  hasFailedStep: boolean
  /** What waits until caught errors are stored, the first of which is being stored. */
  readonly behindErrors: (() => void)[]
  /** The waits that have ended alone. The next write notes that, so that it costs no commit. */
  readonly passed: string[]
  /** Null: the library has asked for none. */
  recap: Recap | null
}

export class Attempt {
  readonly token: string
  readonly location: StreamLocation
  readonly runsAlone: boolean
  readonly keepsResult: boolean
  readonly entry: string
  /** The count is kept as digits, since it may be too large for a number. */
  readonly delivery: string
  /** When the time limit ends if it counts from the delivery, in Unix ms; 0: the job has none. */
  readonly deadline: Ms
  /** The time limit that counts from the start of the handler; 0: the deadline applies. */
  readonly limitMs: Ms
  /** Rises with each delivery of the call; 0: an earlier call has delivered it. */
  serial = 0
  /** An earlier call has delivered it. */
  isAdopted = false
  /** The newest progress that is not stored yet. The outcome waits for it. */
  progress: Uint8Array | null = null
  /** When the lease was last renewed, in monotonic time. */
  renewedAt: Ms = Number.NEGATIVE_INFINITY
  /** False: the lease has ended or is being ended, so there is nothing to renew or to fail. */
  isLeased = true
  /** Its handler has ended, but its result has found no room yet, so its lease is still renewed. */
  awaitsRoom = false
  /** Its lease is known to have ended, so a lease with the same delivery count belongs to another attempt. */
  isLost = false
  /** `at` is monotonic. */
  cancelled: { readonly reason: CancelReason; readonly at: Ms } | null = null
  /** Null: its handler has asked for no cell. */
  cells: CellUses | null = null
  /** A request for a cell has failed, so its handler may have returned without the work. */
  lacksCell = false
  /** Null: its time limit is not running. */
  stopTimer: Cancel | null = null

  /** @param queues how many the worker has */
  static of(token: string, queues: number): Attempt | null {
    const [, queue, index = 0, count = 0, entry = '', delivery = '', deadline, mark = ''] =
      TOKEN.exec(token) ?? []
    const location = { queue: Number(queue), index: Number(index), count: Number(count) }
    const fits =
      location.queue < queues &&
      location.index < (location.count || 1) &&
      location.count <= PARTITIONS_MAX
    const attempt = new Attempt(location, entry, delivery, Number(deadline), mark)
    return fits && attempt.token === token ? attempt : null
  }

  constructor(
    location: StreamLocation,
    entry: string,
    delivery: string,
    deadline: Ms,
    mark: string,
  ) {
    this.token = tokenOf(location, entry, delivery, deadline, mark)
    this.location = location
    this.runsAlone = mark.startsWith('_')
    this.keepsResult = !mark.endsWith('N')
    this.entry = entry
    this.delivery = delivery
    this.deadline = deadline
    this.limitMs = deadline === 0 ? 0 : Number.parseInt(LIMIT.exec(mark)?.[1] ?? '0', 36)
  }

  /** The lease has ended, so the attempt stores no more progress. */
  noteLoss(): void {
    this.isLeased = false
    this.isLost = true
    this.awaitsRoom = false
    this.progress = null
  }
}
