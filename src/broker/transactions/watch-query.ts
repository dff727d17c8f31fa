// WATCH as a read: it finds what the keys are now, for EXEC to compare.

import type { Watched } from '../../base/transaction.ts'
import type { Ms } from '../../base/types.ts'
import { keysOf } from '../../machine/keys-of.ts'
import { OK, type Reply } from '../../machine/replies/reply.ts'
import type { Query } from '../../replica/ports.ts'
import type { Request } from '../dispatch/request.ts'
import type { Shard } from '../ports.ts'
import { tooManyWatched } from '../refusals.ts'
import type { WorkMeter } from '../stats/work-meter.ts'
import { Watch } from './watch.ts'

export function watchQuery(
  { session, argv, position, command }: Request,
  { replica, machine }: Shard,
  meter: WorkMeter,
): Query<Reply> {
  session.watch ??= new Watch()
  const { watch } = session
  watch.expect(session.replies.slot(position), replica.shard)
  const { database } = argv
  const keys = keysOf(command.spec, argv).map(arg => argv.latin1(arg))
  /** Lazily, so that the work ends at the limit on watched keys. */
  function* lookUp(now: Ms): Iterable<Watched> {
    for (const key of keys) yield machine.watch(key, now, database)
  }
  const run = (now: Ms): Reply => {
    meter.stop(command.spec, -1, null)
    return watch.note(lookUp(now)) ? OK : tooManyWatched
  }
  return { run: now => session.replyOf(() => run(now)) }
}
