// The registers of a HyperLogLog as runs, in Redis' bytes:
//
//   00llllll            l + 1 registers of 0
//   01llllll llllllll   the same, for more than 64
//   1vvvvvll            l + 1 registers of v + 1
//
// One set of registers has many encodings. A change is made as Redis makes it, so that both have the same bytes.

export const SPARSE_VALUE_MAX = 32
const SHORT_ZEROS_MAX = 64
const VALUES_MAX = 4
/** Runs that are looked at after a change, to join them with their successors. */
const JOIN_STEPS = 5

const isValue = (byte: number): boolean => byte >= 0x80
const sizeOf = (byte: number): number => (byte >> 6 === 1 ? 2 : 1)
const valueIn = (byte: number): number => (isValue(byte) ? ((byte >> 2) & 31) + 1 : 0)

function lengthAt(runs: ArrayLike<number>, at: number): number {
  const byte = runs[at] as number
  if (isValue(byte)) return (byte & 3) + 1
  return sizeOf(byte) === 1 ? byte + 1 : (((byte & 63) << 8) | (runs[at + 1] ?? 0)) + 1
}

export function runOf(value: number, length: number): number[] {
  const last = length - 1
  if (length === 0) return []
  if (value > 0) return [0x80 | ((value - 1) << 2) | last]
  return length <= SHORT_ZEROS_MAX ? [last] : [0x40 | (last >> 8), last & 0xff]
}

/** Raises `registers` to the values of `runs`. @returns false: the runs are not as long as `registers` */
export function mergeRuns(runs: Uint8Array, registers: Uint8Array): boolean {
  let first = 0
  for (let at = 0; at < runs.length; at += sizeOf(runs[at] as number)) {
    const end = first + lengthAt(runs, at)
    if (end > registers.length || at + sizeOf(runs[at] as number) > runs.length) return false
    const value = valueIn(runs[at] as number)
    for (let i = first; value > 0 && i < end; i += 1)
      registers[i] = Math.max(registers[i] as number, value)
    first = end
  }
  return first === registers.length
}

/**
 * Sets a register to a higher value, of at most SPARSE_VALUE_MAX.
 *
 * @returns false: the runs would grow beyond `bytesMax`, and are unchanged
 */
export function raiseInRuns(
  runs: number[],
  index: number,
  value: number,
  bytesMax: number,
): boolean {
  let [at, previous, first] = [0, 0, 0]
  for (let length = lengthAt(runs, 0); first + length <= index; length = lengthAt(runs, at)) {
    first += length
    previous = at
    at += sizeOf(runs[at] as number)
  }
  const old = runs[at] as number
  const after = first + lengthAt(runs, at) - index - 1
  const parts = runOf(valueIn(old), index - first).concat(
    runOf(value, 1),
    runOf(valueIn(old), after),
  )
  const growth = parts.length - sizeOf(old)
  if (growth > 0 && runs.length + growth > bytesMax) return false
  // biome-ignore lint/plugin: at most five bytes
  runs.splice(at, sizeOf(old), ...parts)
  joinFrom(runs, previous)
  return true
}

function joinFrom(runs: number[], from: number): void {
  for (let step = 0, at = from; step < JOIN_STEPS && at + 1 < runs.length; step += 1) {
    const value = valueIn(runs[at] as number)
    const isAlike = value > 0 && value === valueIn(runs[at + 1] as number)
    const length = isAlike ? lengthAt(runs, at) + lengthAt(runs, at + 1) : Infinity
    if (length <= VALUES_MAX) runs.splice(at, 2, runOf(value, length)[0] as number)
    else at += sizeOf(runs[at] as number)
  }
}
