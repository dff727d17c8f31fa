// How `slotcast ctl` and the console tell of the dead jobs that a retry has left dead.

/** For a redrive without a cursor, which does not count them. */
export const PASSED_OVER =
  'A redrive passes over the letters of other groups, and over a job whose id a newer job has taken.'

/** A further sentence, or nothing if `count` is 0. */
export function supersededText(count: number): string {
  if (count === 0) return ''
  return count === 1
    ? ' 1 job stays dead, because a newer job has taken its id.'
    : ` ${count} jobs stay dead, because newer jobs have taken their ids.`
}
