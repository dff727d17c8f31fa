// The calls that add, replace, remove and list schedules. There are few names, so that most adds replace one.

import { isError } from '../../../src/machine/command.ts'
import type { Prng } from '../prng.ts'
import { type Caller, mayPassLater } from './caller.ts'
import { DAY_MS, type QueueHistory } from './history.ts'

const NAMES = ['nightly', 'nightly', 'weekly']
const ORDERS = ['', '', 'a', 'b', 'd']
/** Each rule with the time between its runs. */
const RULES = [
  ['400', 400],
  ['400', 400],
  ['3600000', 3_600_000],
  ['0 3 * * *', DAY_MS],
] as const

export function addSchedule(
  caller: Caller,
  prng: Prng,
  queue: QueueHistory,
  partitions: number | undefined,
): void {
  const [name, order, [rule, periodMs]] = [prng.pick(NAMES), prng.pick(ORDERS), prng.pick(RULES)]
  // Instances of a service that start together may add one name at the same time.
  for (let left = prng.pick([1, 1, 1, 2]), own = order; left > 0; left -= 1) {
    const data = `"schedule ${queue.schedules.length + 1}"`
    const add = caller.begin(queue, 'addSchedule', { schedule: name, partitions })
    queue.schedules.push({ data, name, rule, periodMs, order: own, add, runs: new Map() })
    const jobs = [{ data: Buffer.from(data), order: own, every: { name, rule } }]
    caller.send(queue, add, `add ${data} as ${name}, every ${rule}, order=${own}`, {
      wire: { jobs },
      isIncomplete: (added: unknown[]) => added.some(mayPassLater),
      done: () => {
        const [added] = (add.result ?? []) as unknown[]
        if (isError(added)) caller.refuse(add, added.text)
      },
    })
    own = prng.pick(ORDERS)
  }
}

export function removeSchedule(caller: Caller, prng: Prng, queue: QueueHistory): void {
  const name = prng.pick(NAMES)
  const call = caller.begin(queue, 'removeSchedule', { schedule: name })
  caller.send(queue, call, `remove the schedule ${name}`, { wire: { by: 'schedule', name } })
}

export function listSchedules(caller: Caller, queue: QueueHistory): void {
  const call = caller.begin(queue, 'listSchedules', {})
  caller.send(queue, call, 'list the schedules', { wire: { listed: 'recurring' } })
}
