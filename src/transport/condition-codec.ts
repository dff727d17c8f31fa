// A node's condition as the numbers of peer.proto.

import type { Condition } from '../replica/conditions.ts'

/** In the order of `Condition` there, from 1. */
const NUMBERED: readonly Condition[] = [
  'fit',
  'disk-full',
  'slow',
  'shut',
  'recovering',
  'stuck',
  'shut-and-stuck',
  'replaying',
]
/** What earlier builds are told in place of the conditions that they do not know. */
const NEAREST: Partial<Record<Condition, Condition>> = {
  recovering: 'disk-full',
  stuck: 'slow',
  'shut-and-stuck': 'shut',
  // A slow leader of an earlier build would hand its shards to a node in any better condition.
  replaying: 'shut',
}

/** The field `condition`, which all builds read. */
export function conditionNumber(condition: Condition): number {
  return NUMBERED.indexOf(NEAREST[condition] ?? condition) + 1
}

/** The field `exact_condition`; 0: the other one is exact. */
export function exactConditionNumber(condition: Condition | null): number {
  return condition !== null && condition in NEAREST ? NUMBERED.indexOf(condition) + 1 : 0
}

/** Null: none was sent. */
export function conditionOf(number: number, exactNumber: number): Condition | null {
  if (number === 0) return null
  return NUMBERED[exactNumber - 1] ?? NUMBERED[number - 1] ?? null
}
