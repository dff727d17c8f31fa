// The outcome of a failed command that is one of many in a call: a `redirect` or an `error`. A call that fails as a
// whole has a status instead (status.ts).

import { clientErrorOf } from '../../base/errors.ts'
import type { ListenerName } from '../../base/listener.ts'
import type { Duration } from '../../gen/google/protobuf/duration.ts'
import type { Error as ErrorMessage, Redirect } from '../../gen/slotcast/v1/reply.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { BrokerPort } from '../broker-port.ts'
import { errorWord, retryDelay } from './status.ts'
import { slotMoved } from './topology.ts'

export type FailedOutcome =
  | { readonly $case: 'redirect'; readonly value: Redirect }
  | { readonly $case: 'error'; readonly value: ErrorMessage }

/** @param inDoubtDelay when a command in doubt may be repeated, if it may */
export function failureOf(
  broker: Pick<BrokerPort, 'map' | 'leaderOf'>,
  listener: ListenerName,
  reply: ErrorReply,
  inDoubtDelay?: Duration,
): FailedOutcome {
  const { redirect, text } = reply
  if (redirect !== undefined)
    return { $case: 'redirect', value: { text, moved: slotMoved(broker, listener, redirect) } }
  return { $case: 'error', value: errorMessageOf(reply, inDoubtDelay) }
}

/** @param inDoubtDelay as in `failureOf` */
export function errorMessageOf(reply: ErrorReply, inDoubtDelay?: Duration): ErrorMessage {
  const { text } = reply
  const code = errorWord(text)
  const delay = retryDelay(reply) ?? (code === 'INDOUBT' ? inDoubtDelay : undefined)
  return { code, text, retryDelay: delay, reason: clientErrorOf(text).reason }
}
