// OBJECT: a value's encoding, and the time since its last access.

import type { CommandSpec } from '../../command.ts'
import { container } from '../../commands/containers.ts'
import { command, keyOfSub } from '../../commands/facts.ts'
import { fail, integer, NULL, ONE, text, ZERO } from '../../replies/reply.ts'

const MS_PER_SECOND = 1000

const notCounted = fail(
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.',
)

export const objectCommands: readonly CommandSpec[] = [
  container(
    'object',
    [
      command('object|encoding', {
        parse: keyOfSub,
        query(state, key) {
          state.noteRead(key)
          const found = state.peek(key)?.encoding ?? null
          return found === null ? NULL : text(found)
        },
      }),
      command('object|freq', {
        parse: keyOfSub,
        query: (state, key) => (state.noteRead(key) ? notCounted : NULL),
      }),
      command('object|idletime', {
        parse: keyOfSub,
        query(state, key, at) {
          state.noteRead(key)
          const idle = state.idle(key)
          if (idle === null) return NULL
          // Access times differ between replicas. A reply that is kept must not, so it is 0.
          return at.kept ? ZERO : integer(Math.floor(idle / MS_PER_SECOND))
        },
      }),
      command('object|refcount', {
        parse: keyOfSub,
        query: (state, key) => (state.noteRead(key) ? ONE : NULL),
      }),
    ],
    [
      'ENCODING <key>',
      '    Return the kind of internal representation used in order to store the value',
      '    associated with a <key>.',
      'FREQ <key>',
      '    Return the access frequency index of the <key>. The returned integer is',
      '    proportional to the logarithm of the recent access frequency of the key.',
      'IDLETIME <key>',
      '    Return the idle time of the <key>, that is the approximated number of',
      '    seconds elapsed since the last access to the key.',
      'REFCOUNT <key>',
      '    Return the number of references of the value associated with the specified',
      '    <key>.',
    ],
  ),
]
