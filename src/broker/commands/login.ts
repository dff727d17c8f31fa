// Logs a session in, for AUTH and HELLO.

import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { Account } from '../acl/account.ts'
import { wrongPassword } from '../acl/logins.ts'
import type { BrokerContext } from '../broker-context.ts'
import { LATER, NO_POSITION } from '../node-command.ts'
import type { Session } from '../sessions/session.ts'
import { type ClientsContext, clientLine } from './client-line.ts'

/** For commands that log a client in. */
export type LoginContext = ClientsContext & Pick<BrokerContext, 'logins' | 'sentinelLogin'>

/**
 * Checks a name and a password for the command at `position`.
 *
 * @returns the account, or the refusal, or LATER: the refusal comes late, because guessing must cost time
 */
export function checkLogin(
  context: LoginContext,
  session: Session,
  name: string,
  password: Uint8Array,
  command: 'AUTH' | 'HELLO',
  position: number,
): Account | ErrorReply | typeof LATER {
  const { logins } = context
  const inTransaction = position === NO_POSITION
  // EXEC may have a million guesses, and answers at once. Only the first one is tried.
  if (inTransaction && logins.isPenalized(session)) return wrongPassword
  const found = logins.check(
    { name, password },
    {
      object: command,
      context: inTransaction ? 'multi' : 'toplevel',
      client: clientLine(context, session),
      address: session.address,
      server: session.options.server,
    },
    context.sentinelLogin,
  )
  if (found !== wrongPassword) return found
  if (inTransaction) {
    logins.penalize(session)
    return wrongPassword
  }
  session.markWait(position, null)
  logins.delay(() => {
    if (!session.closed) session.answer(position, wrongPassword)
  })
  return LATER
}
