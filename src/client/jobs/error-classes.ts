// Gives a recorded error its class again (docs/internals/decisions/0064-caught-errors.md).
//
// No process can look a class up by its name. So an error that was made again knows the names of its classes, and
// `instanceof` compares those. Two classes may have one name, so the original error counts the tests that it fails.

import { getOrMake } from '../../base/get-or-make.ts'
import { propertyOf } from './thrown.ts'

const CLASSES_MAX = 1_000
const CHAIN_MAX = 32

/** The names of a class and of those above it, with spaces between them. */
type Chain = string

export type RecordedClass = {
  readonly chain: Chain
  /** `instanceof` cannot ask this module about it, since it does not inherit from `Error` as a class does. */
  readonly isUnhooked: boolean
  readonly methods: readonly string[]
  /** How many other classes with these names the handler has tested for before it came to the right one. */
  readonly strangers: Record<Chain, number>
}

type Watch = {
  readonly recorded: RecordedClass
  readonly isRestored: boolean
  /** The prototypes that were tested for so far, and whether the error is an instance. */
  readonly tested: Map<Chain, Map<object, boolean>>
}

/** The prototypes of the errors that this process has recorded; null: several classes have these names. */
const prototypes = new Map<Chain, object | null>()
const watches = new WeakMap<object, Watch>()

/** The prototype and those above it, without that of all objects. */
export function prototypesFrom(prototype: object | null): object[] {
  const all: object[] = []
  for (let each = prototype; each && all.length < CHAIN_MAX; each = Object.getPrototypeOf(each))
    if (Object.getPrototypeOf(each) !== null) all.push(each)
  return all
}

function nameOf(prototype: object): string {
  return String(propertyOf(propertyOf(prototype, 'constructor'), 'name'))
}

function chainOf(prototype: object | null): Chain {
  return prototypesFrom(prototype).map(nameOf).join(' ')
}

function builtInOf(name = ''): object | undefined {
  const type: unknown = /^(\w*Error|DOMException)$/.test(name) && propertyOf(globalThis, name)
  return typeof type === 'function' ? type.prototype : undefined
}

/** The names of the getters or the methods that `value` has from its classes. */
export function inheritedBy(value: object, kind: 'get' | 'value'): string[] {
  const has = (prototype: object, name: string): boolean =>
    name !== 'constructor' &&
    typeof Object.getOwnPropertyDescriptor(prototype, name)?.[kind] === 'function'
  return prototypesFrom(Object.getPrototypeOf(value)).flatMap(each =>
    Object.getOwnPropertyNames(each).filter(name => has(each, name)),
  )
}

function hasInstance(this: { readonly prototype: object }, value: unknown): boolean {
  const isInstance = Function.prototype[Symbol.hasInstance].call(this, value)
  const watch = watches.get(value as object)
  const wanted = watch && chainOf(this.prototype)
  if (!watch || !wanted || !` ${watch.recorded.chain}`.endsWith(` ${wanted}`)) return isInstance
  const { strangers } = watch.recorded
  const tested = getOrMake(watch.tested, wanted, () => new Map())
  const known = tested.get(this.prototype)
  if (known !== undefined) return known
  const isFound = tested.values().some(Boolean)
  const isNamesake = watch.isRestored && !isFound && tested.size >= (strangers[wanted] ?? 0)
  tested.set(this.prototype, isInstance || isNamesake)
  if (!watch.isRestored && !isInstance && !isFound) strangers[wanted] = tested.size
  // The error becomes an instance, and so has the methods of its class.
  if (isNamesake && !isInstance) Object.setPrototypeOf(value, this.prototype)
  return isInstance || isNamesake
}

function watch(error: object, recorded: RecordedClass, isRestored: boolean): void {
  if (builtInOf(recorded.chain.split(' ', 1)[0]) !== undefined) return
  watches.set(error, { recorded, isRestored, tested: new Map() })
  if (!Object.hasOwn(Error, Symbol.hasInstance))
    Reflect.defineProperty(Error, Symbol.hasInstance, { value: hasInstance, configurable: true })
}

/** Its `strangers` still change while the handler looks at the error. */
export function recordClassOf(error: object): RecordedClass {
  const known = watches.get(error)
  if (known !== undefined) return known.recorded
  const prototype = Object.getPrototypeOf(error)
  const chain = chainOf(prototype)
  if (prototypes.size < CLASSES_MAX)
    prototypes.set(
      chain,
      !prototypes.has(chain) || prototypes.get(chain) === prototype ? prototype : null,
    )
  const isBuiltIn = builtInOf(chain.split(' ', 1)[0]) !== undefined
  const isUnhooked = !isBuiltIn && !Object.prototype.isPrototypeOf.call(Error, error.constructor)
  const methods = inheritedBy(error, 'value').filter(name => !(name in Error.prototype))
  const recorded = { chain, isUnhooked, methods, strangers: {} }
  watch(error, recorded, false)
  return recorded
}

/**
 * Makes an error of the class, without fields.
 *
 * @param isThrown it is not just the cause of another error
 * @param lose     is called in the place of a method that this process does not know
 */
export function newErrorOf(
  recorded: RecordedClass,
  isThrown: boolean,
  lose: (what: string) => never,
): object {
  const names = recorded.chain.split(' ')
  const known = prototypes.get(recorded.chain) ?? builtInOf(names[0])
  if (known === undefined && recorded.isUnhooked && isThrown)
    throw new Error(`its class ${names[0]} is not declared with \`class … extends Error\``)
  const standIn = Object.create(
    names.map(name => builtInOf(name)).find(Boolean) ?? Error.prototype,
    {
      constructor: { value: Object.defineProperty(() => {}, 'name', { value: names[0] }) },
    },
  )
  // JSON.stringify would call `toJSON` unasked.
  for (const name of recorded.methods.filter(each => each !== 'toJSON'))
    Object.defineProperty(standIn, name, {
      value: () => lose(`its method ${name}, until \`instanceof\` has found its class`),
      configurable: true,
    })
  const error = Object.setPrototypeOf(new Error(), known ?? standIn)
  watch(error, recorded, true)
  return error
}
