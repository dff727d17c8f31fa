// Answers an error reply over HTTP: the status, the address of the leader, and when to retry.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { schemeOf } from './address.ts'

const STATUS_BY_CODE: Readonly<Record<string, number>> = {
  MOVED: 307,
  NOAUTH: 401,
  WRONGPASS: 401,
  NOPERM: 403,
  DENIED: 403,
  NOGROUP: 404,
  WRONGTYPE: 409,
  CROSSSLOT: 400,
  CLUSTERDOWN: 503,
  LOADING: 503,
  UNBLOCKED: 503,
  TRYAGAIN: 503,
  OOM: 507,
  MISCONF: 507,
  DATALOSS: 500,
  // It may have been done, so a proxy must not repeat it.
  INDOUBT: 500,
}

export type HttpError = {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly error: string
}

const HEADERS_BY_STATUS: Readonly<Record<number, Readonly<Record<string, string>>>> = {
  401: { 'www-authenticate': 'Basic realm="slotcast", charset="UTF-8"' },
  // Seconds. An election is over by then.
  503: { 'retry-after': '1' },
}

/** Browsers answer `Basic` with a dialog of their own, which a page with a login form does not want. */
const SCRIPT_CHALLENGE = { 'www-authenticate': 'Bearer realm="slotcast"' }

/** A shard without a leader advises a delay too, but with another code. */
export function isOverQuota(reply: ErrorReply): reply is ErrorReply & { readonly retryMs: number } {
  return reply.retryMs !== undefined && reply.text.startsWith('TRYAGAIN ')
}

export function httpErrorOf(reply: ErrorReply, request: IncomingMessage): HttpError {
  const { socket, url } = request
  const [code = '', , address = ''] = reply.text.split(' ')
  if (isOverQuota(reply)) {
    const headers = { 'retry-after': String(Math.ceil(reply.retryMs / 1000)) }
    return { status: 429, headers, error: reply.text }
  }
  const status = STATUS_BY_CODE[code] ?? 400
  if (status === 401 && request.headers['x-requested-with'] !== undefined)
    return { status, headers: SCRIPT_CHALLENGE, error: reply.text }
  const headers =
    status === 307
      ? { location: `${schemeOf(socket)}://${address}${url}` }
      : (HEADERS_BY_STATUS[status] ?? {})
  return { status, headers, error: reply.text }
}

/** Answers with an error. */
export function refuse(
  response: ServerResponse,
  status: number,
  error: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  response.writeHead(status, { ...headers, 'content-type': 'application/json; charset=utf-8' })
  response.end(`${JSON.stringify({ error })}\n`)
}
