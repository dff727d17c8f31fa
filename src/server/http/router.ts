// Finds the operation of a request in the table of api/routes.ts.
//
// Browsers send a GET for every image and link of a page, so a GET changes nothing. The exception is a worker's event
// stream, for EventSource: origins.ts makes sure that no other site asks for it.

import { segmentOf } from '../../api/address.ts'
import { OPERATION_IDS, type OperationId, ROUTES } from '../../api/routes.ts'
import { decodeName, QueryString } from './query.ts'

export type Match = {
  readonly id: OperationId
  /** The parts of the path, by their names in the route. */
  readonly params: ReadonlyMap<string, Buffer>
  readonly query: QueryString
}

/** Why a request is refused. */
export type RouteFault = {
  readonly status: 400 | 405
  readonly error: string
  readonly headers?: Readonly<Record<string, string>>
}

const TABLE = OPERATION_IDS.flatMap(id => {
  const { method, path } = ROUTES[id]
  const methods = id === 'consumeGroup' ? ['GET', method] : [method]
  return methods.map(method => ({ id, method, parts: path.split('/') }))
})

const MALFORMED = /%(?![0-9a-f]{2})/i
/** Paths that take the group as a parameter. */
const SHORT_FORM = /^(\/v1\/streams\/[^/]*)\/(?:events|(?:events\/)?(ack))$/

/**
 * @param url path and query as they came
 * @returns null: there is no such path
 */
export function route(method = 'GET', url = '/'): Match | RouteFault | null {
  const mark = url.indexOf('?')
  const query = new QueryString(mark < 0 ? '' : url.slice(mark + 1))
  const path = fullPath(mark < 0 ? url : url.slice(0, mark), query)
  if (path === null) return bad('group is required')
  const parts = path.split('/')
  const fitting = TABLE.filter(row => fits(row.parts, parts))
  if (fitting.length === 0) return null
  if (MALFORMED.test(path)) return bad('the path is malformed')
  const row = fitting.find(each => each.method === method)
  if (row === undefined) {
    const allow = fitting.map(each => each.method).join(', ')
    return { status: 405, error: `this path needs ${allow}`, headers: { allow } }
  }
  const params = new Map<string, Buffer>()
  for (const [i, pattern] of row.parts.entries()) {
    if (!isParameter(pattern)) continue
    const name = pattern.slice(1, -1)
    if (parts[i] === '') return bad(`the ${name} is empty`)
    params.set(name, decodeName(parts[i] as string))
  }
  return { id: row.id, params, query }
}

/** Turns `…/events?group=g` into `…/groups/g/events`, and likewise acks. Null: an ack lacks its group. */
function fullPath(path: string, query: QueryString): string | null {
  const [, stream, ack] = SHORT_FORM.exec(path) ?? []
  if (stream === undefined) return path
  const [group] = query.all('group')
  query.remove('group')
  if (group === undefined || group.length === 0) return ack === undefined ? path : null
  return `${stream}/groups/${segmentOf({ base64: group.toString('base64') })}/${ack ?? 'events'}`
}

function isParameter(pattern: string): boolean {
  return pattern.startsWith('{')
}

function fits(patterns: readonly string[], parts: readonly string[]): boolean {
  return (
    patterns.length === parts.length &&
    patterns.every((pattern, i) => pattern === parts[i] || isParameter(pattern))
  )
}

function bad(error: string): RouteFault {
  return { status: 400, error }
}
