// Draws values from an arbitrary of fast-check. Its own `sample` is asynchronous, and a simulation cannot wait.

import { type Arbitrary, Random } from 'fast-check'
import { xorshift128plus } from 'pure-rand/generator/xorshift128plus'

type Draw = { readonly seed: number; readonly numRuns: number; readonly unbiased?: boolean }

/** As in fast-check, early values lean more towards edge cases than later ones, unless they are `unbiased`. */
export function sample<T>(arbitrary: Arbitrary<T>, { seed, numRuns, unbiased }: Draw): T[] {
  const generator = xorshift128plus(seed | 0)
  return Array.from({ length: numRuns }, (_, run) => {
    generator.jump()
    const bias = unbiased ? undefined : 1 + String(run + 1).length
    return arbitrary.generate(new Random(generator), bias).value
  })
}
