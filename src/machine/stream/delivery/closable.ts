// Which streams of delayed entries a leader leaves in memory.

import type { Stream } from '../stream.ts'

/** They leave in the order of their times, so they would be read from all over the disk. */
export function hasDelayed({ delivery }: Stream): boolean {
  return delivery?.ends.first()?.kind === 'arrives'
}
