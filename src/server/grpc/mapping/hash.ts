// HashService as commands.

import type { HashServiceService } from '../../../gen/slotcast/v1/hash_service.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import { each, finiteAmount, key, page, randomCount, some, value } from './writing.ts'

export const hashMappings: Mappings<HashServiceService> = {
  set: {
    command: [
      'HSET',
      key,
      some('fields'),
      ({ fields }, args) => {
        for (const field of fields) {
          args.bytes(field.name)
          args.bytes(field.value)
        }
        return null
      },
    ],
    answer: reply => ({ added: read.count(reply) }),
  },
  setIfAbsent: {
    command: ['HSETNX', key, value('name'), value('value')],
    answer: reply => ({ stored: read.flag(reply) }),
  },
  get: {
    command: ['HGET', key, value('name')],
    answer: reply => ({ value: read.bytesIfAny(reply) }),
  },
  multiGet: {
    command: ['HMGET', key, some('names'), each('names')],
    answer: reply => ({
      values: read.items(reply).map(item => ({ value: read.bytesIfAny(item) })),
    }),
  },
  getAll: { command: ['HGETALL', key], answer: reply => ({ fields: read.fields(reply) }) },
  names: { command: ['HKEYS', key], answer: reply => ({ names: read.bytesOfAll(reply) }) },
  exists: {
    command: ['HEXISTS', key, value('name')],
    answer: reply => ({ exists: read.flag(reply) }),
  },
  delete: {
    command: ['HDEL', key, some('names'), each('names')],
    answer: reply => ({ deleted: read.count(reply) }),
  },
  count: { command: ['HLEN', key], answer: reply => ({ count: read.count(reply) }) },
  length: {
    command: ['HSTRLEN', key, value('name')],
    answer: reply => ({ length: read.count(reply) }),
  },
  increment: {
    command: ['HINCRBY', key, value('name'), value('amount', 1n)],
    answer: reply => ({ value: read.integer(reply) }),
  },
  incrementFloat: {
    command: [finiteAmount, 'HINCRBYFLOAT', key, value('name'), value('amount')],
    answer: reply => ({ value: Number(read.text(reply)) }),
  },
  randomFields: {
    command: ['HRANDFIELD', key, randomCount, 'WITHVALUES'],
    answer: reply => ({ fields: read.fields(reply) }),
  },
  scan: {
    command: ['HSCAN', key, ...page],
    answer: reply => ({
      fields: read.fields(read.items(reply)[1]),
      nextPageToken: read.page(reply).nextPageToken,
    }),
  },
}
