// Milliseconds as the durations of protobuf, and back.

type Duration = { seconds: bigint; nanos: number }

export function durationOf(ms: number): Duration {
  return { seconds: BigInt(Math.floor(ms / 1_000)), nanos: Math.round((ms % 1_000) * 1e6) }
}

export function msOf({ seconds, nanos }: Duration): number {
  return Number(seconds) * 1_000 + nanos / 1e6
}
