// XTRIM: removes the oldest entries.

import { JOIN_LEVEL, TENANTS_LEVEL } from '../../../base/level.ts'
import { command } from '../../commands/command-info.ts'
import { EVENT } from '../../keys/key-events.ts'
import { fail, integer, syntaxError, ZERO } from '../../replies/reply.ts'
import { entriesRemoved } from '../delivery/reschedule.ts'
import { stepOn } from '../delivery/step.ts'
import { storedAt } from '../extents/forecasts.ts'
import { edgeOf } from '../merge.ts'
import { Stream } from '../stream.ts'
import { MIN_ID } from '../stream-id.ts'
import { trimNoting } from '../tenants/joining.ts'
import { Trim } from './trim-options.ts'

const trimRequired = fail('ERR syntax error, XTRIM must be called with a trimming strategy')

export const xtrim = command('xtrim', {
  parse(argv) {
    const trim = new Trim()
    let i = 2
    while (i < argv.count) {
      const next = trim.parse(argv, i)
      if (typeof next !== 'number') return next
      if (next === 0) return syntaxError
      i = next
    }
    return trim.finish(trimRequired) ?? { key: argv.key(1), trim }
  },
  forecast(state, _argv, _at, { key, trim }) {
    const stream = storedAt(state, key)
    if (stream !== null) trim.foresee(stream, state.shared.blockEntries, 0)
  },
  apply(state, args, at) {
    const stream = state.stream(args.key)
    if (!(stream instanceof Stream)) return stream ?? ZERO
    const trim = (): number => args.trim.apply(stream, at.level, state.shared.blockEntries)
    const removed =
      at.level < TENANTS_LEVEL ? trim() : trimNoting({ state, key: args.key, stream }, trim)
    if (removed > 0) {
      if (
        at.level >= JOIN_LEVEL &&
        stream.groups.managed.length > 0 &&
        args.trim.policy !== 'acked'
      )
        stream.lineage = { ...stream.lineage, trimmedTo: edgeOf(stream) ?? MIN_ID }
      state.noteChange(args.key)
      state.notify(EVENT.STREAM, 'xtrim', args.key)
      entriesRemoved(stepOn(state, args.key, stream, at))
    }
    return integer(removed)
  },
})
