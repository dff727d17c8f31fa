// The command that sets the most entries of a stream block. CONFIG SET proposes it.
//
// Block boundaries are replicated state, because `~` trims whole blocks. So the setting is replicated as
// well, and every replica uses it from the same log entry on.

import { command } from '../../commands/facts.ts'
import { parseInteger } from '../../integers.ts'
import { notInteger, OK } from '../../replies/reply.ts'

const NAME = 'slotcast.block-entries'

export const setBlockEntries = command(NAME, {
  parse(argv) {
    const count = parseInteger(argv, 1)
    return count === null ? notInteger : Number(count)
  },
  apply(state, count) {
    state.shared.blockEntries = count
    return OK
  },
})

/** The words of the command. */
export function blockEntriesWords(count: number): readonly string[] {
  return [NAME, String(count)]
}
