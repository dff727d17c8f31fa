// The function that a run calls. Its word takes the place of the script's SHA-1 (script-run.ts):
//
//   id of the library (40 bytes), flags as bits (2 decimal digits), name

import { libraryId, NAME_BYTES_MAX } from '../lua/library.ts'
import { FLAGS, type ScriptFlag } from '../lua/shebang.ts'

/** Hexadecimal digits of a SHA-1. */
export const SHA_DIGITS = 40
const FLAG_DIGITS = 2
const NAME_AT = SHA_DIGITS + FLAG_DIGITS
/** No library has this id. */
const NO_LIBRARY = libraryId('-'.repeat(SHA_DIGITS))

/** By bits. */
const FLAG_SETS: readonly ReadonlySet<ScriptFlag>[] = Array.from(
  { length: 2 ** FLAGS.length },
  (_, bits) => new Set(FLAGS.filter((_flag, i) => (bits & (1 << i)) !== 0)),
)

export function calleeWord(library: string, name: string, flags: readonly string[]): string {
  const bits = FLAGS.reduce((sum, flag, i) => sum + (flags.includes(flag) ? 1 << i : 0), 0)
  return library + String(bits).padStart(FLAG_DIGITS, '0') + name
}

/** For a function that the leader does not know. The run fails at its place in a transaction or a producer session. */
export function missingCalleeWord(name: Buffer): string {
  return calleeWord(NO_LIBRARY, name.toString('latin1', 0, NAME_BYTES_MAX), [])
}

/** Whether a word of so many bytes names a function, not a script. */
export function isCallee(length: number): boolean {
  return length > SHA_DIGITS
}

/** The key of the word's script or library in a `ScriptTable`. */
export function scriptIdOf(word: string): string {
  return isCallee(word.length) ? word.slice(0, SHA_DIGITS) : word
}

export function calleeName(word: string): string {
  return word.slice(NAME_AT)
}

export function calleeFlags(word: string): ReadonlySet<ScriptFlag> {
  return FLAG_SETS[Number(word.slice(SHA_DIGITS, NAME_AT))] as ReadonlySet<ScriptFlag>
}
