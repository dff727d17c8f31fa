// The cases of the growth test for hashes. `h` has the fields e0, e1 and so on.

import type { ArgvBuilder } from './world.ts'

const field = (i: number, size: number): string => `e${(i * 7_919) % size}`

/** By full name. */
export const HASH_CASES: Readonly<
  Record<string, readonly ((i: number, size: number) => ArgvBuilder)[]>
> = {
  hdel: [(i, size) => ['HDEL', 'h', field(i, size)]],
  hexists: [(i, size) => ['HEXISTS', 'h', field(i, size)]],
  hget: [(i, size) => ['HGET', 'h', field(i, size)]],
  hgetdel: [(i, size) => ['HGETDEL', 'h', 'FIELDS', 1, field(i, size)]],
  hincrby: [(i, size) => ['HINCRBY', 'h', field(i, size), 1]],
  hincrbyfloat: [(i, size) => ['HINCRBYFLOAT', 'h', field(i, size), 2]],
  hlen: [() => ['HLEN', 'h']],
  hmget: [(i, size) => ['HMGET', 'h', field(i, size), 'none']],
  hmset: [i => ['HMSET', 'h', `a${i}`, i]],
  hrandfield: [() => ['HRANDFIELD', 'h', 3], () => ['HRANDFIELD', 'h', -3, 'WITHVALUES']],
  hscan: [i => ['HSCAN', 'h', (i * 2_654_435_761) % 2 ** 32]],
  hset: [i => ['HSET', 'h', `b${i}`, i], (i, size) => ['HSET', 'h', field(i, size), i]],
  hsetnx: [i => ['HSETNX', 'h', `c${i}`, i]],
  hstrlen: [(i, size) => ['HSTRLEN', 'h', field(i, size)]],
}
