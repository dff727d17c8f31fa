// XDEL: removes entries by ID.

import { command } from '../../commands/command-info.ts'
import { EVENT } from '../../keys/key-events.ts'
import { integer, invalidStreamId, ZERO } from '../../replies/reply.ts'
import { forecastIds } from '../extents/forecasts.ts'
import { parseIds } from '../id-text.ts'
import { Stream } from '../stream.ts'

export const xdel = command('xdel', {
  // A malformed ID is an error only if the key exists.
  parse: argv => ({ key: argv.key(1), ids: parseIds(argv, 2) }),
  forecast: forecastIds,
  apply(state, args) {
    const stream = state.stream(args.key)
    if (!(stream instanceof Stream)) return stream ?? ZERO
    if (args.ids === null) return invalidStreamId
    let deleted = 0
    for (const id of args.ids) if (stream.delete(id)) deleted += 1
    if (deleted > 0) {
      state.noteChange(args.key)
      state.notify(EVENT.STREAM, 'xdel', args.key)
    }
    return integer(deleted)
  },
})
