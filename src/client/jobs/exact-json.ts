// Where JSON would silently change a value, this refuses it on the way in, or keeps it exact on the way out.

import { types } from 'node:util'

/** This matches source text that uses a private field, also after a compiler has turned it into a WeakMap. */
const USES_PRIVATE = /(?:^|[\s.;{}])#[\p{ID_Start}_$]|private(?:Field)?[GS]et|\.[gs]et\(this\b/iu
const RETURNS_PRIVATE =
  /\{\s*return\s+(?:this\.#[^\s;(}]+|\S*private(?:Field)?Get\S*\(.*\))[\s;]*\}$/i
const HAS_LONG_NUMBER = /(?:^|[\s,:[-])\d{16}/

/** How a class keeps state outside the enumerable properties of its instances. */
type Privacy = {
  /** It may have such state. */
  readonly hasSome: boolean
  /** A getter shows a private field, so whoever reads the JSON expects that property. */
  readonly showsSome: boolean
}

const privacies = new WeakMap<object, Privacy>()

/** Finds what JSON silently turns into `null` or `{}`. A replacer would be slower. `given` has no cycles. */
export function refuseLosses(name: string | number, given: unknown): void {
  if (typeof given === 'string') return
  const { toJSON } = (given ?? {}) as { toJSON?: unknown }
  const value: unknown = typeof toJSON === 'function' ? toJSON.call(given, String(name)) : given
  const loss = value === null && types.isDate(given) ? 'an invalid Date' : lossOf(value)
  if (loss !== null) throw new Error(`${name === '' ? 'it' : name} is ${loss}`)
  if (Array.isArray(value)) for (let i = 0; i < value.length; i += 1) refuseLosses(i, value[i])
  else if (typeof value === 'object' && value !== null)
    for (const key of Object.keys(value)) refuseLosses(key, value[key as keyof object])
}

function lossOf(value: unknown): string | null {
  if (typeof value === 'number') return Number.isFinite(value) ? null : String(value)
  if (typeof value === 'symbol') return 'a symbol'
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return null
  // Unlike `instanceof`, this knows the objects of other realms.
  const tag = Object.prototype.toString.call(value)
  if (types.isTypedArray(value)) return 'a typed array, of which JSON would make an object'
  if (tag === '[object Object]' && hidesState(value))
    return `an instance of ${value.constructor?.name || 'a class'}, whose private state JSON would lose. Give it a method toJSON`
  if (tag === '[object Object]') return null
  if (types.isBoxedPrimitive(value)) return lossOf(value.valueOf())
  if (types.isMap(value) || types.isSet(value)) return 'a Map or a Set'
  const isOpaque = /(?:Error|Promise)]$/.test(tag) || Object.keys(value).length === 0
  return isOpaque ? `of the type ${tag.slice('[object '.length, -1)}` : null
}

/** A private field beside public ones is taken as hidden on purpose, unless a getter shows it. */
function hidesState(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === null) return false
  const { hasSome, showsSome } = privacyOf(prototype)
  if (Object.keys(value).length > 0) return showsSome
  return hasSome || Reflect.ownKeys(value).length > 0
}

function privacyOf(prototype: object): Privacy {
  const known = privacies.get(prototype)
  if (known !== undefined) return known
  const members: PropertyDescriptor[] = []
  for (let each = prototype; each !== null; each = Object.getPrototypeOf(each))
    // Each realm has an Object.prototype of its own.
    if (!Object.hasOwn(each, 'isPrototypeOf'))
      for (const member of Object.values(Object.getOwnPropertyDescriptors(each)))
        members.push(member)
  const sourceOf = (code: unknown): string =>
    typeof code === 'function' ? Function.prototype.toString.call(code) : ''
  const privacy = {
    hasSome: members.some(
      ({ value }) => typeof value !== 'function' || USES_PRIVATE.test(sourceOf(value)),
    ),
    showsSome: members.some(({ get }) => RETURNS_PRIVATE.test(sourceOf(get))),
  }
  privacies.set(prototype, privacy)
  return privacy
}

/** Writes a BigInt only if it would be read as one. The replacer is slow, so it runs only after a refusal. */
export function stringifyExactly(value: unknown): string | undefined {
  try {
    return JSON.stringify(value)
  } catch {
    return JSON.stringify(value, (_, each: unknown) => {
      if (typeof each !== 'bigint') return each
      if (String(Number(each)) === String(each))
        throw new Error(`the BigInt ${each} would arrive as a number, so pass a number or a string`)
      return (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(String(each))
    })
  }
}

/** Other languages write integers that a number cannot hold. Each of those becomes a BigInt. */
export function parseExactly(json: string): unknown {
  if (!HAS_LONG_NUMBER.test(json)) return JSON.parse(json)
  return JSON.parse(json, (_, value: unknown, { source = '' }: { source?: string } = {}) =>
    /^-?\d{16,}$/.test(source) && String(value) !== source ? BigInt(source) : value,
  )
}
