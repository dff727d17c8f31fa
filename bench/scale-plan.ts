// What the phase `scale` is asked to measure.

export const SCALE_ROWS = ['partitioned', 'plain', 'xadd', 'redis', 'idle'] as const
export type ScaleRow = (typeof SCALE_ROWS)[number]

export type ScalePlan = {
  readonly sizes: readonly number[]
  readonly rows: readonly ScaleRow[]
  /** Of a core, for each node. */
  readonly percent: number
  /** Of one round. */
  readonly seconds: number
  /** For each node, since they share the cores while they compile their code. */
  readonly warmUpSeconds: number
  /** Jobs or commands, for each node. */
  readonly inFlight: number
}
