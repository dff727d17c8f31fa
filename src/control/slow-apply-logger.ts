// Reports shards that take long to apply committed entries, after a start with a long log or at an expensive entry.

import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/log.ts'
import type { Index, Ms, ShardId } from '../base/types.ts'
import type { Replica } from '../replica/replica.ts'

type Lag = {
  /** Commit index when the replica was first seen behind. It has not applied that entry yet. */
  readonly target: Index
  readonly since: Ms
  /** Time of the last report. Null: none was due so far. */
  reportedAt: Ms | null
}

type Replicas = ReadonlyMap<
  ShardId,
  Pick<Replica<unknown>, 'shard' | 'applied' | 'commit' | 'isApplying'>
>

const SAMPLE_EVERY_MS: Ms = 1_000
/** Delay before the first report, and the time between reports. */
const REPORT_EVERY_MS: Ms = 5_000

export class SlowApplyLogger {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #logger: Pick<Logger, 'info'>
  readonly #replicas: Replicas
  readonly #lags = new Map<ShardId, Lag>()
  /** When an entry was last seen that had been committed at the sample before, and was not applied. */
  #behindAt: Ms = Number.NEGATIVE_INFINITY
  #sampledAt: Ms = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonic'>, logger: Pick<Logger, 'info'>, replicas: Replicas) {
    this.#clock = clock
    this.#logger = logger
    this.#replicas = replicas
  }

  /** Whether a shard has lately been a second or more behind. It takes two samples to see that again. */
  get isBusy(): boolean {
    return this.#sampledAt - this.#behindAt < 3 * SAMPLE_EVERY_MS
  }

  /** One sentence for each shard that is behind now. */
  get sentences(): readonly string[] {
    return [...this.#replicas.values()]
      .filter(({ shard }) => (this.#lags.get(shard)?.reportedAt ?? null) !== null)
      .map(({ shard, applied, commit }) => `shard ${shard} applies entry ${applied} of ${commit}`)
  }

  /** Runs at the end of every turn. */
  flush(): void {
    const now = this.#clock.monotonic()
    if (now - this.#sampledAt < SAMPLE_EVERY_MS) return
    this.#sampledAt = now
    for (const { shard, applied, commit, isApplying } of this.#replicas.values()) {
      // `applied` includes the entry that is being applied.
      const done = isApplying ? applied - 1 : applied
      const lag = this.#lags.get(shard)
      if (lag !== undefined && done < lag.target) this.#behindAt = now
      if (lag === undefined || done >= lag.target) {
        if (done >= commit) this.#lags.delete(shard)
        else this.#lags.set(shard, { target: commit, since: now, reportedAt: null })
      } else if (now - (lag.reportedAt ?? lag.since) >= REPORT_EVERY_MS) {
        lag.reportedAt = now
        const seconds = Math.round((now - lag.since) / 1_000)
        this.#logger.info({ shard, entry: applied, of: commit, seconds }, 'applying the log')
      }
    }
  }
}
