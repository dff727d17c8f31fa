// Checks the arguments of a command. Invalid ones would break the connection, and with it other calls.

import { limits } from '../base/limits.ts'
import { nearest } from '../base/nearest.ts'
import { UsageError } from './errors.ts'
import { isBytes, type Word } from './session/call.ts'

const UTF8_BYTES_A_UNIT = 3
const NUMBER_BYTES_MAX = 24
const LONE_SURROGATE = /\p{Surrogate}/u

/**
 * For callers without a type checker: `undefined` would be stored as text, and an object has no bytes.
 *
 * @returns what is wrong with a command, or null
 */
export function wrongWords(args: readonly Word[]): UsageError | null {
  // The exact size only matters for very large arguments.
  if (bytesAtMost(args) <= limits.valueBytesMax) return null
  const wrong = args.findIndex(word => wordBytesAtMost(word) === Infinity)
  if (wrong >= 0)
    return new UsageError(
      `${nameOf(args, wrong)} is ${kindOf(args[wrong])}, not a string, a number or bytes`,
    )
  const bytes = args.reduce<number>((sum, word) => sum + bytesOf(word), 0)
  const { valueBytesMax, commandBytesMax } = limits
  const large = args.find(word => bytesOf(word) > valueBytesMax)
  if (large !== undefined)
    return new UsageError(`a value has ${bytesOf(large)} bytes; the limit is ${valueBytesMax}`)
  if (bytes <= commandBytesMax) return null
  return new UsageError(`${args[0]} has ${bytes} bytes; the limit is ${commandBytesMax}`)
}

/** What is wrong with the XADD that has these parts, or null. */
export function wrongAppend(
  key: Word,
  head: readonly Word[],
  fields: readonly Word[],
): UsageError | null {
  const bytes = wordBytesAtMost(key) + bytesAtMost(head) + bytesAtMost(fields)
  return bytes <= limits.valueBytesMax ? null : wrongWords(['XADD', key, ...head, ...fields])
}

function bytesAtMost(words: readonly Word[]): number {
  let bytes = 0
  for (const word of words) bytes += wordBytesAtMost(word)
  return bytes
}

/** @returns Infinity: it is not a word */
function wordBytesAtMost(word: Word | undefined): number {
  if (typeof word === 'string') return word.length * UTF8_BYTES_A_UNIT
  if (isBytes(word)) return word.length
  const isWrong = word === undefined || typeof word === 'object' || typeof word === 'function'
  return isWrong ? Infinity : NUMBER_BYTES_MAX
}

/** A string is iterable too, but its characters are not arguments. */
export function checkList(streams: readonly string[]): void {
  if (!Array.isArray(streams)) throw new UsageError('streams must be an array of names')
}

/** Text or bytes would be stored as one field for each position, and a `Map` as none. */
export function checkFields(fields: unknown): void {
  const isObject = typeof fields === 'object' && fields !== null
  if (isObject && !(Symbol.iterator in fields)) return
  const kind = isObject ? `an iterable (${fields.constructor?.name})` : kindOf(fields)
  throw new UsageError(`fields must be an object such as { name: value }, not ${kind}`)
}

/** @throws UsageError unless `value` is absent, or a whole number from `least` on */
export function checkWhole(name: string, value: number | undefined, least = 0): void {
  if (value !== undefined && !(Number.isSafeInteger(value) && value >= least))
    throw new UsageError(
      `${name} must be a whole number of at least ${least}, not ${typeof value === 'string' ? `the text '${value}'` : value}`,
    )
}

/** @throws UsageError unless `value` is absent, or has some text */
export function checkText(name: string, value: string | undefined): void {
  if (value !== undefined && (typeof value !== 'string' || value === ''))
    throw new UsageError(`${name} must be a string that is not empty`)
  // UTF-8 would turn different names into the same one.
  if (value !== undefined && LONE_SURROGATE.test(value))
    throw new UsageError(`${name} has half of a surrogate pair, which is not valid Unicode`)
}

/** @throws UsageError unless `value` is absent, or a boolean */
export function checkFlag(name: string, value: boolean | undefined): void {
  if (value !== undefined && typeof value !== 'boolean')
    throw new UsageError(`${name} must be true or false`)
}

/** A misspelled setting would otherwise be ignored. @throws UsageError if `given` has a name that is not `known` */
export function checkNames(given: object, known: readonly string[]): void {
  for (const name of Object.keys(given))
    if (!known.includes(name))
      throw new UsageError(
        `there is no setting ${name}, only ${known.join(', ')}; did you mean ${nearest(name, known)}?`,
      )
}

function bytesOf(word: Word): number {
  return typeof word === 'object' ? word.length : Buffer.byteLength(String(word))
}

/** XADD and HSET end with pairs of a field and its value. */
function nameOf(args: readonly Word[], i: number): string {
  const isValue = (args[0] === 'XADD' || args[0] === 'HSET') && i > 2 && (args.length - i) % 2 === 1
  const field = isValue && typeof args[i - 1] === 'string' ? ` (after ${args[i - 1]})` : ''
  return `argument ${i + 1} of ${args[0]}${field}`
}

export function kindOf(word: unknown): string {
  if (word === undefined || word === null) return String(word)
  if (Array.isArray(word)) return 'an array'
  return typeof word === 'object' ? 'an object' : `a ${typeof word}`
}

/** Unlike `instanceof`, this knows the promises of other realms and libraries. */
export function isPromise<T>(value: unknown): value is Promise<T> {
  return typeof (value as Promise<T> | null | undefined)?.then === 'function'
}
