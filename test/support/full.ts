// SLOTCAST_TEST_FULL=1 adds the tests for which the default run has no time.
//
// `scripts/test.mjs SUITE --full` runs the files that import this one, directly or not.

import { test } from 'node:test'

export const IS_FULL = Boolean(process.env['SLOTCAST_TEST_FULL'])

/** For the option `skip`. */
export const ONLY_FULL = !IS_FULL && 'it needs SLOTCAST_TEST_FULL=1'

/** `test` for the full run only. */
export const fullTest = IS_FULL
  ? test
  : (((name: string) => test(name, { skip: ONLY_FULL })) as typeof test)

/** A number of random inputs or rounds, of which the default run takes a quarter. */
export function repeats(count: number): number {
  return IS_FULL ? count : Math.ceil(count / 4)
}

/** All rows of a matrix in the full run. Otherwise the first `count` stand for the rest. */
export function variants<const Row>(rows: readonly Row[], count = 1): readonly Row[] {
  return IS_FULL ? rows : rows.slice(0, count)
}
