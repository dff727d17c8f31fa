// Why a request failed, in words.

import { RequestError } from '../state/request.ts'
import { short } from './bytes.ts'
import { sentence } from './format.ts'

const REASON_CHARACTERS_MAX = 600

/** @param isChange whether the request would have changed something */
export function failureOf(error: unknown, isChange = false): string {
  const message = error instanceof Error ? error.message : String(error)
  // Without the code that replies of commands begin with.
  const reason = sentence(short(message.replace(/^[A-Z]{3,} /, ''), REASON_CHARACTERS_MAX))
  if (!(error instanceof RequestError)) return reason
  if (isChange && (error.status === 0 || error.status === 500))
    return `${reason} The change may have been made: check before you retry.`
  if (isChange && error.status === 503) return `${reason} Try again in a moment.`
  return reason
}
