// Recognizes the answer of a node that did not let a call begin.

import type { ServiceError } from '@grpc/grpc-js'
import { CODE_TRAILER } from '../../grpc/grpc-message.ts'
import { RefusedError } from '../errors.ts'

const REFUSED = /^(?:NOAUTH|WRONGPASS|NOPERM|DENIED|LOADING) /

/** @param error of grpc-js. @returns null: the call may have begun */
export function refusedBy(error: Error): RefusedError | null {
  const text = (error as Partial<ServiceError>).metadata?.get(CODE_TRAILER)[0]
  if (typeof text !== 'string' || !REFUSED.test(text)) return null
  return new RefusedError(text, text.startsWith('LOADING'))
}

/** @param error of grpc-js. @returns how the node refuses the user; null: the call failed for another reason */
export function refusalOf(error: Error): RefusedError | null {
  const refused = refusedBy(error)
  return refused?.retryable === false ? refused : null
}
