// StringService as commands.

import type {
  StringServiceService,
  StringServiceSetRequest,
} from '../../../gen/slotcast/v1/string_service.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import { finiteAmount, flag, key, keyFault, keys, oneof, some, value } from './writing.ts'

/** Whether a condition held, from what the value was. */
function held(
  condition: StringServiceSetRequest['condition'],
  previous: Buffer | undefined,
): boolean {
  switch (condition?.$case) {
    case 'ifAbsent':
      return !condition.value || previous === undefined
    case 'ifPresent':
      return !condition.value || previous !== undefined
    case 'ifEqual':
      return previous?.equals(condition.value) === true
    case 'ifNotEqual':
      return previous?.equals(condition.value) !== true
    default:
      return true
  }
}

const expiry = oneof('expiry', {
  ttl: 'PX',
  expireTime: 'PXAT',
  keepTtl: 'KEEPTTL',
  persist: 'PERSIST',
})

export const stringMappings: Mappings<StringServiceService> = {
  get: { command: ['GET', key], answer: reply => ({ value: read.bytesIfAny(reply) }) },
  multiGet: {
    command: ['MGET', keys],
    answer: reply => ({
      values: read.items(reply).map(item => ({ value: read.bytesIfAny(item) })),
    }),
  },
  set: {
    command: [
      'SET',
      key,
      value('value'),
      oneof('condition', { ifAbsent: 'NX', ifPresent: 'XX', ifEqual: 'IFEQ', ifNotEqual: 'IFNE' }),
      flag('returnPrevious', 'GET'),
      expiry,
    ],
    answer(reply, { condition, returnPrevious }) {
      if (!returnPrevious) return { stored: !read.isNull(reply), previous: undefined }
      const previous = read.bytesIfAny(reply)
      return { stored: held(condition, previous), previous }
    },
  },
  multiSet: {
    command: [
      some('pairs'),
      flag('ifAbsent', 'MSETNX', 'MSET'),
      ({ pairs }, args) => {
        for (const { key, value } of pairs) {
          const fault = keyFault(key)
          if (fault !== null) return `pairs: ${fault}`
          args.bytes(key)
          args.bytes(value)
        }
        return null
      },
    ],
    // MSET says OK or fails.
    answer: (reply, { ifAbsent }) => ({ stored: !ifAbsent || read.flag(reply) }),
  },
  getDelete: { command: ['GETDEL', key], answer: reply => ({ value: read.bytesIfAny(reply) }) },
  getExpire: {
    command: ['GETEX', key, expiry],
    answer: reply => ({ value: read.bytesIfAny(reply) }),
  },
  append: {
    command: ['APPEND', key, value('value')],
    answer: reply => ({ length: read.count(reply) }),
  },
  length: { command: ['STRLEN', key], answer: reply => ({ length: read.count(reply) }) },
  increment: {
    command: ['INCRBY', key, value('amount', 1n)],
    answer: reply => ({ value: read.integer(reply) }),
  },
  incrementFloat: {
    command: [finiteAmount, 'INCRBYFLOAT', key, value('amount')],
    answer: reply => ({ value: Number(read.text(reply)) }),
  },
}
