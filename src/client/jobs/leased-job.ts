// A job as a node has sent it: alone, or in a series, where its token and its fields are made only on demand.

import { fillPattern } from '../../base/id-series.ts'
import { OWN_FIELDS } from '../../base/job-options.ts'
import type { Field } from '../../gen/slotcast/v1/stream.ts'
import type { LeasedJob } from '../../gen/slotcast/v1/work.ts'
import type { PackedEntries } from '../consume/packed-reader.ts'

/** These do not count among a job's `fields`. */
const HIDDEN = new Set(OWN_FIELDS.filter(name => name !== 'order' && name !== 'keep-result'))

export type Leased = Readonly<Omit<LeasedJob, 'series' | 'first'>>

export class LeasedSeries {
  /** Its `token` and `entry` are patterns. */
  readonly common: Leased
  readonly first: number
  readonly packed: PackedEntries
  readonly dataField: number
  /** -1: its jobs have no `id`. */
  readonly idField: number
  readonly furtherFields: readonly number[]

  constructor(common: Leased, first: number, packed: PackedEntries) {
    this.common = common
    this.first = first
    this.packed = packed
    const names = packed.names.map(String)
    this.dataField = names.indexOf('data')
    this.idField = names.indexOf('id')
    this.furtherFields = names.flatMap((name, i) => (HIDDEN.has(name) ? [] : i))
  }

  jobs(): SeriesJob[] {
    const [before = '', after = ''] = this.common.entry.split('*')
    const jobs: SeriesJob[] = []
    for (let i = 0; i < this.packed.count; i += 1)
      jobs.push(new SeriesJob(this, i, before + (this.first + i) + after))
    return jobs
  }
}

export class SeriesJob implements Leased {
  readonly series: LeasedSeries
  /** Its place in the series, from 0. */
  readonly index: number
  readonly entry: string
  readonly queue: string
  readonly delivery: number
  readonly id: string
  readonly keepResult = false
  readonly hasRecap = false
  readonly tenant = ''
  readonly timeout: Leased['timeout']

  constructor(series: LeasedSeries, index: number, entry: string) {
    this.series = series
    this.index = index
    this.entry = entry
    this.queue = series.common.queue
    this.delivery = series.common.delivery
    this.id = series.idField < 0 ? '' : series.packed.text(index, series.idField)
    this.timeout = series.common.timeout
  }

  get token(): string {
    return fillPattern(this.series.common.token, this.series.first + this.index)
  }

  get idempotencyKey(): string {
    return fillPattern(this.series.common.idempotencyKey, this.series.first + this.index)
  }

  get data(): Buffer {
    return this.series.packed.value(this.index, this.series.dataField)
  }

  get fields(): Field[] {
    const { packed, furtherFields } = this.series
    return furtherFields.map(i => ({
      name: packed.names[i] as Buffer,
      value: packed.value(this.index, i),
    }))
  }
}

/** The data of a job: as text if that is sure to be what its bytes say, which saves checking them. */
export function dataOf(job: Leased): Buffer | string {
  const text =
    job instanceof SeriesJob
      ? job.series.packed.text(job.index, job.series.dataField)
      : job.data.toString()
  return text.includes('\ufffd') ? job.data : text
}
