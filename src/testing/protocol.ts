// The lines of JSON between a test library and `slotcast dev --json`, which docs/reference/test-clusters.md describes.

export type ClusterOptions = {
  /** Default: 3. */
  readonly nodes?: 1 | 3
  /** True: a Redis Cluster to Redis clients. False: a plain Redis, with Sentinels. Default: true for three nodes. */
  readonly slots?: boolean
  /** The password of the user `default`. Default: none. */
  readonly password?: string
  /** Settings, such as `{ SLOTCAST_NODE_LOG_LEVEL: 'debug' }`. Those of this process are not passed on. */
  readonly env?: Readonly<Record<string, string>>
  /** How long the start, and each `killLeader`, may take. Default: 30,000. */
  readonly timeoutMs?: number
}

export type TestNode = {
  /** `n1`. */
  readonly name: string
  /** With `port`, the address for Redis clients. */
  readonly host: string
  readonly port: number
  /** `host:port`. */
  readonly grpcAddress: string
  /** The console, the JSON API and the metrics, without a slash at the end. */
  readonly httpUrl: string
  readonly logFile: string
}

/** The answer to the options, once all nodes are ready. */
export type Started = {
  readonly dataDir: string
  readonly seeds: string[]
  readonly redisUrl: string
  readonly nodes: TestNode[]
}

export type Killed = { readonly node: TestNode }

export type Answer<T> =
  | ({ readonly ok: true } & T)
  | { readonly ok: false; readonly code: 'usage' | 'failed'; readonly error: string }

export const TIMEOUT_MS = 30_000
