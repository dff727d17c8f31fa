// The commands on one stream or queue. They share most of their code, so loading them together leaves a start fewer
// compiled files to check.

import type { ControlCommand } from '../flags.ts'
import { ADD_COMMANDS } from './add.ts'
import { DELIVERY_COMMANDS } from './delivery-commands.ts'
import { JOB_COMMANDS } from './job-commands.ts'
import { REMEDY_COMMANDS } from './remedy-commands.ts'
import { TAIL_COMMANDS } from './tail.ts'
import { TENANT_COMMANDS } from './tenant-commands.ts'

export const KEYED_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  ...ADD_COMMANDS,
  ...DELIVERY_COMMANDS,
  ...JOB_COMMANDS,
  ...REMEDY_COMMANDS,
  ...TAIL_COMMANDS,
  ...TENANT_COMMANDS,
}
