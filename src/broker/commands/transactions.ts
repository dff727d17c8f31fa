// MULTI, EXEC, DISCARD, WATCH, UNWATCH.
//
// EXEC and WATCH need a shard, so the dispatcher handles them (transaction-dispatcher.ts, dispatcher.ts).

import { keysFrom } from '../../machine/commands/facts.ts'
import { OK } from '../../machine/replies/reply.ts'
import { discardWithoutMulti, needsOrder, nestedMulti } from '../refusals.ts'
import { Transaction } from '../transactions/transaction.ts'
import type { Behaviours } from './define.ts'

export const TRANSACTION_COMMANDS: Behaviours = {
  multi: {
    immediate: true,
    run(_context, session) {
      if (!session.ordered) return needsOrder
      if (session.transaction !== null) return nestedMulti
      session.transaction = new Transaction()
      return OK
    },
  },
  exec: { immediate: true, shardWork: 'exec' },
  discard: {
    immediate: true,
    run(_context, session) {
      if (session.transaction === null) return discardWithoutMulti
      session.dropTransaction()
      return OK
    },
  },
  watch: { keys: keysFrom(1, 'RO'), immediate: true, shardWork: 'watch' },
  unwatch: (_context, session) => {
    session.watch = null
    return OK
  },
}
