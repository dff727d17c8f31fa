// XINFO STORAGE: how much of a stream is in memory, and how much on disk (docs/sizing.md).
//
// Scripts cannot call it, so that no write ever depends on where entries are.

import { EXTENTS_LEVEL } from '../../../base/level.ts'
import type { CommandSpec } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import { integer, mapOf, noSuchKey } from '../../replies/reply.ts'
import { Stream } from '../stream.ts'

export const storageInfo: CommandSpec = command('xinfo|storage', {
  parse: argv => ({ key: argv.latin1(2) }),
  level: () => EXTENTS_LEVEL,
  query(state, { key }) {
    const stream = state.stream(key)
    if (!(stream instanceof Stream)) return stream ?? noSuchKey
    const stored = stream.runs.stored()
    const onDisk = stored.reduce((sum, { length }) => sum + length, 0)
    return mapOf({
      'memory-entries': integer(stream.length - onDisk),
      'memory-bytes': integer(stream.bytes - stream.storedBytes),
      'disk-entries': integer(onDisk),
      'disk-bytes': integer(stream.storedBytes),
      extents: integer(stored.length),
    })
  },
})
