// EXEC of a transaction that only reads: all its commands run in one read of the shard.

import type { Ms } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import { isError } from '../../machine/command.ts'
import { array, NULL_ARRAY, type Reply, syntaxError } from '../../machine/replies/reply.ts'
import { ReplyRoom } from '../../machine/replies/reply-room.ts'
import type { MachinePort } from '../ports.ts'
import type { Session } from '../sessions/session.ts'
import { textsOf } from '../stats/slow-log.ts'
import type { WorkMeter } from '../stats/work-meter.ts'
import type { Transaction } from './transaction.ts'
import type { Watch } from './watch.ts'

export function transactionQuery(
  session: Session,
  transaction: Transaction,
  watch: Watch | null,
  machine: MachinePort,
  meter: WorkMeter,
): { run(now: Ms): Reply } {
  const run = (now: Ms): Reply => {
    if (watch !== null && machine.isChanged(watch.all, now)) return NULL_ARRAY
    const replies: Reply[] = []
    const room = new ReplyRoom()
    room.begin(machine.replyBytesMax())
    transaction.forShard((spec, argv) => {
      const since = meter.start(spec)
      const args = spec.query === undefined ? syntaxError : spec.parse?.(argv)
      const outcome = isError(args)
        ? args
        : machine.query(spec, args, now, false, room, argv.database)
      const reply = outcome instanceof Wait ? NULL_ARRAY : outcome
      const tooLong = meter.stop(spec, since, reply)
      if (tooLong >= 0) meter.note(spec, tooLong, textsOf(argv), argv.count, session)
      replies.push(reply)
    })
    return array(replies)
  }
  return { run: now => session.replyOf(() => run(now)) }
}
