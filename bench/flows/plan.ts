// The everyday flows with their targets, and what a run measures of them.

export type Flow = {
  readonly what: string
  /** `group`: the consumers share one group. `groups`: each has its own. */
  readonly kind: 'group' | 'groups' | 'list' | 'xread' | 'pubsub'
  readonly consumers: number
  /** Messages a second. */
  readonly rate: number
  /** The most CPU time and p50, as ratios to durable Redis, and the most commits for a message. */
  readonly targets: { readonly cpu: number; readonly p50: number; readonly commits?: number }
}

export const FLOWS: Readonly<Record<string, Flow>> = {
  'group-200': {
    what: 'a group of 20, 200/s',
    kind: 'group',
    consumers: 20,
    rate: 200,
    targets: { cpu: 2, p50: 1.3, commits: 2 },
  },
  'group-2000': {
    what: 'a group of 20, 2,000/s',
    kind: 'group',
    consumers: 20,
    rate: 2_000,
    targets: { cpu: 1.1, p50: 1.5, commits: 2 },
  },
  list: {
    what: '20 in BLPOP, 2,000/s',
    kind: 'list',
    consumers: 20,
    rate: 2_000,
    targets: { cpu: 1.5, p50: 2 },
  },
  groups: {
    what: '50 groups, 200/s',
    kind: 'groups',
    consumers: 50,
    rate: 200,
    targets: { cpu: 1, p50: 1.5 },
  },
  xread: {
    what: '1,000 in XREAD BLOCK, 20/s',
    kind: 'xread',
    consumers: 1_000,
    rate: 20,
    targets: { cpu: 1, p50: 1.2 },
  },
  pubsub: {
    what: '1,000 subscribers, 20/s',
    kind: 'pubsub',
    consumers: 1_000,
    rate: 20,
    targets: { cpu: 1.3, p50: 1.1 },
  },
}

export const FLOW_PEERS = ['redis', 'nats', 'nats-fsync'] as const

export type FlowsPlan = {
  /** Keys of FLOWS. */
  readonly names: readonly string[]
  readonly peers: readonly (typeof FLOW_PEERS)[number][]
  /** The program of another build of Slotcast, which is then a further peer. */
  readonly baseline: string | null
  readonly seconds: number
  readonly warmUpSeconds: number
}
