// MEMORY PURGE: collects the garbage and gives free memory back to the system, or says why it has not.

import type { ProcessPort } from '../../base/process.ts'
import { fail, OK, type Reply } from '../../machine/replies/reply.ts'
import { LATER, NO_POSITION, type RunCommand } from '../node-command.ts'
import type { ShardsContext } from '../ports.ts'
import { RELEASE_BYTES_MAX, usedBytes } from './memory-limit.ts'

const MiB = 1024 * 1024
/** Collecting this heap at once blocks the node for 300 ms. */
const HEAP_AT_ONCE_MAX = 100 * MiB
/** A node with no leadership to lose may block for about a second. */
const FOLLOWER_BYTES_MAX = 4 * RELEASE_BYTES_MAX
/** Code, stacks and the engine's own data are resident too, so less than this is no sign of free memory. */
const OVERHEAD_BYTES = 128 * MiB

const tooLongForTransaction = fail(
  'ERR nothing was released, because collecting this heap at once would block the node for too long. Call MEMORY PURGE outside of a transaction',
)

export const purge: RunCommand<ShardsContext> = (context, session, _argv, position) => {
  const { process, schedule } = context.ports
  if (process.memory().heap <= HEAP_AT_ONCE_MAX) {
    process.collect()
    return release(context)
  }
  if (position === NO_POSITION) return tooLongForTransaction
  session.markWait(position, null)
  // The first collection may have begun before this command, and then misses the newest garbage.
  process.collectSoon(() =>
    process.collectSoon(() => {
      session.answer(position, release(context))
      schedule?.()
    }),
  )
  return LATER
}

/** The release cannot be split, and on another thread it would hold the allocator's lock for as long. */
function release(context: ShardsContext): Reply {
  const { process } = context.ports
  const freeBytes = process.memory().resident - usedBytes(process)
  const refuse = (cause: string): Reply =>
    fail(`ERR about ${Math.round(freeBytes / MiB)} MiB of free memory were not released: ${cause}`)
  if (freeBytes > FOLLOWER_BYTES_MAX)
    return refuse(
      `over ${FOLLOWER_BYTES_MAX / MiB} MiB would block the node for too long. New data uses that memory, and a restart returns it`,
    )
  if (freeBytes > RELEASE_BYTES_MAX && leadsOthers(context))
    return refuse(
      `over ${RELEASE_BYTES_MAX / MiB} MiB would block the node long enough to lose its leaderships. Hand them over with slotcast ctl maintenance, and call again`,
    )
  const cause = process.release()
  return cause === null || !hasFreeMemory(process) ? OK : refuse(cause)
}

function leadsOthers(context: ShardsContext): boolean {
  const { shards } = context.ports.directory.map()
  return context
    .ledShards()
    .some(({ replica }) => (shards.get(replica.shard)?.voters.length ?? 0) > 1)
}

function hasFreeMemory(process: ProcessPort): boolean {
  const { resident, heapReserved, buffers } = process.memory()
  return resident - heapReserved - buffers > OVERHEAD_BYTES
}
