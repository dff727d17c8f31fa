// XLEN: the number of entries.

import { command, firstKey } from '../../commands/command-info.ts'
import { integer, ZERO } from '../../replies/reply.ts'
import { Stream } from '../stream.ts'

export const xlen = command('xlen', {
  parse: firstKey,
  query(state, key) {
    const stream = state.stream(key)
    return stream instanceof Stream ? integer(stream.length) : (stream ?? ZERO)
  },
})
