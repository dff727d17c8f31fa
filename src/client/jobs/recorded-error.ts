// Turns the error of a step into JSON, and makes it again in a later run (decision 64).
//
// A field that cannot be recorded must not read as missing, or the handler would take another branch. It ends the job.

import { types } from 'node:util'
import { getOrMake } from '../../base/get-or-make.ts'
import { UnrecoverableError, VERDICT } from '../errors.ts'
import {
  inheritedBy,
  newErrorOf,
  prototypesFrom,
  type RecordedClass,
  recordClassOf,
} from './error-classes.ts'
import { failureOf, propertyOf } from './thrown.ts'

const LANGUAGE = 'typescript'
/** The broker takes 64 KiB. The rest is for what the classes note later. */
const BYTES_MAX = 62 * 1024
/** An error that is too large is recorded again without its longer texts and lists, and then with less of its depth. */
const SIZES = [
  { depth: 8, textLength: BYTES_MAX, items: 1_000 },
  { depth: 8, textLength: 4_000, items: 20 },
  { depth: 3, textLength: 1_000, items: 10 },
  { depth: 1, textLength: 200, items: 0 },
] as const
const VALUES_MAX = 4_000
/** Whatever prints an error reads these, so they are cut or left out instead. */
const PRINTED = new Set(['name', 'message', 'stack', 'cause', 'errors', 'toJSON', 'then'])

type Size = (typeof SIZES)[number]
type Fields = { readonly [name: string]: Recorded }
type RecordedError = {
  readonly class: RecordedClass
  readonly fields: Fields
  readonly hidden: Fields
  readonly verdict?: unknown
}
type Recorded =
  | null
  | boolean
  | number
  | string
  | readonly Recorded[]
  | { readonly object: Fields }
  | { readonly error: RecordedError }
  | { readonly type: keyof typeof TYPES; readonly value: Recorded }
  | typeof LOST
type Lose = (what: string) => never

const LOST = { lost: true } as const
/** How to make each value that JSON lacks. */
const TYPES = {
  undefined: (): undefined => undefined,
  number: Number,
  bigint: BigInt,
  Date: (ms: number): Date => new Date(ms),
  Buffer: (text: string): Buffer => Buffer.from(text, 'base64'),
  Set: (items: unknown[]): Set<unknown> => new Set(items),
  Map: (pairs: [unknown, unknown][]): Map<unknown, unknown> => new Map(pairs),
  Headers: (pairs: [string, string][]): Headers => new Headers(pairs),
} as const

/** The fields that restored objects lack. */
const lostFields = new WeakMap<object, Set<string>>()

function typedOf(value: unknown): readonly [keyof typeof TYPES, unknown] | null {
  if (value === undefined) return ['undefined', null]
  if (typeof value === 'bigint') return ['bigint', String(value)]
  if (typeof value === 'number') return Number.isFinite(value) ? null : ['number', String(value)]
  if (types.isDate(value)) return ['Date', value.getTime()]
  if (Buffer.isBuffer(value)) return ['Buffer', value.toString('base64', 0, BYTES_MAX)]
  if (types.isSet(value)) return ['Set', value.values().take(VALUES_MAX).toArray()]
  if (types.isMap(value)) return ['Map', value.entries().take(VALUES_MAX).toArray()]
  return propertyOf(value, Symbol.toStringTag) === 'Headers'
    ? ['Headers', [...(value as Headers)]]
    : null
}

class Recorder {
  readonly #size: Size
  readonly #around = new Set<unknown>()
  #left = VALUES_MAX

  constructor(size: Size) {
    this.#size = size
  }

  get isFull(): boolean {
    return this.#left < 0
  }

  /** @param isThrown it has to keep its class, whatever that is */
  record(value: unknown, depth: number, isThrown = false): Recorded {
    this.#left -= 1
    if (this.isFull || this.#around.has(value)) return LOST
    const [type, plain] = typedOf(value) ?? []
    if (type !== undefined) {
      const recorded = this.record(plain, type === 'Headers' ? 0 : depth)
      return recorded === LOST ? LOST : { type, value: recorded }
    }
    if (typeof value === 'string') return value.length > this.#size.textLength ? LOST : value
    if (value === null || typeof value === 'boolean' || typeof value === 'number') return value
    if (typeof value !== 'object' || depth > this.#size.depth || ArrayBuffer.isView(value))
      return LOST
    this.#around.add(value)
    const recorded = this.#recordObject(value, depth + 1, isThrown)
    this.#around.delete(value)
    return recorded
  }

  #recordObject(value: object, depth: number, isThrown: boolean): Recorded {
    if (Array.isArray(value)) {
      if (value.length > this.#size.items) return LOST
      const items = Array.from(value, each => this.record(each, depth))
      return items.includes(LOST) ? LOST : items
    }
    const isPlain = prototypesFrom(Object.getPrototypeOf(value)).length === 0
    if (value instanceof Error || types.isNativeError(value) || (isThrown && !isPlain))
      return { error: this.#recordError(value, depth) }
    if (isPlain) return { object: this.#fieldsOf(value, Object.keys(value), depth) }
    // An instance, such as a response, gives only its simple values. The others may lead to a socket.
    const names = [
      ...Object.keys(value),
      ...inheritedBy(value, 'get'),
      ...inheritedBy(value, 'value'),
    ]
    return { object: this.#fieldsOf(value, names, Number.POSITIVE_INFINITY) }
  }

  /** Getters count too, since they are how an error shows its private fields. */
  #recordError(error: object, depth: number): RecordedError {
    const shown = Object.keys(error)
    const all = [
      ...Object.getOwnPropertyNames(error),
      ...inheritedBy(error, 'get'),
      'name',
      'message',
    ]
    const others = [...new Set(all).difference(new Set(shown))]
    const [hidden, fields] = [
      this.#fieldsOf(error, others, depth),
      this.#fieldsOf(error, shown, depth),
    ]
    return { class: recordClassOf(error), hidden, fields, verdict: propertyOf(error, VERDICT) }
  }

  #fieldsOf(value: object, names: readonly string[], depth: number): Fields {
    const all = names.slice(0, VALUES_MAX).flatMap(name => {
      // The getter for a field that an earlier run has lost would end the job.
      const isLost = lostFields.get(value)?.has(name) === true
      const field = isLost ? () => {} : propertyOf(value, name)
      const recorded = this.record(field, depth)
      if (recorded !== LOST || !PRINTED.has(name)) return [[name, recorded]]
      return typeof field === 'string' ? [[name, field.slice(0, this.#size.textLength)]] : []
    })
    return Object.fromEntries(all)
  }
}

/** Describes anything that can be thrown as it is now, and never throws. @returns a function that gives the bytes */
export function recordError(error: unknown): () => Buffer {
  const { type, message } = failureOf(error)
  const head = { type: type.slice(0, 256), message: message.slice(0, 256), language: LANGUAGE }
  for (const size of SIZES)
    try {
      const recorder = new Recorder(size)
      const thrown = recorder.record(error, 0, true)
      const encode = (): Buffer => Buffer.from(JSON.stringify({ ...head, thrown }))
      if (thrown !== LOST && !recorder.isFull && encode().length <= BYTES_MAX) return encode
    } catch {
      // A proxy may throw at any touch. Without `thrown`, a later run says that it cannot make the error again.
    }
  return () => Buffer.from(JSON.stringify(head))
}

function restoreInto(target: object, fields: Fields, enumerable: boolean, lose: Lose): object {
  for (const [name, each] of Object.entries(fields)) {
    const isLost = propertyOf(each, 'lost') === true
    if (isLost) getOrMake(lostFields, target, () => new Set()).add(name)
    const descriptor = isLost
      ? { get: () => lose(`its field ${name}, which was too large or no plain data`) }
      : { value: restore(each, lose), enumerable, writable: true }
    Object.defineProperty(target, name, { ...descriptor, configurable: true })
  }
  return target
}

function restore(recorded: Recorded, lose: Lose, isThrown = false): unknown {
  if (typeof recorded !== 'object' || recorded === null) return recorded
  if ('object' in recorded) return restoreInto({}, recorded.object, true, lose)
  if ('type' in recorded) return TYPES[recorded.type](restore(recorded.value, lose) as never)
  if (!('error' in recorded)) return (recorded as Recorded[]).map(each => restore(each, lose))
  const { fields, hidden, verdict } = recorded.error
  const error = newErrorOf(recorded.error.class, isThrown, lose)
  if (verdict !== undefined) Object.defineProperty(error, VERDICT, { value: verdict })
  return restoreInto(restoreInto(error, hidden, false, lose), fields, true, lose)
}

/**
 * @param giveUp gets the error that ends the job if this one, or a part that the handler uses, cannot be made again
 * @returns what the step `name` has thrown
 */
export function restoreError(
  name: string,
  bytes: Buffer,
  giveUp: (error: Error) => never,
): unknown {
  let what = ''
  const refuse = (reason: string): never =>
    giveUp(
      new UnrecoverableError(
        `the step ${JSON.stringify(name)} has thrown an error in an earlier run${what}, ${reason}`,
      ),
    )
  try {
    const { type, message, language, thrown } = JSON.parse(bytes.toString())
    what = ` (${type}: ${message})`
    if (language !== LANGUAGE) throw new Error('a worker in another language has recorded it')
    if (thrown === undefined) throw new Error('it could not be recorded')
    return restore(thrown, part => refuse(`and this worker lacks ${part}`), true)
  } catch (error) {
    return refuse(`which this worker cannot make again: ${propertyOf(error, 'message')}`)
  }
}
