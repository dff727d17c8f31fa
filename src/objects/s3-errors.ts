// What a failed request to S3 means: whether to repeat it, and what to tell the user.

import { S3ServiceException } from '@aws-sdk/client-s3'
import { escapeHidden } from '../base/readable.ts'

/** A body has ended early, but in a way that HTTP takes for complete. */
export class ShortBody extends Error {
  override readonly message = 'the answer is cut short'
}

type SdkError = NodeJS.ErrnoException & {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean }
  /** Of a proxy that refuses a tunnel. */
  readonly statusCode?: number
}

/** Not implemented, a wrong version of HTTP, and full. */
const PERMANENT_5XX = new Set([501, 505, 507])
/** A timeout, too many requests, and a client that seemed to have left. */
const TRANSIENT_4XX = new Set([408, 429, 499])
const TRANSIENT_NAMES = new Set([
  'BadDigest',
  'ConditionalRequestConflict',
  'IncompleteBody',
  'InternalError',
  'OperationAborted',
  'RequestLimitExceeded',
  'RequestTimeout',
  'RequestTimeTooSkewed',
  'SlowDown',
  'Throttling',
  'ThrottlingException',
  'TimeoutError',
  'XAmzContentSHA256Mismatch',
])
const NETWORK_CODES =
  /^(ECONN|EHOST|ENET|EPIPE|ETIMEDOUT|ENOTFOUND|EAI_AGAIN|EADDRNOTAVAIL|HPE_|ERR_(STREAM|SOCKET|PROXY_TUNNEL|SSL_.*BAD_RECORD_MAC))/

export function statusOf(error: unknown): number | undefined {
  const { $metadata, statusCode } = error as SdkError
  return $metadata?.httpStatusCode ?? statusCode
}

/** @param hasWorked an earlier request has succeeded, so credentials that are missing now have failed to be renewed */
export function isTransient(error: unknown, hasWorked: boolean): boolean {
  const { name, code, $metadata } = error as SdkError
  if (name === 'CredentialsProviderError') return hasWorked
  if (error instanceof ShortBody || TRANSIENT_NAMES.has(name) || $metadata?.clockSkewCorrected)
    return true
  const status = statusOf(error) ?? 0
  if (status >= 500) return !PERMANENT_5XX.has(status)
  return status >= 300 ? TRANSIENT_4XX.has(status) : NETWORK_CODES.test(`${code}`)
}

/** Whether nothing listens at the endpoint, or its name is unknown. */
export function isAbsent(error: unknown): boolean {
  const { code } = error as SdkError
  return code === 'ECONNREFUSED' || code === 'ENOTFOUND'
}

export function reasonOf(error: unknown): string {
  const { name, message, code, $metadata } = error as SdkError
  if (name === 'CredentialsProviderError')
    return 'there are no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role'
  if (message === 'Region is missing') return 'the region is unknown: give --s3-region'
  // A failed connection to several addresses has only a code.
  const line = escapeHidden((message || String(code)).split('\n', 1).join(''))
  if (error instanceof S3ServiceException && !/^(Unknown|\d+)$/.test(name))
    return `${escapeHidden(name)}: ${line}`
  // Gateways answer with a web page, or with nothing.
  const status = $metadata?.httpStatusCode ?? 0
  if (status >= 300) return `HTTP status ${status}`
  if (line === 'aborted') return 'the connection broke during the answer'
  return name === 'TimeoutError' && code === undefined ? 'the request has timed out' : line
}
