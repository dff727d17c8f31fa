// The data, progress and result of a job as JSON, and the schema that checks the data.

import { isUtf8 } from 'node:buffer'
import { inspect } from 'node:util'
import { UnrecoverableError, UsageError } from '../errors.ts'
import { parseExactly, refuseLosses, stringifyExactly } from './exact-json.ts'

const ISSUES_SHOWN = 3
/** It is global, since `tracing` may come from another copy of the library. */
export const QUOTES_DATA = Symbol.for('slotcast.quotesData')

/** One fault that a schema has found in a job's data. */
type Issue = {
  /** What is wrong with the data. */
  readonly message: string
  /** The keys that lead to the faulty value. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}
/** What a schema returns: either the valid value, or the faults that it has found. */
type Verdict<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

/**
 * A Standard Schema (https://standardschema.dev) that checks the data of jobs. The schemas of zod, Valibot and ArkType
 * all fit this type.
 */
export type Schema<Output, Input = Output> = {
  /** The property by which a library implements Standard Schema. */
  readonly '~standard': {
    /** Checks a value, and returns either the schema's output or the faults. */
    readonly validate: (value: unknown) => Verdict<Output> | Promise<Verdict<Output>>
    /** The schema's input and output types, which exist only for the compiler. */
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

/** Data that is JSON already. It is stored as it is, so that large numbers keep their digits. */
export class JsonText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/**
 * Checks what a worker will read, which differs from the caller's data if that has a Date.
 *
 * @returns a promise only if the schema is asynchronous
 * @throws UsageError; whatever the schema throws
 */
export function validate(json: string, schema: Schema<unknown>): Promise<unknown> | null {
  const value = judged(parseExactly(json), schema, UsageError)
  return value instanceof Promise ? value : null
}

/** @throws UsageError */
export function jsonOf(what: string, value: unknown): string {
  let json: string | undefined
  try {
    json = stringifyExactly(value)
    refuseLosses('', value)
  } catch (error) {
    throw new UsageError(`${what} cannot be written as JSON: ${reasonOf(error)}`)
  }
  if (json === undefined) throw new UsageError(`${what} is ${typeof value}, not JSON`)
  return json
}

/** @throws UsageError */
export function jsonBytesOf(what: string, value: unknown, bytesMax: number): Buffer {
  const bytes = Buffer.from(jsonOf(what, value))
  if (bytes.length <= bytesMax) return bytes
  throw new UsageError(`${what} has ${bytes.length} bytes, and the limit is ${bytesMax}`)
}

function parse(bytes: Buffer | string): unknown {
  if (typeof bytes !== 'string' && !isUtf8(bytes))
    throw quotingData(new UnrecoverableError('data is not JSON: it is not UTF-8'))
  try {
    return parseExactly(bytes.toString())
  } catch (error) {
    throw quotingData(new UnrecoverableError(`data is not JSON: ${reasonOf(error)}`))
  }
}

/** Any client can store anything. @returns undefined: it is absent, or not JSON */
export function storedValueOf(bytes: Buffer | undefined): unknown {
  try {
    return bytes?.length ? parse(bytes) : undefined
  } catch {
    return undefined
  }
}

/**
 * @returns a promise only if the schema is asynchronous
 * @throws UnrecoverableError if it is no valid job; whatever the schema throws
 */
export function decode(bytes: Buffer | string, schema: Schema<unknown> | null): unknown {
  const data = parse(bytes)
  return schema === null ? data : judged(data, schema, UnrecoverableError)
}

/** The schema's output, or a promise of it. */
function judged(
  data: unknown,
  schema: Schema<unknown>,
  Refusal: new (text: string) => Error,
): unknown {
  const judge = (verdict: Verdict<unknown>): unknown => {
    if (verdict.issues) throw new Refusal(complaintOf(verdict.issues))
    return verdict.value
  }
  const fail = (error: unknown): never => {
    throw quotingData(error)
  }
  try {
    const verdict = schema['~standard'].validate(data)
    return 'then' in verdict ? Promise.resolve(verdict).then(judge).catch(fail) : judge(verdict)
  } catch (error) {
    return fail(error)
  }
}

/** Marks an error whose message may quote a job's data, so that logs and spans show only its type. */
export function quotingData(error: unknown): unknown {
  const markable = Object.isExtensible(error) ? error : new Error(reasonOf(error), { cause: error })
  return Object.defineProperty(markable, QUOTES_DATA, { value: true })
}

/** The text of anything that can be thrown. */
export function reasonOf(error: unknown): string {
  if (typeof error === 'string') return error
  try {
    const { message, name } = (error ?? {}) as Partial<Error>
    if (typeof message !== 'string') return inspect(error, { breakLength: Infinity })
    return message || String(name)
  } catch {
    return 'a value that cannot be printed'
  }
}

function complaintOf(issues: readonly Issue[]): string {
  const lines = issues.slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
    const keys = path.map(step => String(typeof step === 'object' ? step.key : step))
    return `${['data', ...keys].join('.')}: ${message}`
  })
  return `invalid ${lines.join('; ')}`
}
