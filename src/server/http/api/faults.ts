// Why an operation fails, and the response for it.

import type { IncomingMessage } from 'node:http'
import { ShardsDown } from '../../../api/partial.ts'
import { PartsRefused } from '../../../api/parts.ts'
import { RemedyRefused } from '../../../api/remedies.ts'
import { type ErrorReply, internalError } from '../../../machine/replies/reply.ts'
import { type HttpError, httpErrorOf, isOverQuota } from '../http-error.ts'

/** A command has answered an error. */
export class CommandFault extends Error {
  readonly reply: ErrorReply

  constructor(reply: ErrorReply) {
    super(reply.text)
    this.reply = reply
  }
}

/** The API itself refuses the request. */
export class HttpFault extends Error {
  readonly status: number

  constructor(status: number, text: string) {
    super(text)
    this.status = status
  }
}

/** Errors without a code of their own that say that something does not exist. */
const ABSENT = /^ERR (no such key|there is no node|The XGROUP subcommand requires the key)/
const TOO_LARGE = /^ERR the (reply is too large|command ran, but its reply is larger)/
const UNAVAILABLE = /^(TRYAGAIN|CLUSTERDOWN|LOADING|INDOUBT) |^ERR \S+ runs an older build/

/** Whether a smaller request may succeed. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof CommandFault && TOO_LARGE.test(error.message)
}

/** Whether a node or a leader could not answer. A quota is another matter. */
export function isUnavailable(error: unknown): boolean {
  if (!(error instanceof CommandFault)) return false
  return !isOverQuota(error.reply) && UNAVAILABLE.test(error.message)
}

/** @throws `error` if it is a bug */
export function httpErrorFor(error: unknown, request: IncomingMessage): HttpError {
  if (error instanceof RemedyRefused || error instanceof PartsRefused)
    return { status: 409, headers: {}, error: error.message }
  if (error instanceof ShardsDown) return httpErrorFor(new HttpFault(503, error.message), request)
  if (error instanceof HttpFault) {
    const { status, message } = error
    return { status, headers: status === 503 ? { 'retry-after': '1' } : {}, error: message }
  }
  if (!(error instanceof CommandFault)) throw error
  const refusal = httpErrorOf(error.reply, request)
  if (error.message === internalError.text) return { ...refusal, status: 500 }
  return ABSENT.test(error.message) ? { ...refusal, status: 404 } : refusal
}
