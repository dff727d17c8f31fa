// The time at which a message was due, written at the beginning of its value.

export const STAMP_MARK = '@'
const DIGITS = 16

/** The same clock in all threads. */
export const nowMicros = (): number => Number(process.hrtime.bigint() / 1000n)

/** Writes `micros` over the beginning of the value in `request`, which starts with STAMP_MARK. */
export function stamp(request: string, micros: number): string {
  const at = request.indexOf(STAMP_MARK) + 1
  return request.slice(0, at) + String(micros).padStart(DIGITS, '0') + request.slice(at + DIGITS)
}

/** Milliseconds since the stamp whose mark is at `at`. */
export function ageMs(text: string, at: number): number {
  return (nowMicros() - Number(text.slice(at + 1, at + 1 + DIGITS))) / 1000
}
