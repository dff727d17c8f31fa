// XRANGE and XREVRANGE: the entries between two IDs.

import type { CommandSpec } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import {
  array,
  EMPTY_ARRAY,
  NULL_ARRAY,
  notInteger,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { storedAt } from '../extents/forecasts.ts'
import { rangeReplay } from '../extents/replays.ts'
import { parseRangeEnd, parseRangeStart } from '../id-text.ts'
import { entryReply, Stream } from '../stream.ts'

function rangeCommand(name: string, reverse: boolean): CommandSpec {
  return command(name, {
    parse(argv) {
      const from = parseRangeStart(argv, reverse ? 3 : 2)
      if ('kind' in from) return from
      const to = parseRangeEnd(argv, reverse ? 2 : 3)
      if ('kind' in to) return to
      let count = Number.POSITIVE_INFINITY
      for (let i = 4; i < argv.count; i += 2) {
        if (!argv.is(i, 'COUNT') || i + 1 >= argv.count) return syntaxError
        const value = parseInteger(argv, i + 1)
        if (value === null) return notInteger
        count = Math.max(0, clampToSafe(value))
      }
      return { key: argv.latin1(1), from, to, count }
    },
    replays: (state, args) =>
      rangeReplay(storedAt(state, args.key), { ...args, isReverse: reverse }),
    query(state, args, { room }) {
      const stream = state.stream(args.key)
      if (!(stream instanceof Stream)) return stream ?? EMPTY_ARRAY
      // As in Redis, COUNT 0 on an existing stream returns the null array.
      if (args.count === 0) return NULL_ARRAY
      const items: Reply[] = []
      const { from, to, count } = args
      stream.foresee({ from, to, count, bytesMax: room.left, isReverse: reverse })
      stream.range(from, to, count, reverse, (id, bytes, bounds) => {
        if (!room.entry(bounds)) return false
        items.push(entryReply(id, bytes, bounds))
        return true
      })
      return array(items)
    },
  })
}

export const xrange = rangeCommand('xrange', false)
export const xrevrange = rangeCommand('xrevrange', true)
