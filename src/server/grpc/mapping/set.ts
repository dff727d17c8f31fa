// SetService as commands.

import type { SetServiceService } from '../../../gen/slotcast/v1/set_service.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import {
  type CommandPart,
  each,
  key,
  name,
  nonzero,
  page,
  randomCount,
  some,
  value,
} from './writing.ts'

const members: readonly CommandPart<{ members: readonly Uint8Array[] }>[] = [
  some('members'),
  each('members'),
]

export const setMappings: Mappings<SetServiceService> = {
  add: { command: ['SADD', key, ...members], answer: reply => ({ added: read.count(reply) }) },
  remove: { command: ['SREM', key, ...members], answer: reply => ({ removed: read.count(reply) }) },
  isMember: {
    command: ['SMISMEMBER', key, ...members],
    answer: reply => ({ areMembers: read.items(reply).map(read.flag) }),
  },
  members: { command: ['SMEMBERS', key], answer: reply => ({ members: read.bytesOfAll(reply) }) },
  count: { command: ['SCARD', key], answer: reply => ({ count: read.count(reply) }) },
  pop: {
    command: ['SPOP', key, nonzero('count', 1n)],
    answer: reply => ({ members: read.bytesOfAll(reply) }),
  },
  randomMembers: {
    command: ['SRANDMEMBER', key, randomCount],
    answer: reply => ({ members: read.bytesOfAll(reply) }),
  },
  move: {
    command: ['SMOVE', name('source'), name('destination'), value('member')],
    answer: reply => ({ moved: read.flag(reply) }),
  },
  scan: {
    command: ['SSCAN', key, ...page],
    answer(reply) {
      const { found, nextPageToken } = read.page(reply)
      return { members: found, nextPageToken }
    },
  },
}
