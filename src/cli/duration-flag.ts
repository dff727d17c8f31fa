// Reads a tool's flag that takes a duration.

import type { Ms } from '../base/types.ts'
import { orRefuse } from '../config/command-line.ts'
import { readDuration } from '../config/quantities.ts'
import { refuse } from './ctl/output/output.ts'

export function durationOf(flag: string, text: string, least: Ms): Ms {
  const ms = text.trim() === '0' ? 0 : orRefuse(flag, readDuration(text, 'ms', null))
  return ms >= least ? ms : refuse(`${flag} must be at least ${least} ms`)
}
