// The flags of the commands of `slotcast ctl`. ctl.ts says which command takes which.

import type { AccessFlags } from '../access-flags.ts'

export type ControlFlags = AccessFlags & {
  readonly address: string
  readonly json?: boolean
  /** Absent: commands that move something wait, and others do not. */
  readonly wait?: boolean
  readonly watch?: boolean
  /** In ms. */
  readonly timeout?: number
  readonly uses?: string
  readonly ttl?: string
  readonly to?: string
  readonly dryRun?: boolean
  readonly apply?: boolean
  readonly stop?: boolean
  readonly keepSlots?: boolean
  readonly hold?: boolean
  readonly release?: boolean
  readonly count?: string
  readonly after?: string
}

export type ControlCommand = (flags: ControlFlags, args: string[]) => Promise<void>
