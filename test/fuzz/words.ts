// The keys of random commands, and the ways to put their words together.

import * as fc from 'fast-check'

export type ArgvBuilder = readonly string[]
type Part = string | fc.Arbitrary<string | ArgvBuilder>

export const KEYS = ['s', 't', 'l', 'm', 'a', 'b', 'x', 'y', 'n', 'h', 'z']

/** Mostly one of `own`, sometimes any key. */
export function keyOf(...own: readonly string[]): fc.Arbitrary<string> {
  return fc.oneof(
    { weight: 12, arbitrary: fc.constantFrom(...own) },
    { weight: 1, arbitrary: fc.constantFrom(...KEYS) },
  )
}

export function words(...parts: readonly Part[]): fc.Arbitrary<ArgvBuilder> {
  return fc
    .tuple(...parts.map(part => (typeof part === 'string' ? fc.constant(part) : part)))
    .map(all => all.flat())
}

export function maybe(...parts: readonly Part[]): fc.Arbitrary<ArgvBuilder> {
  return fc.oneof(fc.constant<ArgvBuilder>([]), words(...parts))
}

export function some(one: fc.Arbitrary<string>, max = 4): fc.Arbitrary<ArgvBuilder> {
  return fc.array(one, { minLength: 1, maxLength: max })
}

export function counted(list: fc.Arbitrary<ArgvBuilder>): fc.Arbitrary<ArgvBuilder> {
  return list.map(all => [String(all.length), ...all])
}
