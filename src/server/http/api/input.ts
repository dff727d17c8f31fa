// Checks the path, the query and the body of a request against the schemas of its operation.

import * as z from 'zod'
import type { Operation } from '../../../api/operations.ts'
import type { OperationId } from '../../../api/routes.ts'
import { BodyFault, type BodyRoom, type Exchange, NO_BODY, readBody } from '../request-body.ts'
import type { Match } from '../router.ts'
import { HttpFault } from './faults.ts'
import { bytesOf } from './replies.ts'

/** Larger bodies are only needed for entries, which streams.ts takes. */
const BODY_BYTES_MAX = 512 * 1024

/** @throws HttpFault */
export function paramsOf({ params }: Operation, match: Match): unknown {
  return params && fromWords(params, name => [match.params.get(name) as Buffer])
}

/** Other routes take a filter in the query. These tell where it belongs instead. */
const WITHOUT_FILTER: Partial<Record<OperationId, string>> = {
  addJobs: 'give each job its tenant in the body',
  configureJobQueue: 'use queue/tenants for one tenant',
  deleteJobQueue: 'use queue/remove-matching',
  retryDeadJobs: 'use queue/retry-matching',
  retryMatchingJobs: 'put it into the filter in the body',
  removeMatchingJobs: 'put it into the filter in the body',
}
const FILTER_NAMES = ['tenant', 'idPrefix', 'errorContains', 'parked']

/** @throws HttpFault */
export function queryOf({ query }: Operation, match: Match): unknown {
  const hint = WITHOUT_FILTER[match.id]
  const hints = new Map(hint === undefined ? [] : FILTER_NAMES.map(name => [name, hint]))
  const refusal = match.query.refusal(Object.keys(query?.shape ?? {}), hints)
  if (refusal !== null) throw new HttpFault(400, refusal)
  return query && fromWords(query, name => match.query.all(name))
}

/** An empty body counts as `{}`. Rejects with HttpFault. */
export async function bodyOf(
  { body }: Operation,
  exchange: Exchange,
  room: BodyRoom,
): Promise<unknown> {
  const { request } = exchange
  if (body === undefined) {
    request.resume()
    return undefined
  }
  const json = await new Promise(resolve => {
    readBody(exchange, room, resolve, BODY_BYTES_MAX)
    request.once('close', () => resolve(new BodyFault('the body is incomplete')))
  })
  if (json instanceof BodyFault && json !== NO_BODY) throw new HttpFault(400, json.text)
  return checked(body, json === NO_BODY ? {} : json)
}

function fromWords(schema: z.ZodObject, wordsOf: (name: string) => readonly Buffer[]): unknown {
  const given = Object.entries(schema.shape).flatMap(([name, field]) => {
    const words = wordsOf(name)
    return words.length === 0 ? [] : [[name, typed(field, words)]]
  })
  return checked(schema, Object.fromEntries(given))
}

/** The words as the type that `schema` wants. What does not look like that type stays text, and is refused later. */
function typed(schema: unknown, words: readonly Buffer[]): unknown {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault)
    return typed(schema.unwrap(), words)
  if (schema instanceof z.ZodArray) return words.map(word => typed(schema.element, [word]))
  if (schema instanceof z.ZodUnion) return bytesOf(words[0])
  const text = String(words[0])
  if (schema instanceof z.ZodNumber && /^-?\d+$/.test(text)) return Number(text)
  if (schema instanceof z.ZodBoolean && /^(true|false)$/.test(text)) return text === 'true'
  return text
}

function checked(schema: z.ZodType, input: unknown): unknown {
  const result = schema.safeParse(input)
  if (result.success) return result.data
  throw new HttpFault(400, describe(result.error.issues[0] as z.core.$ZodIssue))
}

function describe(issue: z.core.$ZodIssue): string {
  const place = issue.path.length === 0 ? '' : `${issue.path.join('.')}: `
  if (issue.code !== 'invalid_union') return place + issue.message
  const reasons = issue.errors.flatMap(([first]) => (first === undefined ? [] : describe(first)))
  return place + [...new Set(reasons)].join('; or ')
}
