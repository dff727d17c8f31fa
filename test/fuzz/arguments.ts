// Random commands of the whole table. Most of them change something, some are refused.
//
// Some words are placeholders for data from the state, which `filled` inserts when the command runs: `@n` is the
// nth ID that the command's stream has or that is pending in it, `%key` is the dump of that key.

import * as fc from 'fast-check'
import { Argv } from '../../src/base/argv.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { isError } from '../../src/machine/command.ts'
import { machineTable } from '../../src/machine/commands/table.ts'
import type { Machine } from '../../src/machine/machine.ts'
import { Stream } from '../../src/machine/stream/stream.ts'
import { formatId } from '../../src/machine/stream/stream-id.ts'
import { packed } from '../support/packed-entries.ts'
import type { Word } from '../unit/machine/run.ts'
import { HASH_READS, HASH_WRITES } from './hash-arguments.ts'
import { SORT_READS, SORT_WRITES } from './sort-arguments.ts'
import { type ArgvBuilder, counted, KEYS, keyOf, maybe, some, words } from './words.ts'
import { ZSET_READS, ZSET_WRITES } from './zset-arguments.ts'

export { type ArgvBuilder, KEYS }

const stream = keyOf('s', 's', 't')
const list = keyOf('l', 'l', 'm')
const set = keyOf('a', 'a', 'b')
const string = keyOf('x', 'y')
const number = keyOf('n')
const any = fc.constantFrom(...KEYS)

const digit = fc.integer({ min: 0, max: 9 }).map(String)
const small = fc.integer({ min: -3, max: 12 }).map(String)
const value = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom('a', 'b', 'c', '1', '-7', '12345678901', '') },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 1500 }).map(n => 'v'.repeat(n)) },
)
const member = fc.oneof(
  { weight: 6, arbitrary: fc.integer({ min: 0, max: 30 }).map(String) },
  { weight: 1, arbitrary: fc.constantFrom('p', 'q', '', 'm'.repeat(70)) },
)
const manyMembers = fc
  .integer({ min: 60, max: 200 })
  .map(count => Array.from({ length: count }, (_, i) => `member ${i}`))
const manyElements = fc
  .integer({ min: 20, max: 120 })
  .map(count => Array.from({ length: count }, (_, i) => `${'e'.repeat(200)}${i}`))
/** Needs more than one part of a snapshot. */
const large = fc.integer({ min: 66_000, max: 70_000 }).map(n => 'V'.repeat(n))
/** Beyond what a double holds. */
const hugeInteger = fc.constantFrom('9007199254740993', '-9007199254740993')
const hugeId = fc.constantFrom('9007199254740991-5', '9007199254740993-18446744073709551610')
const group = fc.constantFrom('g', 'g', 'h')
const consumer = fc.constantFrom('ann', 'bob', 'cy')
/** Usually an ID from the stream. */
const id = fc.oneof(
  { weight: 10, arbitrary: fc.integer({ min: 0, max: 40 }).map(n => `@${n}`) },
  {
    weight: 1,
    arbitrary: fc.tuple(digit, fc.constantFrom('0', '1')).map(([ms, seq]) => `${ms}-${seq}`),
  },
)
const ids = some(id)
const tenant = fc.constantFrom('a', 'a', 'b:@')
const job = fc.oneof(words('ENTRY', id), words('ID', digit, maybe('TENANT', tenant)))
/** journals.test.ts has runs in which such commands find their jobs. */
const leased = words(consumer, id, '1')
const filter = words(maybe('TENANT', tenant), maybe('PREFIX', digit), maybe('ERROR', 'a'))
const condition = maybe('IF', fc.constantFrom('waiting', 'dead'), filter)
const ofGroup = fc.constantFrom<ArgvBuilder>([], [], ['GROUP', 'g'], ['GROUP', 'workers'])
const queueSettings = fc.constantFrom(
  '{}',
  '{"leaseMs":10,"maxDeliveries":1,"timeoutMs":5}',
  '{"keepFinished":2,"backoffMs":[0,0]}',
  '{"keepFinished":-1,"rate":[3,10],"paused":false}',
)
const tenantSettings = fc.constantFrom(
  '{"concurrency":1,"weight":3}',
  '{"rate":[2,10]}',
  '{"reset":true}',
)
/** Any client can write these fields, at any cluster version. */
const tenantFields = words(
  fc.constantFrom('@tenant', '@tenant', '@tenant', 'tenant'),
  tenant,
  fc.constantFrom<ArgvBuilder>([], [], [], [], ['@from', '1-1'], ['@first', 'later:1-1']),
)
const counted1 = counted(ids)
const policy = fc.constantFrom<ArgvBuilder>([], [], ['KEEPREF'], ['DELREF'], ['ACKED'])
const trim = fc.oneof(
  words(
    'MAXLEN',
    fc.constantFrom<ArgvBuilder>([], ['='], ['~']),
    fc.constantFrom('0', '2', '5', '30'),
  ),
  words('MINID', fc.constantFrom<ArgvBuilder>([], ['~']), id),
)
const lifetime = fc.oneof(
  words('PX', fc.integer({ min: 1, max: 40 }).map(String)),
  words('PXAT', fc.integer({ min: 1000, max: 1400 }).map(String)),
  words('EX', '100'),
  words('EXAT', fc.constantFrom('1', '1000000')),
)
const ttl = fc.integer({ min: -2, max: 40 }).map(String)
const when = fc.constantFrom<ArgvBuilder>([], [], [], ['NX'], ['XX'], ['GT'], ['LT'])
const side = fc.constantFrom('LEFT', 'RIGHT')
const timeout = fc.constantFrom('0', '0.5')
const fields = fc.oneof(
  { weight: 8, arbitrary: words('f', value) },
  { weight: 1, arbitrary: words('f', value, 'g', value) },
  { weight: 1, arbitrary: words(value, value) },
)
const order = fc.constantFrom('OBO', 'BULK')
const moves = fc.oneof(
  fc.constant<ArgvBuilder>([]),
  words('COUNT', fc.constantFrom('1', '2', '5'), order),
  words('EXACTLY', fc.constantFrom('1', '2'), order),
)
const read = words(
  maybe('COUNT', fc.constantFrom('1', '2', '9')),
  fc.constantFrom<ArgvBuilder>([], [], [], ['NOACK'], ['NOACK'], ['RESUME']),
  fc.constantFrom<ArgvBuilder>([], [], ['BLOCK', '100']),
  fc.constantFrom<ArgvBuilder>([], [], ['CLAIM', '0'], ['CLAIM', '20']),
)

const span = fc.constantFrom('0', '3', '10', '40')
const few = fc.constantFrom('0', '1', '2', '5')
const groupSetting = fc.oneof(
  { weight: 3, arbitrary: words('LEASE', span) },
  words(fc.constantFrom('MAXDELIVERIES', 'MAXINFLIGHT', 'PREFETCH', 'HISTORY'), few),
  words('MAXDELIVERIES', '1'),
  words('BACKOFF', fc.constantFrom<ArgvBuilder>(['0', '0'], ['2', '20'])),
  words('DEADLETTER', stream),
  words('ORDERBY', fc.constantFrom('f', 'f', 'g', '')),
  words('FILTER', fc.constantFrom<ArgvBuilder>(['f', '[a-c]'], ['f', '*1*'], ['', ''])),
  words('RATE', fc.constantFrom<ArgvBuilder>(['3', '10'], ['1', '7'], ['0', '0'])),
  words('PAUSE', fc.constantFrom('-1', '0', '0', '10')),
  words('CONSUMERTTL', span),
)
const streamSetting = fc.oneof(
  words('IDMP-DURATION', fc.constantFrom('1', '100'), 'IDMP-MAXSIZE', '3'),
  words('MAXLEN', fc.constantFrom('-1', '0', '3', '30'), policy),
  words('MAXLEN', '0', 'ACKED'),
  words('MAXAGE', fc.constantFrom('-1', '30', '500'), policy),
  words('MAXBYTES', fc.constantFrom('-1', '300', '9000')),
  words('DEADLETTER', stream),
)
/** When an entry arrives. */
const arrival = fc.oneof(
  words('DELAY', span),
  words('AT', fc.integer({ min: 1000, max: 1400 }).map(String)),
  words('EVERY', consumer, fc.constantFrom('100', '130', '* * * * *', '0 9 * * 1 Asia/Tokyo')),
)

const none = fc.constant<ArgvBuilder>([])
const table = fc.constantFrom('{s}:@jobs', '{s}:@jobs', 's')
const idOptions = fc.oneof(
  { weight: 6, arbitrary: none },
  words(
    'id-unique',
    fc.constantFrom('unfinished', 'unfinished', 'always'),
    maybe('id-request', digit),
  ),
  words('id-replace', '1', maybe('id-request', digit)),
  { weight: 2, arbitrary: tenantFields },
)
const jobHead = words(
  'JOB',
  fc.constantFrom('20', '500'),
  fc.constantFrom<ArgvBuilder>([], [], ['TABLE'], ['TABLE', 'TENANTS']),
  maybe('DELAY', '200'),
  '*',
)
const batchEntries = (entry: fc.Arbitrary<ArgvBuilder>) =>
  fc.array(entry, { minLength: 1, maxLength: 8, size: 'max' })

/** The parts of an XADDMANY. Its `options` end with the ID. */
export const batches = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      key: stream,
      trim: fc.oneof(none, words(trim, policy)),
      options: fc.oneof(
        { weight: 4, arbitrary: words(maybe('NOMKSTREAM'), maybe('TTL', span), '*') },
        words(fc.oneof(words('IDMPAUTO', consumer), words('IDMP', consumer, digit)), '*'),
        words('ACK', stream, group, id, '*'),
        words(fc.oneof(id, hugeId, fc.constantFrom('1200-*', '9007199254740993-*'))),
      ),
      entries: batchEntries(fields),
    }),
  },
  fc.record({
    key: stream,
    trim: none,
    options: words(maybe('TTL', span), arrival, '*'),
    entries: batchEntries(fields),
  }),
  fc.record({
    key: stream,
    trim: fc.oneof({ weight: 3, arbitrary: none }, trim),
    options: jobHead,
    entries: batchEntries(
      fc.oneof({ weight: 8, arbitrary: words('data', value, 'id', member, idOptions) }, fields),
    ),
  }),
)

/** The arguments of XADDMANY. */
export function batchWords(batch: {
  readonly key: string
  readonly trim: ArgvBuilder
  readonly options: ArgvBuilder
  readonly entries: readonly ArgvBuilder[]
}): ArgvBuilder {
  const word = packed(batch.entries)
  // Arguments are text here, so only bytes of ASCII can be packed.
  const entries =
    batch.entries.length % 2 === 1 && word.every(byte => byte < 0x80)
      ? ['PACKED', word.toString()]
      : batch.entries.flatMap(entry => [`${entry.length / 2}`, ...entry])
  return [batch.key, `${batch.entries.length}`, ...batch.trim, ...batch.options, ...entries]
}

/** Arguments of each write by its full name, without the words of the name. */
const WRITES: Readonly<Record<string, fc.Arbitrary<ArgvBuilder>>> = {
  append: words(
    string,
    fc.oneof({ weight: 12, arbitrary: value }, { weight: 1, arbitrary: large }),
  ),
  blmove: words(list, list, side, side, timeout),
  blmovem: words(list, list, side, side, timeout, moves),
  blmpop: words(timeout, counted(some(list, 2)), side, maybe('COUNT', '2')),
  blpop: words(some(list, 2), timeout),
  brpop: words(some(list, 2), timeout),
  brpoplpush: words(list, list, timeout),
  copy: words(any, any, maybe('REPLACE')),
  decr: words(number),
  decrby: words(number, small),
  del: some(any, 2),
  expire: words(any, fc.constantFrom('0', '1', '100'), when),
  expireat: words(any, fc.constantFrom('1', '2', '1000000'), when),
  flushall: fc.constantFrom<ArgvBuilder>([], ['ASYNC']),
  flushdb: fc.constant<ArgvBuilder>([]),
  getdel: words(string),
  getex: words(string, fc.oneof(lifetime, words('PERSIST'), fc.constant<ArgvBuilder>([]))),
  getset: words(string, value),
  incr: words(number),
  incrby: words(number, fc.oneof({ weight: 4, arbitrary: small }, hugeInteger)),
  incrbyfloat: words(number, fc.constantFrom('1', '-0.25', '3e2')),
  linsert: words(list, fc.constantFrom('BEFORE', 'AFTER'), value, value),
  lmove: words(list, list, side, side),
  lmovem: words(list, list, side, side, moves),
  lmpop: words(counted(some(list, 2)), side, maybe('COUNT', digit)),
  lpop: words(list, maybe(digit)),
  lpush: words(list, some(value)),
  lpushx: words(list, some(value)),
  lrem: words(list, small, value),
  lset: words(list, small, value),
  ltrim: words(list, small, small),
  mset: words(string, value, string, value),
  msetnx: words(string, value, string, value),
  persist: words(any),
  pexpire: words(any, ttl, when),
  pexpireat: words(any, fc.integer({ min: 1000, max: 1400 }).map(String), when),
  psetex: words(string, ttl, value),
  rename: words(any, any),
  renamenx: words(any, any),
  restore: words(
    any,
    fc.oneof({ weight: 3, arbitrary: fc.constant('0') }, { weight: 1, arbitrary: ttl }),
    any.map(key => `%${key}`),
    fc.constantFrom<ArgvBuilder>([], ['REPLACE'], ['REPLACE'], ['REPLACE', 'IDLETIME', '7']),
  ),
  'restore-asking': words(
    any,
    fc.constant('0'),
    any.map(key => `%${key}`),
    fc.constant('REPLACE'),
  ),
  rpop: words(list, maybe(digit)),
  rpoplpush: words(list, list),
  rpush: words(list, fc.oneof({ weight: 5, arbitrary: some(value) }, manyElements)),
  ...HASH_WRITES,
  ...SORT_WRITES,
  ...ZSET_WRITES,
  rpushx: words(list, some(value)),
  sadd: words(
    set,
    fc.oneof({ weight: 5, arbitrary: some(member) }, { weight: 1, arbitrary: manyMembers }),
  ),
  set: words(
    string,
    value,
    fc.oneof(fc.constantFrom<ArgvBuilder>([], ['NX'], ['XX', 'GET']), lifetime),
  ),
  setex: words(string, fc.constantFrom('1', '100'), value),
  setnx: words(string, value),
  sdiffstore: words(set, some(set)),
  sinterstore: words(set, some(set)),
  sunionstore: words(set, some(set)),
  smove: words(set, set, member),
  spop: words(set, maybe(fc.constantFrom('0', '1', '3', '50'))),
  srem: words(set, some(member)),
  unlink: some(any, 2),
  xack: words(
    stream,
    group,
    fc.constantFrom<ArgvBuilder>(
      [],
      [],
      [],
      ['OWNER', 'ann'],
      ['OWNER', 'bob', 'DELIVERY', '1'],
      ['DELIVERY', '2'],
    ),
    ids,
  ),
  xackdel: words(stream, group, policy, 'IDS', counted1),
  xadd: words(
    stream,
    fc.oneof(
      { weight: 6, arbitrary: words('*', fields) },
      { weight: 2, arbitrary: words(policy, trim, '*', fields) },
      { weight: 1, arbitrary: words(trim, policy, '*', fields) },
      { weight: 2, arbitrary: words('IDMP', consumer, digit, '*', fields) },
      { weight: 1, arbitrary: words('IDMPAUTO', consumer, '*', fields) },
      { weight: 1, arbitrary: words('NOMKSTREAM', '*', fields) },
      { weight: 2, arbitrary: words('TTL', span, '*', fields) },
      { weight: 2, arbitrary: words(maybe('TTL', span), arrival, '*', fields) },
      { weight: 3, arbitrary: words(jobHead, 'id', digit, idOptions) },
      { weight: 2, arbitrary: words(maybe('TENANTS'), maybe(arrival), '*', fields, tenantFields) },
      { weight: 1, arbitrary: words('ACK', stream, group, id, '*', fields) },
      {
        weight: 1,
        arbitrary: words(
          fc.oneof({ weight: 15, arbitrary: id }, { weight: 1, arbitrary: hugeId }),
          fields,
        ),
      },
    ),
  ),
  xaddmany: fc
    .tuple(batches.map(batchWords), fc.constantFrom<ArgvBuilder>([], [], [], [], ['AFTER', '1']))
    .map(([all, link]) => all.toSpliced(2, 0, ...link)),
  xautoclaim: words(
    stream,
    group,
    consumer,
    fc.constantFrom('0', '5'),
    fc.oneof(fc.constant('-'), id),
    maybe('COUNT', fc.constantFrom('1', '3')),
    fc.constantFrom<ArgvBuilder>([], ['JUSTID']),
  ),
  xcfgset: words(stream, streamSetting),
  xclaim: words(
    stream,
    group,
    consumer,
    fc.constantFrom('0', '5'),
    ids,
    fc.constantFrom<ArgvBuilder>(
      [],
      ['FORCE'],
      ['JUSTID'],
      ['JUSTID', 'OWNED'],
      ['IDLE', '9'],
      ['TIME', '1010', 'RETRYCOUNT', '3'],
      ['FORCE', 'LASTID', '@0'],
    ),
  ),
  xdel: words(stream, ids),
  xdelex: words(stream, policy, 'IDS', counted1),
  'xgroup|cfgset': words(
    stream,
    group,
    fc.oneof(
      { weight: 6, arbitrary: words(groupSetting, maybe(groupSetting), maybe(groupSetting)) },
      words('RESET', maybe(groupSetting)),
    ),
  ),
  'xgroup|create': words(
    stream,
    group,
    fc.constantFrom('0', '$', '@2'),
    maybe('MKSTREAM'),
    maybe('ENTRIESREAD', digit),
  ),
  'xgroup|createconsumer': words(stream, group, consumer),
  'xgroup|delconsumer': words(stream, group, consumer),
  'xgroup|destroy': words(stream, group),
  'xgroup|redrive': words(
    stream,
    group,
    maybe('COUNT', '1'),
    maybe('CURSOR', fc.constantFrom('0', '0-0.9999999999999-0')),
  ),
  'xgroup|setid': words(
    stream,
    group,
    fc.oneof(fc.constantFrom('0', '$'), id),
    maybe('ENTRIESREAD', digit),
  ),
  xidmprecord: words(stream, consumer, digit, id),
  'xjob|create': words(stream, digit, digit),
  'xjob|define': words(
    stream,
    fc.oneof(
      queueSettings,
      fc.constant('{"groups":["g"],"retentionMs":30}'),
      tenantSettings.map(tenants => `{"maxRunning":3,"tenants":${tenants}}`),
    ),
    fc.constantFrom<ArgvBuilder>([], [], [], ['NX'], ['PARTITIONS', '1']),
  ),
  'xjob|discard': words(fc.constantFrom(...partitionKeysOf('s', 1))),
  'xjob|join': words(
    stream,
    fc.constantFrom('g', 'workers'),
    'a',
    queueSettings,
    maybe('RESUME'),
    maybe('HELD', fc.constantFrom('0', '63'), fc.constantFrom('0', '0', '63')),
  ),
  'xjob|drop': words(stream, fc.constantFrom('BEGIN', 'END')),
  'xjob|expire': words(stream, digit, digit),
  'xjob|remove': words(stream, job, condition, ofGroup),
  'xjob|retry': words(stream, job, condition, ofGroup),
  'xjob|shorten': words(stream, span),
  'xjob|signal': words(stream, job, digit, value),
  'xjob|open': words(stream, leased, digit, fc.constantFrom('step', 'sleep', 'signal'), digit),
  'xjob|park': words(stream, leased, '1', digit),
  'xjob|fill': words(stream, leased, digit, digit, 'done', value),
  'xjob|seal': words(stream, leased, digit),
  'xjob|report': words(stream, stream, '1-1.1', digit, 'a:0', 'dead', value),
  'xjob|children': words(stream, fc.constantFrom('LOOK', 'RETRY'), 'a', '', '010', digit),
  'xjob|sent': words(stream, id),
  'xjob|tenant': words(stream, tenant, fc.oneof(tenantSettings, fc.constant('{"pausedForMs":9}'))),
  xnack: words(
    stream,
    group,
    fc.constantFrom('SILENT', 'FAIL', 'FATAL'),
    'IDS',
    counted1,
    fc.constantFrom<ArgvBuilder>([], ['FORCE'], ['RETRYCOUNT', '4']),
    fc.constantFrom<ArgvBuilder>([], [], [], ['DELAY', '5'], ['REASON', 'why'], ['OWNER', 'ann']),
    maybe(
      fc.constantFrom('FAILURE', 'FINALFAILURE'),
      fc.constantFrom(
        '{"type":"E","causes":[{"stack":"at f"},7]}',
        '{"stack":',
        '',
        'at f\n'.repeat(1000),
      ),
    ),
  ),
  xreadgroup: words(
    'GROUP',
    group,
    consumer,
    read,
    'STREAMS',
    fc.oneof(
      { weight: 5, arbitrary: words(stream, '>') },
      { weight: 1, arbitrary: words(stream, '0') },
      { weight: 1, arbitrary: words('s', 't', '>', '>') },
    ),
  ),
  xsetid: words(
    stream,
    fc.constantFrom('2000-0', '2000-1'),
    maybe('ENTRIESADDED', '50', 'MAXDELETEDID', '9-9'),
  ),
  xtrim: words(stream, trim, policy),
}

/** Commands that only leaders and operators propose. */
const OWN_WRITES: Readonly<Record<string, fc.Arbitrary<ArgvBuilder>>> = {
  'slotcast.block-entries': fc.constantFrom<ArgvBuilder>(['0'], ['1'], ['3'], ['100']),
  'slotcast.bury': some(any),
  'slotcast.due': words(stream, few, maybe('FULL')),
  'slotcast.arrive': words(
    fc.constantFrom('{s}:later', 's'),
    few,
    fc.constantFrom('FULL', 'ALL'),
    id,
    fc.constantFrom('move', 'copy', '5'),
  ),
  'slotcast.forget': words(stream, group, some(consumer)),
  'slotcast.lost-ids': words(table, id, id),
  'slotcast.overtake': words(fc.constantFrom('{s}:@tenant:a', 's'), id, id),
  'slotcast.refill': words(fc.constantFrom('{s}:@tenant:a', 's'), id, few),
  'slotcast.sweep-ids': words(table, '@0'),
  'slotcast.plan': words(fc.constantFrom('{s}:later', 's'), id, fc.constantFrom('-1', '1200')),
}

/** Reads. In transactions they are in the log. */
const READS: Readonly<Record<string, fc.Arbitrary<ArgvBuilder>>> = {
  dbsize: fc.constant<ArgvBuilder>([]),
  dump: words(any),
  exists: some(any, 2),
  expiretime: words(any),
  get: words(string),
  keys: words('*'),
  lindex: words(list, small),
  ...HASH_READS,
  ...SORT_READS,
  ...ZSET_READS,
  llen: words(list),
  lpos: words(list, value),
  lrange: words(list, small, small),
  'memory|usage': words(any, maybe('SAMPLES', fc.constantFrom('0', '1'))),
  mget: some(string, 2),
  'object|encoding': words(any),
  'object|freq': words(any),
  'object|idletime': words(any),
  'object|refcount': words(any),
  pexpiretime: words(any),
  pttl: words(any),
  randomkey: fc.constant<ArgvBuilder>([]),
  scan: words('0', maybe('COUNT', '3')),
  scard: words(set),
  sismember: words(set, member),
  sdiff: some(set),
  sinter: some(set),
  sintercard: words('2', set, set),
  sunion: some(set),
  smembers: words(set),
  smismember: words(set, some(member)),
  srandmember: words(set, maybe(fc.constantFrom('2', '-3'))),
  sscan: words(set, '0'),
  strlen: words(string),
  touch: some(any, 2),
  ttl: words(any),
  type: words(any),
  'xinfo|consumers': words(stream, group),
  'xinfo|entry': words(stream, id),
  'xinfo|groups': words(stream),
  'xinfo|settings': words(stream, maybe(group)),
  'xinfo|storage': words(stream),
  'xinfo|stream': words(stream, fc.constantFrom<ArgvBuilder>([], ['FULL'])),
  'xjob|describe': words(stream),
  'xjob|cell': words(stream, leased, digit, 'step'),
  'xjob|cells': words(stream, id, '0'),
  'xjob|letters': words(stream, digit),
  'xjob|recap': words(stream, leased, '0'),
  'xjob|outcomes': words(stream, id, digit, '0'),
  'xjob|get': words(stream, job, ofGroup),
  'xjob|list': words(
    stream,
    fc.oneof(
      words(fc.constantFrom('waiting', 'delayed', 'done', 'recurring'), '0', '3'),
      words(fc.constantFrom('dead', 'done'), '0', '3', 'NEWEST'),
      words(fc.constantFrom('waiting', 'dead', 'done'), '0', '3', maybe('SOFAR'), filter),
    ),
    ofGroup,
  ),
  'xjob|keys': words(stream, '0'),
  'xjob|partitions': words(stream),
  'xjob|running': words(stream, group, 'a', queueSettings, 'RUNS'),
  'xjob|tenants': words(stream, '0', '9', ofGroup),
  'xjob|wait': words(stream, digit, '9'),
  xlen: words(stream),
  xpending: words(stream, group, fc.oneof(fc.constant<ArgvBuilder>([]), words('-', '+', '9'))),
  xrange: words(stream, '-', '+', maybe('COUNT', '3')),
  xread: words(
    fc.constantFrom<ArgvBuilder>([], ['BLOCK', '9']),
    'STREAMS',
    stream,
    fc.constantFrom('0', '$'),
  ),
  xrevrange: words(stream, '+', '-'),
}

/** More frequent: writes that create data, and reads whose reply might depend on a replica's history. */
const OFTEN: Readonly<Record<string, number>> = {
  xadd: 24,
  xaddmany: 6,
  xreadgroup: 12,
  'xgroup|create': 8,
  'xgroup|cfgset': 8,
  xcfgset: 4,
  rpush: 8,
  sadd: 8,
  hset: 6,
  zadd: 10,
  set: 4,
  restore: 4,
  xnack: 4,
  'memory|usage': 8,
  randomkey: 16,
  srandmember: 8,
}

function named(all: Readonly<Record<string, fc.Arbitrary<ArgvBuilder>>>, often = OFTEN) {
  return Object.entries(all).map(([name, arbitrary]) => ({
    weight: (often[name] ?? 2) * (name.startsWith('flush') ? 0.15 : 1) * 20,
    arbitrary: arbitrary.map(rest => [...name.split('|'), ...rest]),
  }))
}

export const writes: fc.Arbitrary<ArgvBuilder> = fc.oneof(...named(WRITES))
export const reads: fc.Arbitrary<ArgvBuilder> = fc.oneof(...named(READS))
export const leaderTasks: fc.Arbitrary<ArgvBuilder> = fc.oneof(...named(OWN_WRITES))
/** Names of the commands above. */
export const WRITTEN = Object.keys(WRITES)
export const LEADER_TASKS = Object.keys(OWN_WRITES)
export const READ = Object.keys(READS)

/** IDs of the stream at `key` and of its groups' pending entries. */
function knownIds(machine: Machine, key: string): string[] {
  const found = machine.keyspace.stream(key)
  if (!(found instanceof Stream)) return []
  const all = new Set<string>()
  found.range(found.firstId(), found.topId(), 60, true, each => all.add(formatId(each)))
  for (const { pending } of found.groups.values())
    for (pending.first(); pending.valid; pending.next()) all.add(formatId(pending.id()))
  return [...all]
}

/** The dump of `key`, or `none`. */
function dumpOf(machine: Machine, key: string, now: number): Word {
  const argv = Argv.of('DUMP', key)
  const spec = machineTable.find(argv)
  if (isError(spec)) return 'none'
  const reply = machine.query(spec, spec.parse?.(argv), now)
  return 'kind' in reply && reply.kind === 'bulk' ? Buffer.from(reply.bytes) : 'none'
}

/** Replaces the placeholders in `words` by data of `machine`. */
export function filled(machine: Machine, all: ArgvBuilder, now: number): Word[] {
  const key = ['xgroup', 'xinfo', 'xjob'].includes(all[0]) ? all[2] : all[1]
  let known: string[] | null = null
  return all.map(word => {
    if (word.startsWith('%')) return dumpOf(machine, word.slice(1), now)
    if (!/^@[0-9]+$/.test(word)) return word
    known ??= knownIds(machine, key as string)
    return known[Number(word.slice(1)) % Math.max(1, known.length)] ?? '1-1'
  })
}
