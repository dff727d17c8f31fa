// Writes the address of a request. It runs in browsers too, and imports no library.

import type { Params, Query } from './operations.ts'
import { type OperationId, ROUTES } from './routes.ts'
import type { Bytes } from './schemas/common.ts'

/** Begins a name in base64url. A name that begins so itself has its `=` percent-encoded. */
export const BASE64_MARK = 'b64='

/** Browsers and proxies rewrite these parts of a path, also if they are percent-encoded. */
const REWRITTEN: ReadonlySet<string> = new Set(['', '.', '..'])

/** A name as a part of a path, or as a value in a query. */
export function segmentOf(name: Bytes): string {
  if (typeof name === 'string' && !REWRITTEN.has(name)) return encodeURIComponent(name)
  const base64 = typeof name === 'string' ? btoa(name) : name.base64
  return BASE64_MARK + base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
}

type Value = Bytes | number | boolean

function wordOf(value: Value): string {
  return segmentOf(typeof value === 'object' ? value : String(value))
}

/** Path and query of an operation. Parameters that are undefined are left out, and an array repeats its name. */
export function addressOf<Id extends OperationId>(
  id: Id,
  params: Params<Id>,
  query?: Query<Id>,
): string {
  const path = ROUTES[id].path.replace(/\{(\w+)\}/g, (_, name) =>
    wordOf((params as Record<string, Value>)[name] as Value),
  )
  const pairs = Object.entries(
    (query ?? {}) as Record<string, Value | Value[] | undefined>,
  ).flatMap(([name, value]) => [value ?? []].flat().map(each => `${name}=${wordOf(each)}`))
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`
}
