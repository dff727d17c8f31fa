// The cases of the growth test for hashes. `h` has the fields e0, e1 and so on.

import type { ArgvBuilder } from './world.ts'

const field = (i: number, size: number): string => `e${(i * 7_919) % size}`

/** By full name. */
export const HASH_CASES: Readonly<
  Record<string, readonly ((i: number, size: number) => ArgvBuilder)[]>
> = {
  hdel: [(i, size) => ['HDEL', 'h', field(i, size)]],
  hexists: [(i, size) => ['HEXISTS', 'h', field(i, size)]],
  hexpire: [(i, size) => ['HEXPIRE', 'h', 9000 + i, 'FIELDS', 1, field(i, size)]],
  hexpireat: [(i, size) => ['HEXPIREAT', 'h', 4e9 + i, 'FIELDS', 1, field(i, size)]],
  hexpiretime: [(i, size) => ['HEXPIRETIME', 'h', 'FIELDS', 1, field(i, size)]],
  hget: [(i, size) => ['HGET', 'h', field(i, size)]],
  hgetdel: [(i, size) => ['HGETDEL', 'h', 'FIELDS', 1, field(i, size)]],
  hgetex: [(i, size) => ['HGETEX', 'h', 'EX', 9000 + i, 'FIELDS', 1, field(i, size)]],
  hincrby: [(i, size) => ['HINCRBY', 'h', field(i, size), 1]],
  hincrbyfloat: [(i, size) => ['HINCRBYFLOAT', 'h', field(i, size), 2]],
  hlen: [() => ['HLEN', 'h']],
  hmget: [(i, size) => ['HMGET', 'h', field(i, size), 'none']],
  hmset: [i => ['HMSET', 'h', `a${i}`, i]],
  hpersist: [(i, size) => ['HPERSIST', 'h', 'FIELDS', 1, field(i, size)]],
  hpexpire: [(i, size) => ['HPEXPIRE', 'h', 9e6 + i, 'FIELDS', 1, field(i, size)]],
  hpexpireat: [(i, size) => ['HPEXPIREAT', 'h', 4e12 + i, 'FIELDS', 1, field(i, size)]],
  hpexpiretime: [(i, size) => ['HPEXPIRETIME', 'h', 'FIELDS', 1, field(i, size)]],
  hpttl: [(i, size) => ['HPTTL', 'h', 'FIELDS', 1, field(i, size)]],
  hrandfield: [() => ['HRANDFIELD', 'h', 3], () => ['HRANDFIELD', 'h', -3, 'WITHVALUES']],
  hscan: [i => ['HSCAN', 'h', (i * 2_654_435_761) % 2 ** 32]],
  hset: [i => ['HSET', 'h', `b${i}`, i], (i, size) => ['HSET', 'h', field(i, size), i]],
  hsetex: [(i, size) => ['HSETEX', 'h', 'EX', 9000, 'FIELDS', 1, field(i, size), i]],
  hsetnx: [i => ['HSETNX', 'h', `c${i}`, i]],
  hstrlen: [(i, size) => ['HSTRLEN', 'h', field(i, size)]],
  httl: [(i, size) => ['HTTL', 'h', 'FIELDS', 1, field(i, size)]],
}
