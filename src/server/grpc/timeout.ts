// The header `grpc-timeout`, such as `100m`: how long the client waits for the end of its call.

const FORM = /^(\d{1,8})([HMSmun])$/
const UNIT_MS: Readonly<Record<string, number>> = {
  ...{ H: 3_600_000, M: 60_000, S: 1000 },
  ...{ m: 1, u: 1e-3, n: 1e-6 },
}

/** @returns milliseconds, or null when the header is malformed */
export function timeoutMs(header: string): number | null {
  const [, count, unit = ''] = FORM.exec(header) ?? []
  return count === undefined ? null : Number(count) * (UNIT_MS[unit] as number)
}
