// Long work of the host on nested values, such as that of a codec. The run may pause between two of its steps.

import { MODE } from './pausable.ts'
import type { Stack } from './stack.ts'

/**
 * The work on one table. It yields the work on a table inside it, which is done before it goes on. It yields null if
 * `Stack.mustPause`. So deep nesting takes no stack of the host.
 */
export type NestedSteps = Generator<NestedSteps | null, void, void>

/**
 * The body of a host function that works in steps.
 *
 * @param begin   checks the arguments. It is not called again after a pause
 * @param results gives the number of results at the end
 */
export function inSteps(lua: Stack, begin: () => NestedSteps, results = () => 1): number {
  const { pauses } = lua.vm
  const open = pauses?.mode === MODE.rewind ? (pauses.resumeHost() as NestedSteps[]) : [begin()]
  for (let steps = open.at(-1); steps !== undefined; steps = open.at(-1)) {
    const { done, value } = steps.next()
    if (done === true) open.pop()
    else if (value !== null) open.push(value)
    else if (pauses !== null) {
      pauses.pauseHost(open)
      return 0
    }
  }
  return results()
}
