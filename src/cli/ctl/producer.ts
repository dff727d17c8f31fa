// The marks with which `slotcast ctl` repeats a write after a change of leader, without a second effect.

import { randomUUID } from 'node:crypto'
import type { Producer } from '../../gen/slotcast/v1/producer.ts'

let producerId: string | undefined
let sequence = 0n

/** The mark of a new write. All attempts of that write carry it. */
export function nextMark(): Producer {
  producerId ??= randomUUID()
  sequence += 1n
  return { producerId, epoch: 1, sequence }
}
