// SortedSetService as commands.

import { doubleOfText, doubleText } from '../../../base/double-text.ts'
import {
  MemberCondition,
  type MemberRange,
  ScoreAggregate,
  ScoreComparison,
  type ScoredMember,
  type ScoreRange,
  SetOperation,
  type SortedSetRange,
  type SortedSetServiceCombineRequest,
  type SortedSetServiceRangeRequest,
  type SortedSetServiceService,
} from '../../../gen/slotcast/v1/sorted_set_service.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import type { ArgvBuilder } from '../argv-builder.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import {
  type CommandPart,
  choice,
  countedKeys,
  each,
  type Fault,
  flag,
  key,
  name,
  nonzero,
  option,
  page,
  randomCount,
  some,
  timeout,
  value,
  waiting,
  waits,
  word,
} from './writing.ts'

type By = NonNullable<SortedSetRange['by']>
type Ranged = { readonly range: SortedSetRange | undefined }

const WHOLE: By = { $case: 'ranks', value: { start: 0n } }
const BY_WORDS = { ranks: '', scores: 'BYSCORE', members: 'BYLEX' } as const
const REMOVALS = { ranks: 'RANK', scores: 'SCORE', members: 'LEX' } as const

const byOf = ({ range }: Ranged): By => range?.by ?? WHOLE

function scoreEnds({ min, max, excludeMin, excludeMax }: ScoreRange): string[] {
  const end = (score: number, isOpen: boolean) => (isOpen ? '(' : '') + doubleText(score)
  return [
    min === undefined ? '-inf' : end(min, excludeMin),
    max === undefined ? '+inf' : end(max, excludeMax),
  ]
}

function memberEnds({ min, max, excludeMin, excludeMax }: MemberRange): (string | Buffer)[] {
  const end = (bytes: Buffer, isOpen: boolean) =>
    Buffer.concat([Buffer.from(isOpen ? '(' : '['), bytes])
  return [
    min === undefined ? '-' : end(min, excludeMin),
    max === undefined ? '+' : end(max, excludeMax),
  ]
}

/** The two ends of the range. In reverse, commands take the higher score or member first. */
function ends(request: Ranged & { readonly reverse?: boolean }, args: ArgvBuilder): Fault {
  const by = byOf(request)
  if (by.$case === 'ranks') args.add(by.value.start, by.value.stop ?? -1n)
  else {
    const both = by.$case === 'scores' ? scoreEnds(by.value) : memberEnds(by.value)
    for (const end of request.reverse === true ? both.reverse() : both) args.add(end)
  }
  return null
}

const selection: readonly CommandPart<SortedSetServiceRangeRequest>[] = [
  key,
  ends,
  word(request => BY_WORDS[byOf(request).$case]),
  flag('reverse', 'REV'),
  (request, args) => {
    const { offset, limit } = request
    if (offset === 0n && limit === 0n) return null
    if (byOf(request).$case === 'ranks') return 'offset and limit need a range of scores or members'
    args.add('LIMIT', offset, limit === 0n ? -1n : limit)
    return null
  },
]

const conditions = [
  choice('condition', {
    [MemberCondition.MEMBER_CONDITION_UNSPECIFIED]: '',
    [MemberCondition.MEMBER_CONDITION_ABSENT]: 'NX',
    [MemberCondition.MEMBER_CONDITION_PRESENT]: 'XX',
  }),
  choice('comparison', {
    [ScoreComparison.SCORE_COMPARISON_UNSPECIFIED]: '',
    [ScoreComparison.SCORE_COMPARISON_GREATER]: 'GT',
    [ScoreComparison.SCORE_COMPARISON_LESS]: 'LT',
  }),
] as const

function operation(ending: string): CommandPart<SortedSetServiceCombineRequest> {
  return choice('operation', {
    [SetOperation.SET_OPERATION_UNION]: `ZUNION${ending}`,
    [SetOperation.SET_OPERATION_INTERSECTION]: `ZINTER${ending}`,
    [SetOperation.SET_OPERATION_DIFFERENCE]: `ZDIFF${ending}`,
  })
}

const combination: readonly CommandPart<SortedSetServiceCombineRequest>[] = [
  countedKeys,
  ({ keys, weights, aggregate, operation }, args) => {
    const isScored = weights.length > 0 || aggregate !== ScoreAggregate.SCORE_AGGREGATE_UNSPECIFIED
    if (isScored && operation === SetOperation.SET_OPERATION_DIFFERENCE)
      return 'a difference has no weights and no aggregate'
    if (weights.length > 0 && weights.length !== keys.length)
      return 'weights needs one for each key'
    if (weights.length > 0) args.text('WEIGHTS')
    for (const weight of weights) args.text(doubleText(weight))
    if (aggregate !== ScoreAggregate.SCORE_AGGREGATE_UNSPECIFIED) args.text('AGGREGATE')
    return null
  },
  choice('aggregate', {
    [ScoreAggregate.SCORE_AGGREGATE_UNSPECIFIED]: '',
    [ScoreAggregate.SCORE_AGGREGATE_MIN]: 'MIN',
    [ScoreAggregate.SCORE_AGGREGATE_MAX]: 'MAX',
  }),
]

function scoreIfAny(reply: Reply | undefined): number | undefined {
  return read.isNull(reply) ? undefined : doubleOfText(read.text(reply))
}

/** Members and scores in turn. */
function scored(reply: Reply | undefined): ScoredMember[] {
  return read
    .pairs(reply)
    .map(([member, score]) => ({ member: read.bytes(member), score: scoreIfAny(score) ?? 0 }))
}

const asCount = (reply: Reply) => ({ count: read.count(reply) })
const asRemoved = (reply: Reply) => ({ removed: read.count(reply) })
const asMembers = (reply: Reply) => ({ members: scored(reply) })

export const sortedSetMappings: Mappings<SortedSetServiceService> = {
  add: {
    command: [
      'ZADD',
      key,
      ...conditions,
      flag('countChanged', 'CH'),
      some('members'),
      ({ members }, args) => {
        for (const { score, member } of members) args.add(doubleText(score), member)
        return null
      },
    ],
    answer: asCount,
  },
  increment: {
    command: [
      'ZADD',
      key,
      ...conditions,
      'INCR',
      word(({ amount }) => doubleText(amount)),
      value('member'),
    ],
    answer: reply => ({ score: scoreIfAny(reply) }),
  },
  remove: { command: ['ZREM', key, some('members'), each('members')], answer: asRemoved },
  scores: {
    command: ['ZMSCORE', key, some('members'), each('members')],
    answer: reply => ({ scores: read.items(reply).map(item => ({ score: scoreIfAny(item) })) }),
  },
  rank: {
    command: [flag('reverse', 'ZREVRANK', 'ZRANK'), key, value('member'), 'WITHSCORE'],
    answer(reply) {
      const [rank, score] = read.items(reply)
      return { rank: read.countIfKnown(rank), score: scoreIfAny(score) ?? 0 }
    },
  },
  count: {
    command: [
      ({ range }) => (range?.by?.$case === 'ranks' ? 'range must be of scores or members' : null),
      word(
        request =>
          ({ ranks: 'ZCARD', scores: 'ZCOUNT', members: 'ZLEXCOUNT' })[byOf(request).$case],
      ),
      key,
      (request, args) => (byOf(request) === WHOLE ? null : ends(request, args)),
    ],
    answer: asCount,
  },
  range: {
    command: [
      'ZRANGE',
      ...selection,
      word(request => (byOf(request).$case === 'members' ? '' : 'WITHSCORES')),
    ],
    answer: (reply, request) =>
      byOf(request).$case === 'members'
        ? { members: read.bytesOfAll(reply).map(member => ({ member, score: 0 })) }
        : asMembers(reply),
  },
  storeRange: { command: ['ZRANGESTORE', name('destination'), ...selection], answer: asCount },
  removeRange: {
    command: [
      request => (byOf(request) === WHOLE ? 'range is required' : null),
      word(request => `ZREMRANGEBY${REMOVALS[byOf(request).$case]}`),
      key,
      ends,
    ],
    answer: asRemoved,
  },
  pop: {
    command: [
      waiting('ZMPOP'),
      timeout,
      countedKeys,
      flag('highest', 'MAX', 'MIN'),
      'COUNT',
      nonzero('count', 1n),
    ],
    answer(reply) {
      const [key, pairs] = read.items(reply)
      return { key: read.bytes(key), members: read.items(pairs).flatMap(scored) }
    },
    alone: waits,
  },
  combine: { command: [operation(''), ...combination, 'WITHSCORES'], answer: asMembers },
  storeCombined: {
    command: [operation('STORE'), name('destination'), ...combination],
    answer: asCount,
  },
  countCommon: { command: ['ZINTERCARD', countedKeys, option('LIMIT', 'limit')], answer: asCount },
  randomMembers: { command: ['ZRANDMEMBER', key, randomCount, 'WITHSCORES'], answer: asMembers },
  scan: {
    command: ['ZSCAN', key, ...page],
    answer: reply => ({
      members: scored(read.items(reply)[1]),
      nextPageToken: read.page(reply).nextPageToken,
    }),
  },
}
