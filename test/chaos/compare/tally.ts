// Counts what became of the writes of a round.

/** A shorter time without an acknowledgement is ordinary latency. */
export const OUTAGE_MS_MIN = 100

export type Tally = {
  readonly acknowledged: number
  /** Acknowledged, and not in the stream. */
  readonly lost: number
  /** In the stream more than once, whether acknowledged or not. */
  readonly doubled: number
  readonly secondsWithoutService: number
}

/**
 * @param acknowledged the time of each acknowledgement by the ID of its write, in the order of time
 * @param stored the IDs that were read back
 * @param span from the start of the fault to the end of the load
 */
export function tallyOf(
  acknowledged: ReadonlyMap<string, number>,
  stored: readonly string[],
  span: { readonly from: number; readonly to: number },
): Tally {
  const copies = Map.groupBy(stored, id => id)
  const times = [...acknowledged.values()].filter(time => span.from < time && time < span.to)
  const gaps = [...times, span.to].map((time, i) => time - (times[i - 1] ?? span.from))
  const outages = gaps.filter(ms => ms >= OUTAGE_MS_MIN)
  return {
    acknowledged: acknowledged.size,
    lost: [...acknowledged.keys()].filter(id => !copies.has(id)).length,
    doubled: [...copies.values()].filter(({ length }) => length > 1).length,
    secondsWithoutService: outages.reduce((sum, ms) => sum + ms, 0) / 1000,
  }
}
