// The bounds of forwarding. They hold for what a node asks, and once more for what it is asked.

import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'

/** Commands without a reply. Most are live tails of the HTTP server. */
export const COMMANDS_MAX = 4096
/** Bytes of these commands, or of their replies. One of the largest size leaves room for others. */
export const BYTES_MAX = 2 * limits.forwardedBytesMax
/** The interval at which the asking node asks whether its commands are still open. */
export const PROBE_MS: Ms = 1_000
/** A command ends after so many intervals in which the other node has not mentioned it. */
export const SILENT_PROBES_MAX = 5
