// Commands on few keys and IDs, by the type of value, so that they often meet what others have left.

import type { Prng } from '../sim/prng.ts'

/** Draws the args of commands. */
export class Draw {
  readonly #random: Prng
  readonly #ids: number
  readonly #groups: number
  now = 1

  constructor(random: Prng) {
    this.#random = random
    this.#ids = this.of([3, 6, 12, 40])
    this.#groups = this.of([1, 3, 12])
  }

  of<T>(choices: readonly T[]): T {
    return this.#random.pick(choices)
  }

  /** An ID of about now, so that it may be before or after all existing ones. */
  get id(): string {
    return `${Math.max(1, this.now - this.#random.below(this.#ids))}-0`
  }

  get group(): string {
    return `g${this.#random.below(this.#groups)}`
  }

  get consumer(): string {
    return this.of(['ann', 'bob'])
  }

  get policy(): string {
    return this.of(['KEEPREF', 'DELREF', 'ACKED', 'ACKED'])
  }

  /** The words of XADDMANY after its key. Some entries have the same `id`. */
  batch(head: string): string {
    const count = this.of([1, 2, 5, 20])
    const entry = () => this.of(['1 f v', '1 f w', `2 f v id ${this.#random.below(this.#ids)}`])
    return `${count} ${head} ${Array.from({ length: count }, entry).join(' ')}`
  }

  /** Some numbers, and sometimes a long word, as consecutive arguments. */
  get values(): string {
    const count = this.of([1, 2, 30])
    return Array.from({ length: count }, () =>
      this.#random.chance(0.02) ? 'v'.repeat(5000) : this.#random.below(200),
    ).join(' ')
  }
}

export type Make = (draw: Draw) => string
type Family = {
  /** In each log. */
  readonly basics: readonly Make[]
  /** Few of them in each. */
  readonly others: readonly Make[]
  readonly reads: readonly Make[]
}

const STREAMS: Family = {
  basics: [
    d => `XADD s ${d.of([d.id, d.id, d.id, '*'])} f v`,
    d => `XGROUP CREATE s ${d.group} ${d.of(['0', '$', d.id])} MKSTREAM`,
    d => `XREADGROUP GROUP ${d.group} ${d.consumer} STREAMS s >`,
    d => `XREADGROUP GROUP ${d.group} ${d.consumer} CLAIM ${d.of(['0', '2'])} STREAMS s >`,
  ],
  others: [
    d => `XADD s ${d.policy} MAXLEN ${d.of(['0', '3', '10'])} ${d.id} f v`,
    d => `XADD s IDMP ${d.consumer} ${d.of(['1', '2', '3'])} * f v`,
    d => `XADDMANY s ${d.batch(d.of(['*', d.id, `IDMPAUTO ${d.consumer} *`]))}`,
    d => `XADDMANY s ${d.batch(`${d.policy} MAXLEN ${d.of(['0', '3', '~ 10'])} *`)}`,
    d => `XIDMPRECORD s ${d.consumer} ${d.of(['1', '2', '3'])} ${d.id}`,
    d => `XCFGSET s IDMP-DURATION 1 IDMP-MAXSIZE ${d.of(['1', '2'])}`,
    d => `XGROUP DESTROY s ${d.group}`,
    d => `XGROUP SETID s ${d.group} ${d.of(['0', '$', d.id])}`,
    d => `XGROUP DELCONSUMER s ${d.group} ${d.consumer}`,
    d => `XREADGROUP GROUP ${d.group} ${d.consumer} COUNT 2 STREAMS s ${d.of(['>', '0'])}`,
    d => `XACK s ${d.group} ${d.id} ${d.id} ${d.id}`,
    d => `XACK s ${d.group} OWNER ${d.consumer} DELIVERY ${d.of(['0', '1', '2'])} ${d.id} ${d.id}`,
    d => `XNACK s ${d.group} ${d.of(['SILENT', 'FATAL'])} IDS 2 ${d.id} ${d.id} FORCE`,
    d => `XCLAIM s ${d.group} ${d.consumer} 0 ${d.id} ${d.id} FORCE`,
    d => `XAUTOCLAIM s ${d.group} ${d.consumer} 2 0 COUNT 3`,
    d => `XDEL s ${d.id} ${d.id}`,
    d => `XDELEX s ${d.policy} IDS 2 ${d.id} ${d.id}`,
    d => `XTRIM s MAXLEN ${d.of(['=', '~'])} ${d.of(['0', '3', '10'])} ${d.policy}`,
    d => `XTRIM s MINID ${d.of(['=', '~'])} ${d.id} ${d.policy}`,
    d => `XSETID s ${d.of([d.id, '0-1'])}`,
    d => `XSETID s ${d.of([d.id, '0-1'])} MAXDELETEDID 0-1`,
    d => d.of(['DEL s', 'COPY s t REPLACE', 'RENAME t s']),
  ],
  reads: [
    () => 'XINFO STREAM s',
    () => 'XINFO STREAM s FULL COUNT 0',
    () => 'XINFO GROUPS s',
    d => `XPENDING s ${d.group} IDLE 2 - + 9`,
    () => 'MEMORY USAGE s',
  ],
}

/** Groups are created and deleted, and ACKED keeps the entries that they reference. */
const GROUPS: Family = {
  basics: [
    () => 'XADD s * f v',
    d => `XGROUP CREATE s ${d.group} ${d.of(['0', '$', d.id])} MKSTREAM`,
    d => `XGROUP SETID s ${d.group} ${d.of(['0', '$', '$', d.id])}`,
    d => `XGROUP DESTROY s ${d.group}`,
    d => `XREADGROUP GROUP ${d.group} ann COUNT ${d.of(['1', '9'])} STREAMS s >`,
    d => `XTRIM s MAXLEN ${d.of(['=', '~'])} ${d.of(['0', '3'])} ACKED`,
  ],
  others: STREAMS.others,
  reads: STREAMS.reads,
}

/** Groups and streams with settings meet all other commands on streams. */
const DELIVERY: Family = {
  basics: [
    ...STREAMS.basics,
    d =>
      `XGROUP CFGSET s ${d.group} ${d.of(['LEASE 2 BACKOFF 0 3', 'ORDERBY f', 'MAXDELIVERIES 2 HISTORY 3'])}`,
    d => `slotcast.due ${d.of(['s', 's', '{s}:later'])} ${d.of(['1', '250'])}`,
  ],
  others: [
    ...STREAMS.others,
    d =>
      `XGROUP CFGSET s ${d.group} ${d.of(['RESET', 'FILTER f v', 'RATE 2 3', 'PAUSE 2', 'PREFETCH 2'])}`,
    d =>
      `XADD s ${d.of(['TTL 3', 'DELAY 2', 'TTL 2 DELAY 1', 'EVERY a 100'])} * f ${d.of(['v', 'w'])}`,
    d => `XADDMANY s ${d.batch(`${d.of(['TTL 3', 'DELAY 2', 'JOB 9', 'JOB 9 DELAY 2'])} *`)}`,
    d => `XADD s ACK s ${d.group} ${d.id} * f w`,
    d => `XNACK s ${d.group} ${d.of(['FAIL', 'FATAL'])} IDS 2 ${d.id} ${d.id}`,
    d => `XGROUP REDRIVE s ${d.group} COUNT 2`,
    d =>
      `XCFGSET s ${d.of(['MAXLEN 0', 'MAXLEN 3', 'MAXLEN -1', 'MAXAGE 5', 'MAXBYTES 200'])} ${d.policy}`,
    d => d.of(['XCFGSET s DEADLETTER {s}x', 'DEL {s}x', 'SET {s}x 1', 'XTRIM {s}:later MAXLEN 1']),
  ],
  reads: [
    ...STREAMS.reads,
    () => 'XINFO SETTINGS s',
    d => `XINFO SETTINGS s ${d.group}`,
    d => `XINFO ENTRY s ${d.id}`,
  ],
}

const JOB_IDS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
const jobHead = (d: Draw): string =>
  `JOB ${d.of(['3', '9', '9000'])}${d.of([' TABLE', ' TABLE', ''])}${d.of(['', '', ' DELAY 4'])} *`

/** Jobs whose ids are strings, or in the queue's table. */
const JOBS: Family = {
  basics: [
    () => 'XGROUP CREATE s workers 0 MKSTREAM',
    () => 'XGROUP CFGSET s workers LEASE 9 MAXDELIVERIES 2',
    d => `XADD s ${jobHead(d)} id ${d.of(JOB_IDS)}`,
    d =>
      `XADD s ${jobHead(d)} id ${d.of(JOB_IDS)} ${d.of(['id-unique unfinished', 'id-replace 1'])}`,
    d => `XREADGROUP GROUP workers ann COUNT ${d.of(['1', '9'])} STREAMS s >`,
    d => `XACK s workers ${d.id} ${d.id} ${d.id}`,
    d => `slotcast.sweep-ids {s}:@jobs ${d.id}`,
    d => `slotcast.due ${d.of(['s', '{s}:later'])} 250`,
  ],
  others: [
    d => `XADDMANY s 3 ${jobHead(d)} 1 id ${d.of(JOB_IDS)} 1 id ${d.of(JOB_IDS)} 1 id ${d.now}`,
    d => `XADD s ${jobHead(d)} id ${d.of(JOB_IDS)} id-replace 1 id-request ${d.of(['r', 's'])}`,
    d => `XACK s workers RESULTS ${d.id} VALUE 7`,
    d => `XNACK s workers ${d.of(['FAIL', 'FATAL'])} IDS 2 ${d.id} ${d.id}`,
    d => `XJOB ${d.of(['RETRY', 'REMOVE'])} s ID ${d.of(JOB_IDS)}`,
    d => `XJOB SHORTEN s ${d.of(['1', '5'])}`,
    d => `DEL {s}:${d.of(['id', 'job'])}:${d.of(JOB_IDS)}`,
    d => d.of(['XGROUP REDRIVE s workers', 'XTRIM s MAXLEN 2', 'XCFGSET s MAXLEN 0 ACKED']),
    d => d.of(['DEL s', 'DEL {s}:@jobs', 'COPY {s}:@jobs {s}x REPLACE', 'RENAME {s}x {s}:@jobs']),
  ],
  reads: [
    d => `XJOB GET s ID ${d.of(JOB_IDS)}`,
    d => `XJOB LIST s done 0 5${d.of(['', ' NEWEST'])}`,
    d => `${d.of(['GET', 'PTTL'])} {s}:${d.of(['id', 'job'])}:${d.of(JOB_IDS)}`,
    d => d.of(['XRANGE {s}:@jobs - +', 'MEMORY USAGE {s}:@jobs', 'XJOB DESCRIBE s']),
  ],
}

const tenantJob = (d: Draw): string =>
  `${d.of(['', 'JOB 9 '])}TENANTS${d.of(['', '', ' DELAY 4'])} * @tenant ${d.of(['a', 'b'])} id ${d.of(JOB_IDS)}`

/** Groups that take turns. A backlog exists once a client has written to its key. */
const TENANTS: Family = {
  basics: [
    () => 'XJOB DEFINE s {"leaseMs":9,"maxDeliveries":2,"groups":["g0"]}',
    d => `XADD s ${tenantJob(d)}${d.of(['', ' order k'])}`,
    d => `XADD {s}:@tenant:a ${d.id} @tenant a`,
    d => `slotcast.overtake {s}:@tenant:a ${d.id} ${d.id}`,
    d => `slotcast.refill {s}:@tenant:a ${d.id} ${d.of(['1', '9'])}`,
    ...JOBS.basics.slice(4),
  ],
  others: [
    ...JOBS.others,
    ...STREAMS.others,
    d =>
      `XJOB TENANT s ${d.of(['a', 'b'])} {${d.of(['"concurrency":1', '"rate":[1,3]', '"pausedForMs":4', '"reset":true'])}}`,
    d => `XJOB ${d.of(['RETRY', 'REMOVE'])} s ID ${d.of(JOB_IDS)} TENANT a`,
  ],
  reads: [
    ...JOBS.reads,
    d => `XJOB GET s ID ${d.of(JOB_IDS)} TENANT a`,
    d => `XJOB GET s ENTRY tenant:a:${d.id}`,
    () => 'MEMORY USAGE s',
  ],
}

const LISTS_AND_SETS: Family = {
  basics: [
    d => `RPUSH ${d.of(['l', 'm'])} ${d.values}`,
    d => `SADD ${d.of(['a', 'b'])} ${d.values}`,
  ],
  others: [
    d => `LPUSH l ${d.values}`,
    d => `${d.of(['LPOP', 'RPOP'])} ${d.of(['l', 'm'])} ${d.of(['1', '20'])}`,
    d => `LREM l 0 ${d.of(['1', '2', '3'])}`,
    d => `LSET l ${d.of(['0', '-1', '30'])} ${'w'.repeat(3000)}`,
    d => `LTRIM l ${d.of(['1', '-100'])} -2`,
    () => 'LMOVE l m LEFT RIGHT',
    d => `SPOP ${d.of(['a', 'b'])} ${d.of(['1', '9', '90'])}`,
    d => `SREM a ${d.values}`,
    d => `${d.of(['SUNIONSTORE', 'SINTERSTORE', 'SDIFFSTORE'])} ${d.of(['a', 'b'])} a b`,
    d => `SMOVE a b ${d.of(['1', '2', '3'])}`,
    d => d.of(['DEL a l', 'COPY a b REPLACE', 'COPY l m REPLACE', 'RENAME b a']),
  ],
  reads: [
    d => `LRANGE l ${d.of(['0 9', '-9 -1'])}`,
    () => 'SMEMBERS a',
    d => `SRANDMEMBER a ${d.of(['1', '9', '-9'])}`,
    () => 'SSCAN a 0',
    d => `MEMORY USAGE ${d.of(['l', 'a'])}`,
    () => 'OBJECT ENCODING a',
  ],
}

const HASHES: Family = {
  basics: [d => `HSET ${d.of(['h', 'i'])} ${d.values} ${d.of(['', 'f '])}1`],
  others: [
    d => `HSET h ${d.of(['1', '2', '3'])} ${'w'.repeat(d.of([1, 65, 1025, 5000]))}`,
    d => `HDEL ${d.of(['h', 'i'])} ${d.values}`,
    d => `${d.of(['HINCRBY', 'HINCRBYFLOAT', 'HSETNX'])} h ${d.of(['1', '2', '3'])} 7`,
    d => d.of(['DEL h', 'COPY h i REPLACE', 'RENAME i h']),
  ],
  reads: [
    d => `${d.of(['HGETALL', 'DUMP', 'MEMORY USAGE', 'OBJECT ENCODING'])} h`,
    d => `HRANDFIELD h ${d.of(['1', '9', '-9'])} WITHVALUES`,
    () => 'HSCAN h 0',
  ],
}

/** `FIELDS`, a count and the fields; `value`: each has this one. */
function fieldsOf(draw: Draw, value = ''): string {
  const fields = Array.from({ length: draw.of([1, 1, 1, 5]) }, () => draw.values.split(' ')).flat()
  return `FIELDS ${fields.length} ${fields.map(field => `${field} ${value}`.trim()).join(' ')}`
}

const EXPIRING_FIELDS: Family = {
  basics: [
    ...HASHES.basics,
    d => `HSETEX ${d.of(['h', 'i'])} ${d.of(['PX 1', 'PX 4', 'EX 9'])} ${fieldsOf(d, '1')}`,
    d => `HPEXPIRE h ${d.of(['0', '1', '3', '9'])} ${d.of(['NX', 'GT', 'LT'])} ${fieldsOf(d)}`,
  ],
  others: [
    ...HASHES.others,
    d => `HSETEX h ${d.of(['KEEPTTL', 'FNX', 'FXX PX 2', 'PX 0'])} ${fieldsOf(d, '2')}`,
    d => `HGETEX h ${d.of(['PERSIST', 'PX 2', 'PX 0'])} ${fieldsOf(d)}`,
    d => `${d.of(['HPERSIST', 'HGETDEL'])} h ${fieldsOf(d)}`,
    d => d.of(['slotcast.bury h', 'slotcast.bury h h i', 'PEXPIRE h 3', 'SET i 1', 'DEL i']),
  ],
  reads: [
    ...HASHES.reads,
    d => `HPTTL h ${fieldsOf(d)}`,
    d => d.of(['HLEN h', 'EXISTS h i', 'KEYS *']),
  ],
}

const SORTED_SETS: Family = {
  basics: [
    d =>
      `ZADD ${d.of(['p', 'q'])} ${d.values
        .split(' ')
        .map(word => `${d.of([1, 2, 0.5])} ${word}`)
        .join(' ')}`,
  ],
  others: [
    d => `ZADD p ${d.of(['INCR', 'GT', 'XX'])} 3 ${'w'.repeat(d.of([1, 65, 9000]))}`,
    d => `ZREM ${d.of(['p', 'q'])} ${d.values}`,
    d => d.of(['ZPOPMIN p', 'ZPOPMAX q 40', 'ZMPOP 2 p q MIN COUNT 3', 'ZREMRANGEBYRANK p 5 70']),
    d => `${d.of(['ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE'])} ${d.of(['p', 'q'])} 2 p q`,
    d => d.of(['DEL p', 'COPY p q REPLACE', 'RENAME q p', 'ZRANGESTORE q p 1 -2']),
  ],
  reads: [
    d => `${d.of(['DUMP', 'MEMORY USAGE', 'OBJECT ENCODING'])} p`,
    d => `ZRANDMEMBER p ${d.of(['1', '9', '-9'])} WITHSCORES`,
    d => d.of(['ZSCAN p 0', 'ZUNION 2 p q WITHSCORES', 'ZRANGEBYLEX p [2 (7']),
  ],
}

const KEYS = ['x', 'y', 'z', '{x}1', '{x}2']
const STRINGS: Family = {
  basics: [d => `SET ${d.of(KEYS)} ${d.of(['1', 'word', '9007199254740993'])}`],
  others: [
    d => `SET ${d.of(KEYS)} 1 PX ${d.of(['1', '3', '9'])}`,
    d => `PEXPIRE ${d.of(KEYS)} ${d.of(['0', '2', '9'])} ${d.of(['NX', 'GT', 'LT'])}`,
    d => `${d.of(['SETRANGE', 'SETBIT'])} ${d.of(KEYS)} ${d.of(['0', '9', '2000'])} 1`,
    () => 'SADD s x y z',
    d => `SORT s BY ${d.of(['*', 'no'])} ALPHA GET * LIMIT 0 2 STORE ${d.of(KEYS)}`,
    d => `PERSIST ${d.of(KEYS)}`,
    d => `BITOP ${d.of(['AND', 'XOR'])} ${d.of(KEYS)} ${d.of(KEYS)} ${d.of(KEYS)}`,
    d => `${d.of(['PFADD', 'PFMERGE'])} ${d.of(KEYS)} ${d.of(KEYS)}`,
    d => `MSETEX 1 ${d.of(KEYS)} 1 ${d.of(['NX', 'KEEPTTL', 'PX 50'])}`,
    d => `DELEX ${d.of(KEYS)} ${d.of(['IFEQ', 'IFNE'])} 1`,
    d => `APPEND ${d.of(KEYS)} ${d.of(['1', 'v'.repeat(600)])}`,
    d => `INCRBY ${d.of(KEYS)} ${d.of(['1', '-9007199254740993'])}`,
    d => `INCRBYFLOAT ${d.of(KEYS)} 0.5`,
    d => `DEL ${d.of(KEYS)} ${d.of(KEYS)}`,
    d => `RENAME ${d.of(KEYS)} ${d.of(KEYS)}`,
    d => `COPY ${d.of(KEYS)} ${d.of(KEYS)} REPLACE`,
    d => `slotcast.expireDue ${d.of(KEYS)} ${d.of(KEYS)}`,
    d => d.of(['FLUSHALL', 'DBSIZE', 'DBSIZE']),
  ],
  reads: [
    () => 'RANDOMKEY',
    () => 'SCAN 0 COUNT 2',
    () => 'KEYS *',
    () => 'DBSIZE',
    d => `MEMORY USAGE ${d.of(KEYS)}`,
    d => `OBJECT ENCODING ${d.of(KEYS)}`,
    d => `OBJECT IDLETIME ${d.of(KEYS)}`,
    d => `PTTL ${d.of(KEYS)}`,
  ],
}

export const FAMILIES = [
  STREAMS,
  GROUPS,
  DELIVERY,
  DELIVERY,
  JOBS,
  TENANTS,
  LISTS_AND_SETS,
  HASHES,
  EXPIRING_FIELDS,
  SORTED_SETS,
  STRINGS,
]
