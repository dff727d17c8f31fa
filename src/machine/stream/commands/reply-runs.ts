// The reply to XADDMANY folds the replies of its entries into runs: `length, first reply, length, first reply …`.
//
// Within a run each ID is one higher than the one before. A batch therefore has a short reply as a rule, which matters
// because a shard remembers only 256 KiB of a producer's replies.

import { limits } from '../../../base/limits.ts'
import { array, bulk, fail, integer, type Reply, text, ZERO } from '../../replies/reply.ts'
import { formatId } from '../stream-id.ts'

const notOfBatch = fail('ERR the producer has used this sequence for another request')

export class ReplyRuns {
  readonly #items: Reply[] = []
  #first: Reply | null = null
  #length = 0
  /** Whether all replies so far are the same object, as errors and nulls are. */
  #isUniform = true

  /** @returns whether it is an ID, or tells of a job that was added */
  add(reply: Reply): boolean {
    const first = this.#first
    if (first !== null && reply !== first) this.#isUniform = false
    if (first !== null && follows(reply, first, this.#length)) this.#length += 1
    else {
      if (first !== null) this.#items.push(integer(this.#length), first)
      this.#first = reply
      this.#length = 1
    }
    return reply.kind === 'id' || addedJobIn(reply) !== null
  }

  /** Further entries have got the IDs that follow the last one. */
  extend(count: number): void {
    this.#length += count
  }

  /** A batch whose entries have all failed alike fails as a whole. */
  reply(): Reply {
    const first = this.#first as Reply
    if (this.#isUniform && (first.kind === 'error' || first.kind === 'null')) return first
    return array([...this.#items, integer(this.#length), first])
  }
}

/** The location in the reply to an XADD JOB that has added its job, or null. */
function addedJobIn(reply: Reply): string | null {
  if (reply.kind !== 'array' || reply.items[1] !== ZERO) return null
  return locationIn(reply.items[0])
}

/** A location such as `later:5-0`, with its last number raised. Null: that would not be exact. */
function raised(location: string, steps: number): string | null {
  const cut = location.lastIndexOf('-') + 1
  const sequence = Number(location.slice(cut)) + steps
  return Number.isSafeInteger(sequence) ? location.slice(0, cut) + sequence : null
}

function follows(reply: Reply, first: Reply, steps: number): boolean {
  if (reply.kind === 'id' && first.kind === 'id') {
    const { ms, seq } = first.id
    return typeof seq === 'number' && reply.id.seq === seq + steps && reply.id.ms === ms
  }
  // The jobs of tenants go to several streams.
  const [location, firstLocation] = [addedJobIn(reply), addedJobIn(first)]
  if (location === null || firstLocation === null || raised(firstLocation, steps) !== location)
    return false
  return steps > 1 || raised(firstLocation, limits.batchEntriesMax) !== null
}

/** The ID or location in a reply of XADD, which may have come from another node. */
function locationIn(reply: Reply | undefined): string {
  if (reply?.kind === 'array') return locationIn(reply.items[0])
  if (reply?.kind === 'id') return formatId(reply.id)
  if (reply?.kind === 'bulk') return Buffer.from(reply.bytes).latin1Slice()
  return reply?.kind === 'text' ? reply.text : ''
}

/** The reply of each entry of a batch of `count`. */
export function unfoldRuns(reply: Reply, count: number): Reply[] {
  const same = (each: Reply): Reply[] => new Array<Reply>(count).fill(each)
  if (reply.kind === 'error' || reply.kind === 'null') return same(reply)
  const items = reply.kind === 'array' ? reply.items : []
  const replies: Reply[] = []
  for (let i = 0; i + 1 < items.length; i += 2) {
    const [length, first] = [items[i] as Reply, items[i + 1] as Reply]
    if (length.kind !== 'integer' || length.value > count - replies.length) return same(notOfBatch)
    replies.push(first)
    const location = locationIn(first)
    for (let steps = 1; steps < length.value; steps += 1) {
      const own = raised(location, steps) ?? ''
      const next = own.startsWith('tenant:') ? bulk(Buffer.from(own, 'latin1')) : text(own)
      replies.push(first.kind === 'array' ? array([next, ZERO]) : next)
    }
  }
  return replies.length === count ? replies : same(notOfBatch)
}
