// KeyService as commands.

import { ExpireCondition, type KeyServiceService } from '../../../gen/slotcast/v1/key_service.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import {
  choice,
  flag,
  key,
  keys,
  milliseconds,
  name,
  option,
  page,
  required,
  value,
  word,
  write,
} from './writing.ts'

/** What PTTL and PEXPIRETIME say where there are no milliseconds. */
const NO_KEY = -2n

export const keyMappings: Mappings<KeyServiceService> = {
  delete: { command: ['DEL', keys], answer: reply => ({ deleted: read.count(reply) }) },
  unlink: { command: ['UNLINK', keys], answer: reply => ({ unlinked: read.count(reply) }) },
  exists: { command: ['EXISTS', keys], answer: reply => ({ existing: read.count(reply) }) },
  type: { command: ['TYPE', key], answer: reply => ({ type: read.text(reply) }) },
  expire: {
    command: [
      required('expiry'),
      word(({ expiry }) => (expiry?.$case === 'ttl' ? 'PEXPIRE' : 'PEXPIREAT')),
      key,
      ({ expiry }, args) => (expiry === undefined ? null : write(args, expiry.$case, expiry.value)),
      choice('condition', {
        [ExpireCondition.EXPIRE_CONDITION_UNSPECIFIED]: '',
        [ExpireCondition.EXPIRE_CONDITION_NONE]: 'NX',
        [ExpireCondition.EXPIRE_CONDITION_ANY]: 'XX',
        [ExpireCondition.EXPIRE_CONDITION_LATER]: 'GT',
        [ExpireCondition.EXPIRE_CONDITION_EARLIER]: 'LT',
      }),
    ],
    answer: reply => ({ applied: read.flag(reply) }),
  },
  ttl: {
    command: ['PTTL', key],
    answer(reply) {
      const ms = read.integer(reply)
      return { exists: ms !== NO_KEY, ttl: ms < 0n ? undefined : read.durationOf(ms) }
    },
  },
  expireTime: {
    command: ['PEXPIRETIME', key],
    answer(reply) {
      const ms = read.integer(reply)
      return { exists: ms !== NO_KEY, expireTime: ms < 0n ? undefined : read.timestampOf(ms) }
    },
  },
  persist: { command: ['PERSIST', key], answer: reply => ({ persisted: read.flag(reply) }) },
  rename: {
    command: [flag('ifAbsent', 'RENAMENX', 'RENAME'), key, name('newKey')],
    // RENAME says OK or fails.
    answer: (reply, { ifAbsent }) => ({ renamed: !ifAbsent || read.flag(reply) }),
  },
  copy: {
    command: ['COPY', name('source'), name('destination'), flag('replace', 'REPLACE')],
    answer: reply => ({ copied: read.flag(reply) }),
  },
  dump: { command: ['DUMP', key], answer: reply => ({ dump: read.bytesIfAny(reply) }) },
  restore: {
    command: [
      required('dump'),
      'RESTORE',
      key,
      ({ expiry }, args) => {
        // To RESTORE 0 is no expiry, which is said by saying nothing.
        const ms = expiry === undefined ? 0n : milliseconds(expiry.value) || null
        return ms === null ? 'expiry is not above zero' : write(args, 'expiry', ms)
      },
      value('dump'),
      flag('replace', 'REPLACE'),
      word(({ expiry }) => (expiry?.$case === 'expireTime' ? 'ABSTTL' : '')),
    ],
    answer: read.nothing,
  },
  touch: { command: ['TOUCH', keys], answer: reply => ({ touched: read.count(reply) }) },
  memoryUsage: {
    command: ['MEMORY', 'USAGE', key],
    answer: reply => ({ bytes: read.countIfKnown(reply) }),
  },
  scan: {
    command: ['SCAN', ...page, option('TYPE', 'type')],
    answer(reply) {
      const { found, nextPageToken } = read.page(reply)
      return { keys: found, nextPageToken }
    },
  },
  count: { command: ['DBSIZE'], answer: reply => ({ keys: read.count(reply) }) },
  flushAll: { command: ['FLUSHALL'], answer: read.nothing },
}
