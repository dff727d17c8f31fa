// The notice of a cluster that was restored by `slotcast recover`. It is shown until an operator acknowledges it.

import { acknowledgeRecoveryCommand } from '../topology/meta-machine.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import { type MapPorts, mapLeaderElsewhere } from './map-leader.ts'

/** The notice in one line, or null if there is none. */
export function noticeOf({ recovery }: Pick<SlotMap, 'recovery'>): string | null {
  if (recovery === null) return null
  const { at, losses } = recovery
  const what = losses.length === 0 ? 'nothing is known to be lost' : losses.join('; ')
  return `the cluster was recovered at ${at}: ${what}. \`slotcast ctl recovery acknowledge\` clears this notice`
}

/** @param done gets null when the notice is removed, or the reason why not */
export function acknowledgeRecovery(ports: MapPorts, done: (refusal: string | null) => void): void {
  const elsewhere = mapLeaderElsewhere(ports)
  const { recovery } = ports.map()
  if (elsewhere !== null) done(elsewhere)
  else if (recovery === null) done('there is no recovery to acknowledge')
  else ports.propose(acknowledgeRecoveryCommand(recovery.at), done)
}
