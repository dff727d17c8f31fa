// Runs forwarded commands on this node. Each gets a session of its own, so it passes the gate like any other command,
// and its wait ends with that session.

import type { Argv } from '../../base/argv.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import type { NodeId } from '../../base/types.ts'
import { internalError, type Reply } from '../../machine/replies/reply.ts'
import type { Session } from '../sessions/session.ts'
import type { SessionClient } from '../sessions/session-client.ts'
import type { SessionOptions } from '../sessions/session-options.ts'
import type { Cancel, ForwardCaller } from './port.ts'
import { unanswered } from './refusals.ts'

/** The part of the broker that a server uses. */
export type SessionPort = {
  connect(client: SessionClient, options: SessionOptions): Session
  execute(session: Session, argv: Argv, tag: number, producer: ProducerMark | null): boolean
  disconnect(session: Session): void
}

/**
 * @param via  the node that the client is connected to
 * @param done is called once, perhaps within this call, and not after a cancel
 */
export function runForwarded(
  broker: SessionPort,
  { account, address, listener, traceparent }: ForwardCaller,
  via: NodeId,
  argv: Argv,
  done: (reply: Reply) => void,
): Cancel {
  const end = (reply: Reply): void => {
    if (session.closed) return
    broker.disconnect(session)
    done(reply)
  }
  const client: SessionClient = {
    answer: (_tag, reply) => end(reply),
    broken: () => end(internalError),
    close: reason => end(unanswered(`its session ended, because ${reason}`, false)),
    resume() {},
  }
  // An ordered session waits through an election or a slot move. Others are refused at once.
  const options = {
    server: 'admin',
    ordered: true,
    address,
    listener,
    localAddress: '',
    account,
    via,
  } as const
  const session = broker.connect(client, { ...options, traceparent, database: argv.database })
  broker.execute(session, argv, 0, null)
  return () => broker.disconnect(session)
}
