// The rows and steps of the phase `backlogs`.

export type Shape = {
  readonly memoryMiB: number
  readonly streams: number
  /** Of the values in each stream. */
  readonly kiB: number
  /** `delayed`: the entries wait. `excess`: it is more than the nodes take, so writing ends when they refuse. */
  readonly kind?: 'delayed' | 'excess'
}

export const SHAPES: Readonly<Record<string, Shape>> = {
  '256': { memoryMiB: 384, streams: 256, kiB: 8_192 },
  '2000': { memoryMiB: 384, streams: 2_000, kiB: 200 },
  delayed: { memoryMiB: 384, streams: 1, kiB: 1_000_000, kind: 'delayed' },
  // These two have the same bytes, so that their CPU times differ only by the number of streams.
  '1000': { memoryMiB: 1_024, streams: 1_000, kiB: 2_000 },
  '10000': { memoryMiB: 1_024, streams: 10_000, kiB: 200 },
  '100000': { memoryMiB: 4_096, streams: 100_000, kiB: 10 },
  'stream-limit': { memoryMiB: 384, streams: 100_000, kiB: 10, kind: 'excess' },
  'file-limit': { memoryMiB: 384, streams: 2_000, kiB: 4_000, kind: 'excess' },
}

/** In their order. The streams are written in any case, and `restore` includes `backup`. */
export const BACKLOG_STEPS = [
  'idle',
  'read',
  'kill',
  'copy',
  'move',
  'export',
  'backup',
  'drain',
  'restore',
] as const

export type BacklogPlan = {
  readonly rows: readonly string[]
  readonly steps: readonly (typeof BACKLOG_STEPS)[number][]
  /** 0: as fast as the nodes answer. */
  readonly mibPerSecond: number
  readonly valueBytes: number
  /** The part of each row's entries that is written. */
  readonly share: number
}
