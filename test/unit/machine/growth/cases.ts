// One case per command for the growth test. None of them may be slower on a larger state.
//
// `i` is different in each call. `size` is the number of everything (world.ts).
// Arguments that determine the work, such as the number of entries to return, are the same for every size.

import type { ArgvBuilder } from './world.ts'

export type Ask = (i: number, size: number) => ArgvBuilder

/** A different number in 0..size - 1 each time. */
const some = (i: number, size: number): number => (i * 7_919) % size
const id = (i: number, size: number): string => `${1 + some(i, size)}-0`

/** By full name. */
export const CASES: Readonly<Record<string, readonly Ask[]>> = {
  // Streams
  xadd: [
    i => ['XADD', 'q', 'DELAY', 60_000 + i, '*', 'k', i],
    (i, size) => ['XADD', 'q', 'TTL', 60_000, 'ACK', 'q', 'g', id(i, size), '*', 'k', i],
    (i, size) => ['XADD', 's', `${size + 1}-${i + 1}`, 'f', 'v'],
    (i, size) => ['XADD', 's', 'MAXLEN', '~', size, `${size + 2}-${i + 1}`, 'f', 'v'],
    (i, size) => ['XADD', 's', 'DELREF', 'MAXLEN', size * 2, `${size + 3}-${i + 1}`, 'f', 'v'],
    i => ['XADD', 'i', 'IDMP', 'p', `y${i}`, '*', 'f', 'v'],
    i => ['XADD', 'i', 'IDMP', `q${i}`, 'x', '*', 'f', 'v'],
    (i, size) => ['XADD', 'i', 'IDMP', 'p', `x${some(i, size)}`, '*', 'f', 'v'],
  ],
  xcfgset: [() => ['XCFGSET', 'i', 'IDMP-DURATION', '100', 'IDMP-MAXSIZE', '100']],
  xdel: [(i, size) => ['XDEL', 's', id(i, size)]],
  xdelex: [
    (i, size) => ['XDELEX', 's', 'KEEPREF', 'IDS', 1, id(i, size)],
    (i, size) => ['XDELEX', 's', 'ACKED', 'IDS', 1, id(i, size)],
    (i, size) => ['XDELEX', 's', 'DELREF', 'IDS', 1, id(i, size)],
  ],
  xidmprecord: [(i, size) => ['XIDMPRECORD', 'i', 'p', `z${i}`, `${size}-0`]],
  xlen: [() => ['XLEN', 's']],
  xrange: [(i, size) => ['XRANGE', 's', id(i, size), '+', 'COUNT', 3]],
  xread: [(i, size) => ['XREAD', 'COUNT', 3, 'STREAMS', 's', id(i, size)]],
  xrevrange: [(i, size) => ['XREVRANGE', 's', id(i, size), '-', 'COUNT', 3]],
  xsetid: [(_, size) => ['XSETID', 's', `${size * 2}-0`]],
  xtrim: [
    (_, size) => ['XTRIM', 's', 'MAXLEN', size * 2],
    (i, size) => ['XTRIM', 's', 'MAXLEN', Math.max(0, size - i)],
    i => ['XTRIM', 's', 'MINID', i],
    i => ['XTRIM', 's', 'MINID', '=', i, 'DELREF'],
    i => ['XTRIM', 's', 'MINID', '=', i, 'ACKED'],
  ],
  // Groups
  'xgroup|create': [i => ['XGROUP', 'CREATE', 's', `a${i}`, '0']],
  'xgroup|createconsumer': [i => ['XGROUP', 'CREATECONSUMER', 's', 'crowd', `a${i}`]],
  'xgroup|delconsumer': [(i, size) => ['XGROUP', 'DELCONSUMER', 's', 'crowd', `c${some(i, size)}`]],
  'xgroup|destroy': [(i, size) => ['XGROUP', 'DESTROY', 's', `g${some(i, size)}`]],
  'xgroup|setid': [(i, size) => ['XGROUP', 'SETID', 's', `g${some(i, size)}`, '5']],
  'xgroup|cfgset': [i => ['XGROUP', 'CFGSET', 'q', 'g', 'LEASE', 60_000 + i]],
  'xgroup|help': [() => ['XGROUP', 'HELP']],
  xreadgroup: [
    () => ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 'q', '>'],
    (i, size) => ['XREADGROUP', 'GROUP', `g${some(i, size)}`, 'c', 'COUNT', 1, 'STREAMS', 's', '>'],
    (i, size) => ['XREADGROUP', 'GROUP', 'crowd', `c${some(i, size)}`, 'STREAMS', 's', '0'],
    (i, size) => ['XREADGROUP', 'GROUP', 'all', 'c', 'COUNT', 3, 'STREAMS', 's', id(i, size)],
    i => [...['XREADGROUP', 'GROUP', 'all', `d${i}`], 'COUNT', 1, 'CLAIM', 0, 'STREAMS', 's', '>'],
  ],
  xack: [
    (i, size) => ['XACK', 's', 'all', id(i, size)],
    (i, size) => ['XACK', 's', 'crowd', id(i, size)],
  ],
  xackdel: [
    (i, size) => ['XACKDEL', 's', 'all', 'KEEPREF', 'IDS', 1, id(i, size)],
    (i, size) => ['XACKDEL', 's', 'all', 'ACKED', 'IDS', 1, id(i, size)],
    (i, size) => ['XACKDEL', 's', 'crowd', 'DELREF', 'IDS', 1, id(i, size)],
  ],
  xnack: [
    (i, size) => ['XNACK', 's', 'all', 'FAIL', 'IDS', 1, id(i, size)],
    (i, size) => ['XNACK', 'q', 'g', i % 2 ? 'FAIL' : 'FATAL', 'IDS', 1, id(i, size)],
  ],
  xpending: [(i, size) => ['XPENDING', 's', 'all', id(i, size), '+', 3]],
  xclaim: [(i, size) => ['XCLAIM', 's', 'all', 'd', 0, id(i, size)]],
  xautoclaim: [(i, size) => ['XAUTOCLAIM', 's', 'all', 'd', 0, id(i, size), 'COUNT', 3]],
  'xinfo|stream': [() => ['XINFO', 'STREAM', 's'], () => ['XINFO', 'STREAM', 'i']],
  'xinfo|consumers': [(i, size) => ['XINFO', 'CONSUMERS', 's', `g${some(i, size)}`]],
  'xinfo|settings': [() => ['XINFO', 'SETTINGS', 'q', 'g'], () => ['XINFO', 'SETTINGS', 'q']],
  'xinfo|help': [() => ['XINFO', 'HELP']],
  // Keys
  dbsize: [() => ['DBSIZE']],
  del: [(i, size) => ['DEL', `k${some(i, size)}`]],
  exists: [(i, size) => ['EXISTS', `k${some(i, size)}`]],
  randomkey: [() => ['RANDOMKEY']],
  scan: [(i, size) => ['SCAN', some(i, size), 'COUNT', 3]],
  touch: [(i, size) => ['TOUCH', `k${some(i, size)}`]],
  type: [(i, size) => ['TYPE', `k${some(i, size)}`]],
  unlink: [(i, size) => ['UNLINK', `k${some(i, size)}`]],
  expire: [(i, size) => ['EXPIRE', `k${some(i, size)}`, 1000 + i]],
  expireat: [(i, size) => ['EXPIREAT', `k${some(i, size)}`, 8_000_000_000 + i]],
  expiretime: [(i, size) => ['EXPIRETIME', `k${some(i, size)}`]],
  persist: [(i, size) => ['PERSIST', `k${some(i, size)}`]],
  pexpire: [(i, size) => ['PEXPIRE', `k${some(i, size)}`, 1000 + i]],
  pexpireat: [(i, size) => ['PEXPIREAT', `k${some(i, size)}`, 8_000_000_000_000 + i]],
  pexpiretime: [(i, size) => ['PEXPIRETIME', `k${some(i, size)}`]],
  pttl: [(i, size) => ['PTTL', `k${some(i, size)}`]],
  ttl: [(i, size) => ['TTL', `k${some(i, size)}`]],
  copy: [(i, size) => ['COPY', `k${some(i, size)}`, `copy${i}`]],
  rename: [
    (i, size) => ['RENAME', `k${some(i, size)}`, `k${some(i + 1, size)}`],
    i => ['RENAME', ...(i % 2 === 0 ? ['m', 'm2'] : ['m2', 'm'])],
    i => ['RENAME', ...(i % 2 === 0 ? ['s', 's2'] : ['s2', 's'])],
  ],
  renamenx: [i => ['RENAMENX', ...(i % 2 === 0 ? ['l', 'l2'] : ['l2', 'l'])]],
  dump: [(i, size) => ['DUMP', `k${some(i, size)}`]],
  'object|encoding': [() => ['OBJECT', 'ENCODING', 'm']],
  'object|freq': [() => ['OBJECT', 'FREQ', 'm']],
  'object|help': [() => ['OBJECT', 'HELP']],
  'object|idletime': [() => ['OBJECT', 'IDLETIME', 's']],
  'object|refcount': [() => ['OBJECT', 'REFCOUNT', 's']],
  // Sets
  sadd: [i => ['SADD', 'm', `a${i}`], (i, size) => ['SADD', 'm', `e${some(i, size)}`]],
  scard: [() => ['SCARD', 'm']],
  sismember: [(i, size) => ['SISMEMBER', 'm', `e${some(i, size)}`]],
  smismember: [(i, size) => ['SMISMEMBER', 'm', `e${some(i, size)}`]],
  smove: [(i, size) => ['SMOVE', 'm', 'other', `e${some(i, size)}`]],
  srem: [(i, size) => ['SREM', 'm', `e${some(i, size)}`]],
  sscan: [() => ['SSCAN', 'm', 0, 'COUNT', 3]],
  spop: [() => ['SPOP', 'm'], () => ['SPOP', 'm', 3]],
  srandmember: [
    () => ['SRANDMEMBER', 'm'],
    () => ['SRANDMEMBER', 'm', 3],
    () => ['SRANDMEMBER', 'm', -3],
  ],
  // Strings
  getset: [(i, size) => ['GETSET', `{slot}${some(i, size)}`, 'w']],
  psetex: [(i, size) => ['PSETEX', `{slot}${some(i, size)}`, 1_000_000 + i, 'w']],
  set: [
    (i, size) => ['SET', `k${some(i, size)}`, 'w'],
    i => ['SET', `new${i}`, 'w', 'PX', 1_000_000 + i],
  ],
  setex: [(i, size) => ['SETEX', `{slot}${some(i, size)}`, 1_000 + i, 'w']],
  setnx: [i => ['SETNX', `nx${i}`, 'w']],
  append: [
    () => ['APPEND', 'text', 'more'],
    (i, size) => ['APPEND', `{slot}${some(i, size)}`, 'w'],
  ],
  get: [(i, size) => ['GET', `{slot}${some(i, size)}`]],
  getdel: [(i, size) => ['GETDEL', `{slot}${some(i, size)}`]],
  getex: [(i, size) => ['GETEX', `{slot}${some(i, size)}`, 'PX', 1_000_000]],
  mget: [(i, size) => ['MGET', `{slot}${some(i, size)}`]],
  mset: [(i, size) => ['MSET', `{slot}${some(i, size)}`, 'w']],
  msetnx: [i => ['MSETNX', `mnx${i}`, 'w']],
  strlen: [() => ['STRLEN', 'text']],
  decr: [() => ['DECR', 'number']],
  decrby: [() => ['DECRBY', 'number', 2]],
  incr: [() => ['INCR', 'number']],
  incrby: [() => ['INCRBY', 'number', 3]],
  incrbyfloat: [() => ['INCRBYFLOAT', 'float', '1.5']],
  // Lists
  lindex: [() => ['LINDEX', 'l', 3], () => ['LINDEX', 'l', -3]],
  linsert: [
    i => ['LINSERT', 'l', 'BEFORE', `e${i % 7}`, 'new'],
    i => ['LINSERT', 'l', 'AFTER', `e${i % 7}`, 'new'],
  ],
  llen: [() => ['LLEN', 'l']],
  lpos: [i => ['LPOS', 'l', `e${i % 7}`], () => ['LPOS', 'l', 'missing', 'MAXLEN', 5]],
  lrange: [() => ['LRANGE', 'l', 0, 3], () => ['LRANGE', 'l', -3, -1]],
  lset: [() => ['LSET', 'l', 1, 'w'], () => ['LSET', 'l', -1, 'w']],
  ltrim: [() => ['LTRIM', 'l', 1, -1], () => ['LTRIM', 'l', 0, -2]],
  blmove: [() => ['BLMOVE', 'l', 'n', 'LEFT', 'RIGHT', 0]],
  blmovem: [() => ['BLMOVEM', 'l', 'n', 'LEFT', 'RIGHT', 0, 'COUNT', 2, 'OBO']],
  brpoplpush: [() => ['BRPOPLPUSH', 'l', 'n', 0]],
  lmove: [() => ['LMOVE', 'l', 'n', 'RIGHT', 'LEFT'], () => ['LMOVE', 'l', 'l', 'RIGHT', 'LEFT']],
  lmovem: [() => ['LMOVEM', 'l', 'n', 'LEFT', 'RIGHT', 'COUNT', 2, 'BULK']],
  rpoplpush: [() => ['RPOPLPUSH', 'l', 'n']],
  lpop: [() => ['LPOP', 'l'], () => ['LPOP', 'l', 2]],
  rpop: [() => ['RPOP', 'l'], () => ['RPOP', 'l', 2]],
  lmpop: [() => ['LMPOP', 1, 'l', 'LEFT']],
  blpop: [() => ['BLPOP', 'l', 0]],
  brpop: [() => ['BRPOP', 'l', 0]],
  blmpop: [() => ['BLMPOP', 0, 1, 'l', 'RIGHT', 'COUNT', 2]],
  lpush: [i => ['LPUSH', 'l', `a${i}`]],
  lpushx: [i => ['LPUSHX', 'l', `a${i}`]],
  rpush: [i => ['RPUSH', 'l', `a${i}`]],
  rpushx: [i => ['RPUSHX', 'l', `a${i}`]],
}

/** Commands that visit a whole value or all keys, as in Redis, and what limits them. */
export const WHOLE: Readonly<Record<string, string>> = {
  flushall: 'all keys',
  flushdb: 'all keys',
  keys: 'all keys',
  lrem: 'the whole list, where few elements are equal',
  restore: 'the value that is given',
  smembers: 'the whole set',
  'xinfo|groups': 'all groups',
  'xinfo|entry': 'all groups',
  'xgroup|redrive': 'all groups',
}
