// Turns the error of a step into JSON, and makes it again in a later run (docs/internals/decisions/0064-caught-errors.md).
//
// No process can look a class up by its name. So an error that was made again knows the names of its classes, and
// `instanceof` compares those.

import { types } from 'node:util'
import { UnrecoverableError, VERDICT } from '../errors.ts'
import { failureOf, propertyOf } from './thrown.ts'

const LANGUAGE = 'typescript'
const BYTES_MAX = 64 * 1024
/** An error that is too large is recorded again with shorter texts and lists, and then with less of its depth. */
const SIZES = [
  { depth: 8, textLength: 32_000, items: 1_000 },
  { depth: 8, textLength: 4_000, items: 20 },
  { depth: 3, textLength: 1_000, items: 10 },
  { depth: 1, textLength: 200, items: 0 },
] as const
const VALUES_MAX = 4_000
const CLASSES_MAX = 1_000
const CHAIN_MAX = 32

type Size = (typeof SIZES)[number]
type Fields = { readonly [name: string]: Recorded }
type RecordedError = {
  /** The names of its classes, from its own one up. */
  readonly classes: readonly string[]
  /** `instanceof` cannot ask this module about its class, which does not inherit from `Error` as a class does. */
  readonly isUnhooked: boolean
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
  | { readonly date: number }
  | { readonly bigint: string }
  | { readonly missing: true }

const MISSING: Recorded = { missing: true }
/** The prototypes of the errors that this process has recorded, by the names of their classes. */
const prototypes = new Map<string, object>()
const restoredClasses = new WeakMap<object, string>()

function chainOf(prototype: object | null): object[] {
  const chain: object[] = []
  for (let each = prototype; each && chain.length < CHAIN_MAX; each = Object.getPrototypeOf(each))
    if (Object.getPrototypeOf(each) !== null) chain.push(each)
  return chain
}

function classNamesOf(prototype: object | null): string[] {
  return chainOf(prototype).map(each => String(propertyOf(propertyOf(each, 'constructor'), 'name')))
}

function builtInOf(name: string | undefined): object | undefined {
  const type: unknown =
    /^(\w*Error|DOMException)$/.test(name ?? '') && propertyOf(globalThis, name as string)
  return typeof type === 'function' ? type.prototype : undefined
}

/** Getters count too, since they are how an error shows its private fields. */
function propertyNamesOf(value: object): Set<string> {
  const getters = chainOf(Object.getPrototypeOf(value)).flatMap(each =>
    Object.getOwnPropertyNames(each).filter(
      name => Object.getOwnPropertyDescriptor(each, name)?.get,
    ),
  )
  return new Set([...Object.getOwnPropertyNames(value), ...getters])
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
    if (typeof value === 'string') return value.slice(0, this.#size.textLength)
    if (value === null || typeof value === 'boolean' || typeof value === 'number') return value
    if (typeof value === 'bigint') return { bigint: String(value) }
    if (typeof value !== 'object' || depth > this.#size.depth || this.isFull) return MISSING
    if (this.#around.has(value) || ArrayBuffer.isView(value)) return MISSING
    if (types.isDate(value)) return { date: value.getTime() }
    this.#around.add(value)
    const recorded = this.#recordObject(value, depth + 1, isThrown)
    this.#around.delete(value)
    return recorded
  }

  #recordObject(value: object, depth: number, isThrown: boolean): Recorded {
    if (Array.isArray(value))
      return value.slice(0, this.#size.items).map(each => this.record(each, depth))
    const isPlain = chainOf(Object.getPrototypeOf(value)).length === 0
    if (value instanceof Error || types.isNativeError(value) || (isThrown && !isPlain))
      return { error: this.#recordError(value, depth) }
    // An instance, such as a response, gives only its simple values. The others may lead to a socket.
    const names = isPlain ? Object.keys(value) : [...propertyNamesOf(value)]
    return { object: this.#fieldsOf(value, names, isPlain ? depth : Number.POSITIVE_INFINITY) }
  }

  #recordError(error: object, depth: number): RecordedError {
    const prototype = Object.getPrototypeOf(error)
    const classes = restoredClasses.get(error)?.split(' ') ?? classNamesOf(prototype)
    if (prototypes.size < CLASSES_MAX && !restoredClasses.has(error))
      prototypes.set(classes.join(' '), prototype)
    const isHooked =
      restoredClasses.has(error) ||
      builtInOf(classes[0]) !== undefined ||
      Object.prototype.isPrototypeOf.call(Error, error.constructor)
    const shown = Object.keys(error)
    const others = propertyNamesOf(error).add('name').add('message').difference(new Set(shown))
    const hidden = this.#fieldsOf(error, [...others], depth)
    const verdict = propertyOf(error, VERDICT)
    return {
      classes,
      isUnhooked: !isHooked,
      hidden,
      fields: this.#fieldsOf(error, shown, depth),
      verdict,
    }
  }

  #fieldsOf(value: object, names: readonly string[], depth: number): Fields {
    const all = names
      .slice(0, VALUES_MAX)
      .map(name => [name, this.record(propertyOf(value, name), depth)])
    return Object.fromEntries(all.filter(([, recorded]) => recorded !== MISSING))
  }
}

/** Describes anything that can be thrown, and never throws. */
export function recordError(error: unknown): Buffer {
  const { type, message } = failureOf(error)
  const head = { type: type.slice(0, 256), message: message.slice(0, 256), language: LANGUAGE }
  for (const size of SIZES)
    try {
      const recorder = new Recorder(size)
      const bytes = Buffer.from(
        JSON.stringify({ ...head, thrown: recorder.record(error, 0, true) }),
      )
      if (bytes.length <= BYTES_MAX && !recorder.isFull) return bytes
    } catch {
      // A proxy may throw at any touch. Without `thrown`, a later run says that it cannot make the error again.
    }
  return Buffer.from(JSON.stringify(head))
}

/** Once an error matches a class by its names, it becomes an instance of it, and so has its methods. */
function hasInstance(this: { readonly prototype: object }, value: unknown): boolean {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true
  const classes = restoredClasses.get(value as object)
  if (classes === undefined) return false
  const wanted = classNamesOf(this.prototype).join(' ')
  if (classes !== wanted && !classes.endsWith(` ${wanted}`)) return false
  Object.setPrototypeOf(value, this.prototype)
  return true
}

function prototypeFor({ classes, isUnhooked }: RecordedError, isThrown: boolean): object {
  const known = prototypes.get(classes.join(' ')) ?? builtInOf(classes[0])
  if (known === undefined && isUnhooked && isThrown)
    throw new Error(`its class ${classes[0]} is not declared with \`class … extends Error\``)
  if (builtInOf(classes[0]) === undefined && !Object.hasOwn(Error, Symbol.hasInstance))
    Object.defineProperty(Error, Symbol.hasInstance, { value: hasInstance, configurable: true })
  const base = classes.map(builtInOf).find(Boolean) ?? Error.prototype
  const standIn = Object.defineProperty(() => {}, 'name', { value: classes[0] })
  return known ?? Object.create(base, { constructor: { value: standIn } })
}

function restoreInto(target: object, fields: Fields, enumerable: boolean): object {
  for (const [name, each] of Object.entries(fields))
    Object.defineProperty(target, name, {
      value: restore(each),
      enumerable,
      writable: true,
      configurable: true,
    })
  return target
}

function restore(recorded: Recorded, isThrown = false): unknown {
  if (typeof recorded !== 'object' || recorded === null) return recorded
  if ('object' in recorded) return restoreInto({}, recorded.object, true)
  if ('date' in recorded) return new Date(recorded.date)
  if ('bigint' in recorded) return BigInt(recorded.bigint)
  if ('missing' in recorded) return undefined
  if (!('error' in recorded)) return recorded.map(each => restore(each))
  const { classes, fields, hidden, verdict } = recorded.error
  const error = Object.setPrototypeOf(new Error(), prototypeFor(recorded.error, isThrown))
  restoredClasses.set(error, classes.join(' '))
  if (verdict !== undefined) Object.defineProperty(error, VERDICT, { value: verdict })
  return restoreInto(restoreInto(error, hidden, false), fields, true)
}

/** @returns what the step `name` has thrown @throws UnrecoverableError if that cannot be made again */
export function restoreError(name: string, bytes: Buffer): unknown {
  let what = ''
  try {
    const { type, message, language, thrown } = JSON.parse(bytes.toString())
    what = ` (${type}: ${message})`
    if (language !== LANGUAGE) throw new Error('a worker in another language has recorded it')
    if (thrown === undefined) throw new Error('it could not be recorded')
    return restore(thrown, true)
  } catch (error) {
    throw new UnrecoverableError(
      `the step ${JSON.stringify(name)} has thrown an error in an earlier run${what}, which this worker cannot make again: ${propertyOf(error, 'message')}`,
    )
  }
}
