// XACK: removes entries from the pending ones.

import type { Argv } from '../../../base/argv.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { integer, invalidStreamId, type Reply, ZERO } from '../../replies/reply.ts'
import { PENDING_BYTES } from '../delivery/growth.ts'
import { acknowledge } from '../delivery/settle.ts'
import { stepOn } from '../delivery/step.ts'
import { forecastAck } from '../extents/forecasts.ts'
import { parseIds } from '../id-text.ts'
import type { StreamId } from '../stream-id.ts'

/** Reused by each call. */
const ids: StreamId[] = []

/**
 * The IDs are parsed here, because a missing key or group comes before a malformed ID. One malformed
 * ID acknowledges nothing.
 */
function applyXack(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const stream = state.stream(argv.key(1))
  state.noteReadInWrite(argv.key(1))
  if (isError(stream)) return stream
  const group = stream?.groups.get(argv.key(2))
  if (stream === null || group === undefined) return ZERO
  if (parseIds(argv, 3, argv.count, ids) === null) return invalidStreamId
  let count = 0
  if (stream.isPlain) {
    for (const id of ids) if (group.settle(id, at.now)) count += 1
    state.shared.growth.take(-count * PENDING_BYTES)
  } else {
    const step = stepOn(state, argv.key(1), stream, at)
    for (const id of ids) if (acknowledge(step, group, id)) count += 1
  }
  return integer(count)
}

export const xack = command('xack', { parse: asIs, forecast: forecastAck, apply: applyXack })
