// The arguments of random SORT commands and commands on parts of strings, by the command's name.

import * as fc from 'fast-check'
import { keyOf, maybe, words } from './words.ts'

const string = keyOf('x', 'y')
/** Keys of their own, since a string that other commands have changed is no HyperLogLog. */
export const COUNTER_KEYS = ['p', 'q']
const counter = keyOf(...COUNTER_KEYS)
const offset = fc.constantFrom('0', '3', '40', '2000')
const end = fc.constantFrom('-3', '0', '5')
const overflow = fc.constantFrom('WRAP', 'SAT', 'FAIL')
const order = words(
  keyOf('l', 'a'),
  'ALPHA',
  maybe('BY', 'nosort'),
  maybe('DESC'),
  maybe('LIMIT', '1', '5'),
)

export const SORT_WRITES = {
  bitfield: words(string, 'OVERFLOW', overflow, 'INCRBY', 'u4', offset, end),
  bitop: words(fc.constantFrom('AND', 'OR', 'XOR', 'DIFF', 'ONE'), string, string, string),
  delex: words(string, maybe(fc.constantFrom('IFEQ', 'IFNE'), '7')),
  delifeq: words(string, '7'),
  msetex: words('2', string, '7', string, 'word', maybe('NX'), maybe('PX', '2000')),
  pfadd: words(counter, offset, end),
  pfmerge: words(counter, counter),
  setbit: words(string, offset, fc.constantFrom('0', '1')),
  setrange: words(string, offset, fc.constantFrom('', '7', 'word')),
  sort: words(order, maybe('STORE', keyOf('l', 'm'))),
}

export const SORT_READS = {
  bitcount: words(string, maybe(end, end)),
  bitfield_ro: words(string, 'GET', 'i9', offset),
  bitpos: words(string, '1', maybe(end)),
  pfcount: words(counter, maybe(counter)),
  getbit: words(string, offset),
  getrange: words(string, end, end),
  lcs: words(string, string, maybe('IDX')),
  sort_ro: order,
  substr: words(string, end, end),
}
