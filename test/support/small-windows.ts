// Lets a few jobs of a tenant fill its window, so that the others go to its backlog. It applies to all machines of the
// process.

import { arrivalLimits } from '../../src/machine/stream/delivery/arrival-turns.ts'
import { turnLimits } from '../../src/machine/stream/tenants/turns.ts'
import { windowLimits } from '../../src/machine/stream/tenants/window.ts'

const USUAL = {
  window: { ...windowLimits },
  turns: { ...turnLimits },
  arrivals: { ...arrivalLimits },
}

/** @returns what undoes it */
export function useSmallWindows(
  {
    jobs = 4,
    stalledJobs = 2 * jobs,
    crowd = 25 * jobs,
    crowdedJobs = Math.min(jobs, 2),
    packed = 9 * crowd,
  } = {},
  turns: Partial<typeof turnLimits> = {},
): () => void {
  Object.assign(windowLimits, { jobs, stalledJobs, crowd, crowdedJobs, packed })
  arrivalLimits.stepRows = crowd
  Object.assign(turnLimits, USUAL.turns, turns)
  return () => {
    Object.assign(windowLimits, USUAL.window)
    Object.assign(arrivalLimits, USUAL.arrivals)
    Object.assign(turnLimits, USUAL.turns)
  }
}
