// ListService as commands.

import {
  ListEnd,
  ListMoveOrder,
  type ListServicePopRequest,
  type ListServiceService,
  ListSide,
} from '../../../gen/slotcast/v1/list_service.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import {
  type CommandPart,
  choice,
  countedKeys,
  each,
  flag,
  key,
  keyFault,
  name,
  nonzero,
  option,
  required,
  some,
  timeout,
  value,
  waiting,
  waits,
  write,
  writeCommand,
} from './writing.ts'

const { LIST_END_LEFT, LIST_END_RIGHT } = ListEnd
/** The index of the last element. */
const LAST = -1n

/** `LEFT` or `RIGHT` */
function end<F extends string>(field: F): CommandPart<{ readonly [N in F]: ListEnd }> {
  return choice(field, { [LIST_END_LEFT]: 'LEFT', [LIST_END_RIGHT]: 'RIGHT' })
}

const push = choice('end', { [LIST_END_LEFT]: 'LPUSH', [LIST_END_RIGHT]: 'RPUSH' })
const pushX = choice('end', { [LIST_END_LEFT]: 'LPUSHX', [LIST_END_RIGHT]: 'RPUSHX' })

/** Zero elements mean one. */
const count = nonzero('count', 1n)

const POP: readonly CommandPart<ListServicePopRequest>[] = [
  choice('end', { [LIST_END_LEFT]: 'LPOP', [LIST_END_RIGHT]: 'RPOP' }),
  key,
  count,
]
const WAITING_POP: readonly CommandPart<ListServicePopRequest>[] = [
  'BLMPOP',
  timeout,
  '1',
  key,
  end('end'),
  'COUNT',
  count,
]

const ORDERS: Readonly<Record<number, string>> = {
  [ListMoveOrder.LIST_MOVE_ORDER_ONE_BY_ONE]: 'OBO',
  [ListMoveOrder.LIST_MOVE_ORDER_BULK]: 'BULK',
}

/** `source destination LEFT | RIGHT LEFT | RIGHT [timeout]` */
const moved = [name('source'), name('destination'), end('from'), end('to'), timeout] as const

export const listMappings: Mappings<ListServiceService> = {
  push: {
    command: [
      (request, args) => (request.noCreate ? pushX : push)(request, args),
      key,
      some('elements'),
      each('elements'),
    ],
    answer: reply => ({ length: read.count(reply) }),
  },
  pop: {
    command: [
      (request, args) =>
        keyFault(request.key) ?? writeCommand(waits(request) ? WAITING_POP : POP, request, args),
    ],
    answer(reply, { block }) {
      const elements = block === undefined ? reply : read.items(reply)[1]
      return { elements: read.bytesOfAll(elements) }
    },
    alone: waits,
  },
  popAny: {
    command: [waiting('LMPOP'), timeout, countedKeys, end('end'), 'COUNT', count],
    answer(reply) {
      const [key, elements] = read.items(reply)
      return { key: read.bytes(key), elements: read.bytesOfAll(elements) }
    },
    alone: waits,
  },
  move: {
    command: [waiting('LMOVE'), ...moved],
    answer: reply => ({ element: read.bytesIfAny(reply) }),
    alone: waits,
  },
  moveMany: {
    command: [
      waiting('LMOVEM'),
      ...moved,
      flag('exactly', 'EXACTLY', 'COUNT'),
      count,
      ({ order, count }, args) => {
        // One element lies in the same order either way.
        const word = ORDERS[order] ?? (count > 1n ? null : 'BULK')
        return word === null ? 'order is required' : write(args, 'order', word)
      },
    ],
    answer: reply => ({ elements: read.bytesOfAll(reply) }),
    alone: waits,
  },
  length: { command: ['LLEN', key], answer: reply => ({ length: read.count(reply) }) },
  range: {
    command: ['LRANGE', key, value('start'), value('stop', LAST)],
    answer: reply => ({ elements: read.bytesOfAll(reply) }),
  },
  index: {
    command: ['LINDEX', key, value('index')],
    answer: reply => ({ element: read.bytesIfAny(reply) }),
  },
  set: { command: ['LSET', key, value('index'), value('element')], answer: read.nothing },
  insert: {
    command: [
      required('side'),
      'LINSERT',
      key,
      choice('side', {
        [ListSide.LIST_SIDE_BEFORE]: 'BEFORE',
        [ListSide.LIST_SIDE_AFTER]: 'AFTER',
      }),
      value('pivot'),
      value('element'),
    ],
    answer(reply) {
      // 0: no such list; -1: no such pivot.
      const length = read.integer(reply)
      return { inserted: length > 0n, length: length > 0n ? length : 0n }
    },
  },
  remove: {
    command: ['LREM', key, value('count'), value('element')],
    answer: reply => ({ removed: read.count(reply) }),
  },
  trim: { command: ['LTRIM', key, value('start'), value('stop', LAST)], answer: read.nothing },
  position: {
    command: [
      'LPOS',
      key,
      value('element'),
      option('RANK', 'rank'),
      // Without COUNT there would be a bare number, or nothing.
      'COUNT',
      value('count', 1n),
      option('MAXLEN', 'maxComparisons'),
    ],
    answer: reply => ({ positions: read.items(reply).map(read.count) }),
  },
}
