// The flags of the commands of `slotcast ctl`. The *-rows.ts files say which command takes which.

import type { AccessFlags } from '../access-flags.ts'

export type ControlFlags = AccessFlags & {
  /** Address of the node that is asked first. */
  readonly address: string
  /** What a user types before a command to reach the same cluster. */
  readonly invocation: string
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
  readonly cluster?: boolean
  readonly type?: string
  readonly sort?: string
  readonly interval?: string
  readonly last?: string
  readonly from?: string
  readonly follow?: boolean
  readonly field?: string
  readonly create?: boolean
  readonly consumer?: string
  readonly minIdle?: string
  readonly reason?: string
  readonly lease?: string
  readonly maxAttempts?: string
  readonly maxDeliveries?: string
  readonly pause?: boolean
  readonly resume?: boolean
  readonly force?: boolean
  readonly by?: 'id' | 'entry' | 'schedule'
  readonly keepResult?: boolean
  readonly unique?: string
  readonly replace?: boolean
  readonly id?: string
  readonly order?: string
  readonly delay?: string
  readonly timeLimit?: string
  readonly backoff?: string
  readonly rate?: string
  readonly keepFinished?: string
  /** A count for `configure-queue`, and a switch for `jobs`. */
  readonly partitions?: string | true
  readonly groups?: string
  readonly group?: string
  readonly retention?: string
  readonly tenant?: string
  readonly idPrefix?: string
  readonly error?: string
  readonly parked?: boolean
  readonly maxRunning?: string
  readonly concurrency?: string
  readonly weight?: string
  readonly pauseFor?: string
  readonly tenantConcurrency?: string
  readonly tenantRate?: string
  readonly tenantWeight?: string
  readonly reset?: boolean
  readonly pauseTenants?: boolean
  readonly resumeTenants?: boolean
  readonly resetTenants?: boolean
  readonly yes?: boolean
}

export type ControlCommand = (flags: ControlFlags, args: string[]) => Promise<void>
