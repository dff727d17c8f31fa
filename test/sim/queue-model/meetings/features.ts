// The features of queues, and how often two of them have met in one job or one id.
//
// A job has an option that it was added with, a setting that applied while it was unfinished, a cell that its handler
// has asked for, and a call or an event that has found it.

const OPTIONS = [
  ...['id', 'unique', 'replace', 'order', 'delay', 'schedule', 'tenant', 'timeout'],
  ...['keepResult', 'rememberIds'],
] as const
const SETTINGS = ['limit', 'pause', 'partitions', 'groups', 'retention', 'keepFinished'] as const
const CELLS = ['step', 'caught error', 'sleep', 'signal', 'children'] as const
const CALLS = ['get', 'retry', 'retryAll', 'redrive', 'remove', 'removeAll', 'seek'] as const
const EVENTS = ['giving partitions', 'restore', 'slot move', 'failover', 'upgrade'] as const

export const FEATURES = [...OPTIONS, ...SETTINGS, ...CELLS, ...CALLS, ...EVENTS] as const
export type Feature = (typeof FEATURES)[number]

/** The jobs of a schedule have no id and no delay, so nothing that needs one of these can meet it. */
const NOT_SCHEDULED: readonly Feature[] = [
  ...(['id', 'unique', 'replace', 'delay', 'keepResult', 'rememberIds'] as const),
]

/** Each pair must meet so often in so many seeds. */
const MEETINGS_MIN = 100
const SEEDS = 2_000
const SHOWN = 10
const AND = ' + '

export const isPair = (counted: string): boolean => counted.includes(AND)

/** The pairs among `features` that may meet. */
export function pairsOf(features: ReadonlySet<Feature>): string[] {
  const own = FEATURES.filter(feature => features.has(feature))
  const excludes = (a: Feature, b: Feature): boolean =>
    a === 'schedule' && NOT_SCHEDULED.includes(b)
  return own.flatMap((a, i) =>
    own.slice(i + 1).flatMap(b => (excludes(a, b) || excludes(b, a) ? [] : `${a}${AND}${b}`)),
  )
}

/** Fewer than `SEEDS` seeds leave too much to chance, so no pair is too rare in them. */
export function judgePairs(
  totals: ReadonlyMap<string, number>,
  seeds: number,
): { text: string; isTooRare: boolean } {
  const pairs = pairsOf(new Set(FEATURES))
    .map(pair => ({ pair, count: totals.get(pair) ?? 0 }))
    .sort((a, b) => a.count - b.count)
  const least = seeds < SEEDS ? 0 : Math.floor((MEETINGS_MIN * seeds) / SEEDS)
  const rare = pairs.filter(({ count }) => count < least).length
  const lines = [
    `The rarest of ${pairs.length} pairs of features:`,
    ...pairs
      .slice(0, Math.max(SHOWN, rare))
      .map(({ pair, count }) => `${`${count}`.padStart(7)} ${pair}`),
    ...(least > 0 ? [`${rare} pairs have met fewer than ${least} times`] : []),
  ]
  return { text: lines.join('\n'), isTooRare: rare > 0 }
}
