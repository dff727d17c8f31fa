// A request of a client that has logged in.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ListenerName } from '../../base/listener.ts'
import { traceparentOf } from '../../base/tracing.ts'
import type { Account } from '../../broker/acl/account.ts'
import type { ForwardCaller } from '../../broker/forwarding/port.ts'

export type AuthenticatedRequest = {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly account: Account
  readonly listener: ListenerName
}

/** The client, as the commands of its request name it. */
export function callerOf({
  request: { socket, headers },
  account,
  listener,
}: AuthenticatedRequest): ForwardCaller {
  const { traceparent } = headers
  return {
    account,
    listener,
    address: `${socket.remoteAddress}:${socket.remotePort}`,
    traceparent: traceparentOf(traceparent),
  }
}
