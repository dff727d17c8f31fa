// Error replies as gRPC statuses: code, text, typed details and trailers.
//
// Each error is given in three forms, since languages differ in what is easy to read: the status message (the text that
// a Redis client gets), the trailer `slotcast-redirect` or `slotcast-code`, and `grpc-status-details-bin`, a
// google.rpc.Status with ErrorInfo and, depending on the reason, SlotMoved or RetryInfo.

import { status as codes } from '@grpc/grpc-js'
import { clientErrorOf, type GrpcStatus } from '../../base/errors.ts'
import type { Duration } from '../../gen/google/protobuf/duration.ts'
import { ErrorInfo, RetryInfo } from '../../gen/google/rpc/error_details.ts'
import { Status } from '../../gen/google/rpc/status.ts'
import { SlotMoved } from '../../gen/slotcast/v1/topology.ts'
import { CODE_TRAILER, type GrpcFailure, statusText } from '../../grpc/grpc-message.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'

const REDIRECT_TRAILER = 'slotcast-redirect'
const DETAILS_TRAILER = 'grpc-status-details-bin'
const DOMAIN = 'slotcast'
const TYPE_PREFIX = 'type.googleapis.com/'

/** Shortest retry delays: about one election, and one turn for a full queue. */
const RETRY_MS_BY_STATUS: Partial<Record<GrpcStatus, number>> = {
  UNAVAILABLE: 100,
  RESOURCE_EXHAUSTED: 50,
}
/** Retry delay for other reasons, such as a snapshot that is being written. */
const RETRY_MS_OTHERWISE = 500

/** The code at the start of an error's text: `WRONGTYPE` of `WRONGTYPE Operation against ...`. */
export function errorWord(text: string): string {
  const space = text.indexOf(' ')
  return space < 0 ? text : text.slice(0, space)
}

/** How long to wait before the same command may succeed, or null if waiting will not help. */
export function retryDelay({ text, retryMs }: ErrorReply): Duration | null {
  const { retry, grpc } = clientErrorOf(text)
  if (retry !== 'later') return null
  const ms = retryMs ?? RETRY_MS_BY_STATUS[grpc] ?? RETRY_MS_OTHERWISE
  return { seconds: BigInt(Math.floor(ms / 1000)), nanos: (ms % 1000) * 1_000_000 }
}

/** Text for a trailer: printable ASCII in one line. */
function trailerText(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, '?')
}

/** The status of a failed command. @param moved only with a redirect */
export function statusOf(reply: ErrorReply, moved: SlotMoved | null): GrpcFailure {
  const text = statusText(reply.text)
  const { grpc, reason } = clientErrorOf(text)
  const code = codes[grpc]
  const info = ErrorInfo.encode({ reason, domain: DOMAIN, metadata: {} }).finish()
  const details = [{ typeUrl: `${TYPE_PREFIX}google.rpc.ErrorInfo`, value: Buffer.from(info) }]
  if (moved !== null) {
    const value = Buffer.from(SlotMoved.encode(moved).finish())
    details.push({ typeUrl: `${TYPE_PREFIX}slotcast.v1.SlotMoved`, value })
  }
  const delay = retryDelay(reply)
  if (delay !== null) {
    const value = Buffer.from(RetryInfo.encode({ retryDelay: delay }).finish())
    details.push({ typeUrl: `${TYPE_PREFIX}google.rpc.RetryInfo`, value })
  }
  const packed = Status.encode({ code, message: text, details }).finish()
  const trailers = {
    [CODE_TRAILER]: trailerText(text),
    ...(moved !== null && { [REDIRECT_TRAILER]: trailerText(text) }),
    [DETAILS_TRAILER]: Buffer.from(packed).toString('base64'),
  }
  return { code, details: text, trailers }
}

/** The status of an invalid request. */
export function invalid(text: string): GrpcFailure {
  return statusOf({ kind: 'error', text: `ERR ${text}` }, null)
}
