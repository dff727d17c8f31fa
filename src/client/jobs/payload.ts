// The data of a job: JSON in the field `data`, and the schema that checks it.

import { isUtf8 } from 'node:buffer'
import { inspect, types } from 'node:util'
import type { Entry } from '../entry.ts'
import { UnrecoverableError, UsageError } from '../errors.ts'

const ISSUES_SHOWN = 3

type Issue = {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}
type Verdict<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }

/** The part of a Standard Schema that queues use. Schemas of zod, Valibot and ArkType have it. */
export type Schema<Output, Input = Output> = {
  readonly '~standard': {
    readonly validate: (value: unknown) => Verdict<Output> | Promise<Verdict<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

/**
 * The JSON of `data`. The schema checks what a worker will read, which differs from `data` if that has a Date.
 *
 * @returns a promise only if the schema is asynchronous, so that jobs otherwise keep the order of their calls
 * @throws UsageError
 */
export function encode(data: unknown, schema: Schema<unknown> | null): string | Promise<string> {
  let json: string | undefined
  try {
    json = JSON.stringify(data)
    // A replacer is slow, and what it refuses leaves one of these.
    if (json?.includes('null') || json?.includes('{}')) JSON.stringify(data, refuseLosses)
  } catch (error) {
    throw new UsageError(`the data of a job cannot be written as JSON: ${reasonOf(error)}`)
  }
  if (json === undefined) throw new UsageError(`the data of a job is ${typeof data}, not JSON`)
  if (schema === null) return json
  const judge = ({ issues }: Verdict<unknown>): string => {
    if (issues) throw new UsageError(complaintOf(issues))
    return json
  }
  const verdict = schema['~standard'].validate(JSON.parse(json))
  return 'then' in verdict ? verdict.then(judge) : judge(verdict)
}

/** JSON would silently turn these into `null` and `{}`. */
function refuseLosses(name: string, value: unknown): unknown {
  const isOddNumber = typeof value === 'number' && !Number.isFinite(value)
  if (!isOddNumber && !types.isMap(value) && !types.isSet(value)) return value
  throw new Error(`${name || 'it'} is ${isOddNumber ? value : 'a Map or a Set'}`)
}

/** @throws UnrecoverableError if the entry is no valid job; whatever the schema throws */
export async function decode<Data>(
  entry: Entry,
  schema: Schema<Data, unknown> | null,
): Promise<Data> {
  const bytes = entry.bytes('data')
  if (bytes === undefined) throw new UnrecoverableError('the entry has no field data')
  if (!isUtf8(bytes)) throw new UnrecoverableError('data is not JSON: it is not UTF-8')
  let data: Data
  try {
    data = JSON.parse(bytes.toString())
  } catch (error) {
    throw new UnrecoverableError(`data is not JSON: ${reasonOf(error)}`)
  }
  if (schema === null) return data
  const verdict = await schema['~standard'].validate(data)
  if (verdict.issues) throw new UnrecoverableError(complaintOf(verdict.issues))
  return verdict.value
}

/** The text of anything that can be thrown. */
export function reasonOf(error: unknown): string {
  if (typeof error === 'string') return error
  const { message, name } = (error ?? {}) as Partial<Error>
  if (typeof message !== 'string') return inspect(error, { breakLength: Infinity })
  return message || String(name)
}

function complaintOf(issues: readonly Issue[]): string {
  const lines = issues.slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
    const keys = path.map(step => String(typeof step === 'object' ? step.key : step))
    return `${['data', ...keys].join('.')}: ${message}`
  })
  return `invalid ${lines.join('; ')}`
}
