// Requests to the JSON API of the node that served the page, with the user's login.

import { addressOf } from '../../api/address.ts'
import type { Body, Params, Query, Result } from '../../api/operations.ts'
import { type OperationId, ROUTES } from '../../api/routes.ts'
import { base64Of, bytesOf } from '../text/bytes.ts'
import { Store } from './store.ts'

const LOGIN_ITEM = 'slotcast-login'
const READ_TIMEOUT_MS = 10_000
const CHANGE_TIMEOUT_MS = 60_000
/** A node takes 16 KiB with the headers. Beyond that it may close the connection without an answer. */
const ADDRESS_CHARACTERS_MAX = 15_000

/** The `authorization` header. It is kept for this tab only, until the tab is closed. */
export const login = new Store(sessionStorage.getItem(LOGIN_ITEM))
login.subscribe(header => {
  if (header === null) sessionStorage.removeItem(LOGIN_ITEM)
  else sessionStorage.setItem(LOGIN_ITEM, header)
})

/** The node has answered 401. */
export const needsLogin = new Store(false)

export class RequestError extends Error {
  /** The HTTP status; 0: no answer came. */
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }

  /** Whether the same request may succeed later. */
  get isPassing(): boolean {
    return this.status === 0 || this.status === 429 || this.status >= 500
  }
}

export function asRequestError(thrown: unknown): RequestError {
  return thrown instanceof RequestError ? thrown : new RequestError(0, String(thrown))
}

export function basicLogin(user: string, password: string): string {
  return `Basic ${base64Of(bytesOf(`${user}:${password}`))}`
}

/**
 * @param address as `addressOf` writes it
 * @returns a response with a status of success
 * @throws RequestError
 */
export async function open(address: string, init: RequestInit): Promise<Response> {
  if (address.length > ADDRESS_CHARACTERS_MAX)
    throw new RequestError(414, 'the name is too long for a URL: use slotcast ctl')
  const headers = new Headers(init.headers)
  if (login.value !== null) headers.set('authorization', login.value)
  // Without it the node asks the browser to show a login form of its own.
  headers.set('x-requested-with', 'console')
  // Relative, because a proxy may serve the node below a path. Browsers queue equal requests that a cache could answer.
  const response = await fetch(`.${address}`, { ...init, headers, cache: 'no-store' }).catch(
    silence,
  )
  if (response.ok) return response
  if (response.status === 401) needsLogin.set(true)
  throw new RequestError(response.status, reasonIn(await response.text().catch(silence)))
}

type Options<Id extends OperationId> = {
  readonly query?: Query<Id>
  readonly body?: Body<Id>
  readonly signal?: AbortSignal
}

/** @throws RequestError; with the status 0 a change may have been made */
export async function call<Id extends OperationId>(
  id: Id,
  params: Params<Id>,
  { query, body, signal }: Options<Id> = {},
): Promise<Result<Id>> {
  const { method } = ROUTES[id]
  const timeout = AbortSignal.timeout(method === 'GET' ? READ_TIMEOUT_MS : CHANGE_TIMEOUT_MS)
  const response = await open(addressOf(id, params, query), {
    method,
    signal: AbortSignal.any([timeout, signal ?? timeout]),
    ...(body !== undefined && {
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }),
  })
  return response.json().catch(silence)
}

function silence(): never {
  throw new RequestError(0, 'the node is not responding')
}

function reasonIn(body: string): string {
  try {
    return String(JSON.parse(body).error ?? body)
  } catch {
    return body.trim()
  }
}
