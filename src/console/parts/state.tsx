// The state of a group, and its figures.

import type { GroupState } from '../../api/schemas/queues.ts'
import { count } from '../text/format.ts'
import { Tag, type Tone } from './layout.tsx'

const TONES: Readonly<Record<GroupState, Tone>> = {
  idle: 'plain',
  flowing: 'ok',
  behind: 'warning',
  stuck: 'bad',
}

export const LAG_HINT = 'Entries that no consumer has received yet'
export const PENDING_HINT = 'Entries that were delivered and not acknowledged'

export function State({ of }: { of: GroupState | null }) {
  return of === null ? null : <Tag tone={TONES[of]}>{of}</Tag>
}

/** A count that steps back if it is 0, and has a tone otherwise. */
export function Amount({ of, tone }: { of: number; tone?: Tone | false }) {
  return <span class={of === 0 ? 'dim' : tone || ''}>{count(of)}</span>
}
