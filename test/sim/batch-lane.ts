// A producer's batches for one stream, as a library sends them: several are in flight, each linked to the one before.
//
// Unlike a library, it sometimes resends a batch ahead of an earlier one. The shard must keep the order all the same.

import { NOT_UPGRADED } from '../../src/base/error-texts.ts'
import type { ProducerMark } from '../../src/base/producer-mark.ts'
import { packed } from '../support/packed-entries.ts'
import type { Client, Ending, Task } from './client.ts'
import { formatPlain, listOf, type Plain } from './plain.ts'
import type { Prng } from './prng.ts'

/** The share of the resends that do not wait for the batch before them. */
const OVERTAKES = 0.3

export type NewEntry = {
  /** Nobody else writes it. */
  readonly value: string
  /** The `id` of a job. */
  readonly jobId?: string
  readonly padding?: number
}

/** What a reply says of one entry. `later:` stands before the ID of a delayed one. */
export type Placed = { readonly location: string; readonly isDuplicate: boolean }

export type SentBatch = {
  /** The options of XADD. */
  readonly options: readonly string[]
  readonly entries: readonly NewEntry[]
  readonly mark: ProducerMark
  /** Null: it has no final result yet. */
  ending: Ending | null
  /** Empty unless it was acknowledged. */
  placed: readonly Placed[]
}

export class BatchLane {
  readonly key: string
  /** In the producer's order. */
  readonly batches: SentBatch[] = []
  readonly #client: Client
  readonly #prng: Prng
  readonly #open: SentBatch[] = []

  constructor(client: Client, prng: Prng, key: string) {
    this.key = key
    this.#client = client
    this.#prng = prng
  }

  /** Batches without a final result. */
  get open(): number {
    return this.#open.length
  }

  /** One entry with nothing open before it goes as a plain XADD. */
  send(
    mark: ProducerMark,
    options: readonly string[],
    entries: readonly NewEntry[],
    done: (batch: SentBatch, ending: Ending) => void,
  ): void {
    const { key } = this
    const batch: SentBatch = { options, entries, mark, ending: null, placed: [] }
    const isSingle = entries.length === 1 && this.#open.length === 0
    const fields = entries.map(fieldsOf)
    const word = packed(fields)
    // Arguments are text here, so only bytes of ASCII can be packed.
    const counted =
      mark.sequence % 2 === 1 && word.every(byte => byte < 0x80)
        ? ['PACKED', word.toString()]
        : fields.flatMap(words => [`${words.length / 2}`, ...words])
    const wordsAfter = (before: SentBatch | undefined): string[] => {
      if (isSingle) return ['XADD', key, ...options, '*', ...fields.flat()]
      const link = before === undefined ? [] : ['AFTER', `${before.mark.sequence}`]
      return ['XADDMANY', key, `${entries.length}`, ...link, ...options, '*', ...counted]
    }
    let isFirstAttempt = true
    const task: Task = {
      args: wordsAfter(this.#open.at(-1)),
      key,
      producer: mark,
      repeatable: false,
      block: 0,
      passing: [NOT_UPGRADED.text()],
      nextAttempt: () => {
        const before = this.#open[this.#open.indexOf(batch) - 1]
        const goes = isFirstAttempt || before === undefined || this.#prng.chance(OVERTAKES)
        isFirstAttempt = false
        return goes ? wordsAfter(before) : null
      },
    }
    this.batches.push(batch)
    this.#open.push(batch)
    this.#client.begin(task, ending => {
      this.#open.splice(this.#open.indexOf(batch), 1)
      batch.ending = ending
      if (ending.outcome === 'ok')
        batch.placed = placesOf(isSingle ? [1, ending.reply] : ending.reply, batch)
      done(batch, ending)
    })
  }
}

function fieldsOf({ value, jobId, padding }: NewEntry): string[] {
  return [
    ...['v', value],
    ...(jobId === undefined ? [] : ['id', jobId]),
    ...(padding === undefined ? [] : ['pad', 'x'.repeat(padding)]),
  ]
}

/** Unfolds the runs of a reply without the product's help. */
function placesOf(reply: Plain, { options, entries }: SentBatch): Placed[] {
  const runs = listOf(reply)
  const places: Placed[] = []
  for (let i = 0; i < runs.length; i += 2) {
    const first = runs[i + 1] ?? null
    const delayedId = `${options.includes('DELAY') ? 'later:' : ''}${first}`
    const [location, isDuplicate] = Array.isArray(first) ? first : [delayedId, 0]
    const [, time, sequence] = /^((?:later:)?\d+)-(\d+)$/.exec(`${location}`) ?? []
    for (let step = 0; time !== undefined && step < Number(runs[i]); step += 1)
      places.push({
        location: `${time}-${Number(sequence) + step}`,
        isDuplicate: isDuplicate === 1,
      })
  }
  if (places.length === entries.length) return places
  throw new Error(`a batch of ${entries.length} entries was answered ${formatPlain(reply)}`)
}
